import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyKey } from '../../../../lib/decide/copies/names.ts';
import { trackedGuests, vanishedGuests, isProvenCopy } from '../../../../lib/decide/copies/removed-guests.ts';
import { detailOf, guestOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

/** Like `world`, but dns was failed over, the original's node is back, and the inventory no longer has dns. */
function left(change: (w: World) => void = () => undefined) {
  const w = world()
    .copy()
    .but((x) => {
      x.view.details = [detailOf('pve1', 101), detailOf('pve2', 1_000_101)];
      change(x);
    });
  const { dns, ...guests } = w.inventory.guests;
  return { w, dns, inventory: { guests } };
}

test('the lineage lines identify the copy and its original without a state', () => {
  const { w, inventory } = left();
  const [guest, second] = trackedGuests(inventory, w.observation, w.state);
  assert.equal(second, undefined);
  assert.deepEqual(
    [guest?.why, guest?.guest.name, guest?.guest.vmid, guest?.copies.superseded.map((i) => copyKey(i))],
    ['removed', 'dns', 101, ['pve1/101@0']],
  );
});

test('a guest in the inventory is not followed unless its mode is off', () => {
  const { w, dns, inventory } = left();
  assert.ok(dns !== undefined);
  const named = (mode: 'protect' | 'observe' | 'off') =>
    trackedGuests({ guests: { ...inventory.guests, dns: { ...dns, mode } } }, w.observation, w.state);
  assert.deepEqual([named('protect').length, named('observe').length], [0, 0]);
  assert.deepEqual(
    named('off').map((f) => f.why),
    ['off'],
  );
});

test('forgetting a guest covers its present copies, but a later copy is followed again', () => {
  const { w, inventory } = left();
  const said = (epoch: number) =>
    trackedGuests(inventory, w.observation, { ...w.state, forgotten: { dns: { at: 0, epoch } } }).length;
  assert.deepEqual([said(1), said(0)], [0, 1]);
});

test('only MAC addresses make a guest on the original’s vmid the original', () => {
  const certain = (macs: string[]): boolean => {
    const { w, inventory } = left((x) => {
      x.view.details = [detailOf('pve1', 101, { macs }), detailOf('pve2', 1_000_101)];
    });
    const [guest] = trackedGuests(inventory, w.observation, w.state);
    const old = guest?.copies.superseded[0];
    assert.ok(guest !== undefined && old !== undefined);
    return isProvenCopy(guest, old, w.observation, w.state);
  };
  assert.deepEqual(
    { same: certain(detailOf('pve1', 101).macs), other: certain(['BC:24:11:99:99:99']), none: certain([]) },
    { same: true, other: false, none: false },
  );
});

test('a guest that is also gone from its cluster is not followed', () => {
  const { w, dns, inventory } = left();
  const known = { ...w.state, followed: { dns } };
  assert.deepEqual(vanishedGuests(inventory, w.observation, known), []);
  const later = left((x) => {
    x.view.guests = [guestOf('pve1', 777)];
    x.view.lineages = [];
  });
  assert.deepEqual(vanishedGuests(inventory, later.w.observation, known), ['dns']);
});
