/**
 * Tests a standby beside a copy that another host has restored. They have different vmids, so the start gate decides which
 * one starts.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rivalWaitMs, startProblems, type StartInput } from '../../../../lib/decide/proof/start.ts';
import type { Lineage } from '../../../../lib/model/copies/lineage.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import { at, detailOf, guestOf, NOW } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const VMID = 999_100_101;

/** The standby took over on pve3 this long ago, while another host has a copy on pve2; null: it has none. */
function taken(msAgo: number, rival: Partial<Lineage> | null, lock: string | null = null): StartInput {
  const w = world().stops('pve1', 101).answers('dns', 'silent');
  w.copy(
    { epoch: 2, node: 'pve3', vmid: VMID, phase: 'restored', operation: 'op-a', supersedes: 'pve1/101@0' },
    'stopped',
    false,
  );
  if (rival !== null) w.copy({ operation: 'op-b', ...rival }, 'stopped', false);
  if (lock !== null) {
    w.view.guests.push(guestOf('pve2', 1_000_101, { status: 'stopped', lock }));
    w.view.details.push(detailOf('pve2', 1_000_101, { status: 'stopped', lock, onboot: false }));
  }
  const { inventory, observation, now, state } = w;
  const copy = at(`pve3/${VMID}@2`, { phase: 'restored' });
  const takenAt = NOW - msAgo;
  return {
    guest: w.container(),
    copy,
    from: at('pve1/101@0'),
    takenAt,
    inventory,
    observation,
    now,
    state,
  };
}

test('a standby starts at once if there is no other copy', () => {
  const input = taken(100, null);
  assert.equal(rivalWaitMs(input), 0);
  assert.deepEqual(startProblems(input), []);
});

test('a standby does not wait for a host that is still restoring, which will see it before its own start', () => {
  const input = taken(100, null, 'create');
  assert.equal(rivalWaitMs(input), 0);
  assert.deepEqual(startProblems(input), []);
  assert.match(startProblems({ ...input, takenAt: undefined }).join(), /is being created on pve2/);
});

test('a standby waits ten seconds, until another host’s earlier proof has expired', () => {
  assert.equal(rivalWaitMs(taken(2_000, { phase: 'restored' })), 10_000);
  const late = taken(13_000, { phase: 'restored' });
  assert.equal(rivalWaitMs(late), 0);
  assert.deepEqual(startProblems(late), []);
});

test('another copy wins if its start was requested by then', () => {
  assert.equal(rivalWaitMs(taken(2_000, { phase: 'live' })), 10_000);
  assert.match(startProblems(taken(13_000, { phase: 'live' })).join(), /is starting CT 1000101 on pve2/);
});

test('a standby does not wait for a copy that this host has abandoned', () => {
  const input = taken(2_000, { phase: 'restored' });
  const attempts = [at('pve2/1000101@1', { phase: 'restored', operation: 'op-b' })];
  const dns = { ...(input.state.containers['dns'] ?? emptyGuestState()), attempts };
  assert.equal(rivalWaitMs({ ...input, state: { ...input.state, containers: { dns } } }), 0);
});
