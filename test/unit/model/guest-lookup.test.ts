import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guestsAt, lineagesNaming } from '../../../lib/model/cluster/guest-lookup.ts';
import type { GuestView } from '../../../lib/model/cluster/observation.ts';
import { fc } from '../../seeded.ts';
import { lineOf } from '../../support/decide/parts.ts';

function guest(vmid: number, node: string): GuestView {
  return {
    vmid,
    node,
    type: 'lxc',
    name: `ct-${vmid}`,
    status: 'running',
    tags: [],
    lock: null,
    template: false,
    memMax: null,
  };
}

test('the lookup by vmid matches a linear search, for any list length and after additions', () => {
  const some = (most: number): fc.Arbitrary<number[]> =>
    fc.array(fc.integer({ min: 100, max: 160 }), { maxLength: most, size: 'max' });
  fc.assert(
    fc.property(some(90), some(5), (first, more) => {
      const view = { guests: first.map((vmid, n) => guest(vmid, `pve${n}`)) };
      const check = (): void => {
        for (let vmid = 100; vmid <= 160; vmid += 1)
          assert.deepEqual(
            guestsAt(view, vmid),
            view.guests.filter((g) => g.vmid === vmid),
          );
      };
      check();
      view.guests = [...view.guests, ...more.map((vmid) => guest(vmid, 'later'))];
      check();
    }),
  );
});

for (const length of [4, 80])
  test(`a guest gets only its own of ${length} lineage lines`, () => {
    const lineages = Array.from({ length }, (_, n) => ({
      node: 'pve1',
      vmid: 100 + n,
      line: lineOf({ container: `guest-${n >> 1}` }),
    }));
    assert.deepEqual(lineagesNaming({ lineages }, 'guest-1'), lineages.slice(2, 4));
    assert.deepEqual(lineagesNaming({ lineages }, 'other'), []);
  });
