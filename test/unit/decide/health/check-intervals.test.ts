/** Tests when the last result of an infrequent check must not stand in for a new one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isResultCurrent, withoutDoubtfulResults } from '../../../../lib/decide/health/check-intervals.ts';
import type { GuestState } from '../../../../lib/model/state/state.ts';
import { at, NOW, probeOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const HEALTHY = {
  verdict: { kind: 'healthy', reason: '' },
  current: at('pve1/101@0', { since: 0 }),
} as const;
const healthy = (): World => world().entry('dns', { intervalMs: 300_000 }).record('dns', HEALTHY);

function isCurrent(ageMs: number, patch: Partial<GuestState> = {}): boolean {
  const { inventory, state } = healthy().record('dns', patch);
  const guest = inventory.guests['dns'];
  assert.ok(guest?.checks[0] !== undefined);
  const subject = { guest, check: guest.checks[0], record: state.containers['dns'] };
  return isResultCurrent({ at: NOW - ageMs, result: probeOf('ok') }, subject, { now: NOW, gapMs: 60_000 });
}

test('a check is due at the poll nearest to its interval, and after the clock was set back', () => {
  assert.deepEqual(
    [241_000, 299_000, -1].map((ageMs) => isCurrent(ageMs)),
    [true, false, false],
  );
});

const OUTDATED: Readonly<Record<string, Partial<GuestState>>> = {
  'is down': { down: true },
  'has reached its threshold': { failures: 3 },
  'has moved': { current: { ...HEALTHY.current, since: NOW } },
  'is inconclusive': { verdict: { kind: 'inconclusive', reason: '' } },
  'has failed since': { streak: { kind: 'failing', since: NOW } },
};
for (const [what, patch] of Object.entries(OUTDATED))
  test(`a check is due if its guest ${what}`, () => assert.equal(isCurrent(1_000, patch), false));

test('a skipped check runs after all if the rest of the poll shows trouble', () => {
  const isSkipped = ({ inventory, observation, state, view }: World, other = probeOf('ok')): boolean => {
    const probes = { ...observation.probes, dns: [{ ...probeOf('ok'), reused: true as const }, other] };
    return (
      withoutDoubtfulResults(Object.values(inventory.guests), probes, state, [view])['dns']?.[0] !== undefined
    );
  };
  assert.equal(isSkipped(healthy()), true);
  assert.equal(isSkipped(healthy().dies('pve1')), false);
  assert.equal(isSkipped(healthy().stops('pve1', 101)), false);
  assert.equal(isSkipped(healthy().entry('dns', { require: 'any' }), probeOf('silent')), false);
  assert.equal(
    isSkipped(healthy().has({ name: 'web', vmid: 102 }).record('web', HEALTHY).answers('web', 'silent')),
    false,
  );
});
