import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sortForRecovery, type Waiting } from '../../../../lib/decide/placement/recovery-order.ts';
import type { ProbeSpec } from '../../../../lib/model/inventory/probe.ts';
import { containerOf, type ContainerPatch } from '../../../support/decide/parts.ts';
import { World } from '../../../support/decide/world.ts';

const tcp = (host: string, port: number): ProbeSpec[] => [
  { kind: 'tcp', host, port, label: 'tcp', timeoutMs: 1000, attempts: 1 },
];

type Entry = ContainerPatch & Pick<Waiting, 'startup' | 'bytes'>;

/** The order of a small guest with `small`'s settings, and a large one with `large`'s. */
function first(large: Entry, small: Entry = {}): string | undefined {
  const waiting = [
    { name: 'large', bytes: 100, ...large },
    { name: 'small', bytes: 1, ...small },
  ].map(({ startup, bytes, ...patch }) => ({
    guest: containerOf({ checks: tcp('10.0.0.7', 80), ...patch }),
    startup,
    bytes,
  }));
  const home = new World(['pve1']).inventory.clusters['home'];
  assert.ok(home !== undefined);
  const inventory = {
    guests: Object.fromEntries(waiting.map(({ guest }) => [guest.name, guest])),
    clusters: { home: { ...home, canaries: tcp('10.0.0.1', 443) } },
  };
  const [sorted, reversed] = [waiting, waiting.toReversed()].map(
    (all) => sortForRecovery(inventory, all, (each) => each)[0]?.bytes,
  );
  assert.equal(sorted, reversed);
  return sorted === 1 ? 'small' : 'large';
}

test('restores the smallest guest first, unless another has precedence or is needed', () => {
  const large: Readonly<Record<string, Entry>> = {
    priority: { priority: 10 },
    'start order': { startup: { order: 1 } },
    'router by its name': { name: 'opnsense' },
    'router as a canary': { checks: tcp('10.0.0.1', 80) },
    'name server by its name': { name: 'pihole' },
    'name server by its check': { checks: tcp('10.0.0.7', 53) },
  };
  assert.equal(first({}), 'small');
  for (const [why, entry] of Object.entries(large)) assert.equal(first(entry), 'large', why);
  assert.equal(first({}, { needs: ['large'] }), 'large');
  assert.equal(first({ name: 'pihole' }, { priority: 10 }), 'small');
  assert.equal(first({ name: 'pihole' }, { startup: { order: 1 } }), 'small');
  assert.equal(first({ name: 'pihole' }, { name: 'router' }), 'small');
});
