/** Tests when a copy need not be read again: only while the lists, which every run reads, show no change. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStoppedCacheValid, isRunningCacheValid } from '../../../../lib/decide/copies/read-cache.ts';
import type { HaEntry } from '../../../../lib/model/cluster/ha.ts';
import type { GuestView, NodeView } from '../../../../lib/model/cluster/observation.ts';
import type { CachedCopy } from '../../../../lib/model/state/state.ts';
import type { Draft } from '../../../draft.ts';
import { nodeOf } from '../node-parts.ts';
import { guestOf, MINUTE, NOW } from '../parts.ts';

interface Change {
  readonly known?: Partial<CachedCopy>;
  readonly guest?: Partial<Draft<GuestView>>;
  readonly node?: Partial<Draft<NodeView>>;
  readonly ha?: readonly HaEntry[];
}

/** The copy was read ten minutes ago on pve1, which has been up for a day. */
function unchanged(of: typeof isStoppedCacheValid, status: string, change: Change): boolean {
  const known: CachedCopy = { readAt: NOW - 10 * MINUTE, tags: ['a', 'b'], line: null, ...change.known };
  const guest = guestOf('pve1', 101, { status, tags: ['b', 'a'], ...change.guest });
  const lists = { nodes: [nodeOf('pve2'), nodeOf('pve1', change.node)], ha: [...(change.ha ?? [])] };
  return of(known, guest, lists, NOW);
}

test('neither an unchanged older copy nor the unchanged current copy is read again', () => {
  assert.ok(unchanged(isStoppedCacheValid, 'stopped', {}));
  assert.ok(unchanged(isRunningCacheValid, 'running', {}));
});

const CHANGES: readonly (readonly [string, Change])[] = [
  ['it was read an hour ago', { known: { readAt: NOW - 60 * MINUTE } }],
  ['the clock was set back', { known: { readAt: NOW + MINUTE } }],
  ['its vmid now belongs to a VM', { guest: { type: 'qemu' } }],
  ['it is locked', { guest: { lock: 'backup' } }],
  ['its tags have changed', { guest: { tags: ['a'] } }],
  ['its node does not respond', { node: { apiAnswers: false } }],
  ['its node has booted since', { node: { uptimeSeconds: 300 } }],
  ['it has an HA entry', { ha: [{ sid: 'ct:101', state: 'disabled', group: null, comment: '' }] }],
];
for (const [what, change] of CHANGES)
  test(`read again: ${what}`, () => {
    assert.ok(!unchanged(isStoppedCacheValid, 'stopped', change));
    assert.ok(!unchanged(isRunningCacheValid, 'running', change));
  });

test('read again: an older copy that is listed as running or has an interface, and a current copy that is stopped', () => {
  assert.ok(!unchanged(isStoppedCacheValid, 'running', {}));
  assert.ok(!unchanged(isStoppedCacheValid, 'stopped', { node: { netstat: [101] } }));
  assert.ok(!unchanged(isStoppedCacheValid, 'stopped', { node: { netstat: null } }));
  assert.ok(!unchanged(isRunningCacheValid, 'stopped', {}));
});
