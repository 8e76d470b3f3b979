/**
 * Tests grace periods: with polls every ten seconds, three failures take only half a minute, and a brief fault must not cause an
 * action.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide } from '../../../../lib/decide/decide.ts';
import { updateCounts } from '../../../../lib/decide/health/counts.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import type { GuestState } from '../../../../lib/model/state/state.ts';
import { containerOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { failedGates, world, type World } from '../../../support/decide/world.ts';

const GRACES = { intervalMs: 10_000, serviceGraceMs: 2 * MINUTE, nodeGraceMs: MINUTE } as const;

type Seen = 'healthy' | 'failing' | 'stopped' | 'silent';

/** Makes this many polls of each kind, ten seconds apart. Returns the seconds until the guest counts as down; null: never. */
function downAfter(...seen: readonly (readonly [Seen, number])[]): number | null {
  const { downAt } = looks(seen);
  return downAt === null ? null : downAt / 1000;
}

function looks(seen: readonly (readonly [Seen, number])[]): {
  record: GuestState;
  downAt: number | null;
} {
  let [now, record] = [NOW, emptyGuestState()];
  let downAt: number | null = null;
  for (const [kind, times] of seen)
    for (let n = 0; n < times; n += 1) {
      const verdict = { kind: kind === 'healthy' ? kind : 'unhealthy', reason: 'because' } as const;
      record = updateCounts(record, verdict, containerOf(GRACES), now, {
        failing: kind === 'healthy' ? 'failing' : kind,
        runs: [now - 10_000],
      });
      if (record.down) downAt ??= now - NOW;
      now += 10_000;
    }
  return { record, downAt };
}

test('a service gets two minutes of grace, and an unresponsive node one', () => {
  assert.equal(downAfter(['failing', 30]), 120);
  assert.equal(downAfter(['silent', 30]), 60);
});

test('a failure that ends within the grace period is ignored', () => {
  assert.equal(downAfter(['failing', 11], ['healthy', 1], ['failing', 11]), null);
  assert.equal(downAfter(['silent', 5], ['healthy', 1], ['silent', 5]), null);
});

test('a service that failed long before its node does not shorten the node’s grace period', () => {
  // The cluster takes twenty seconds of this time to notice the node's failure.
  assert.equal(downAfter(['failing', 10], ['silent', 30]), 100 + 40);
});

test('a guest that is started after its backup gets the full grace period', () => {
  assert.equal(downAfter(['stopped', 11], ['failing', 30]), 110 + 120);
});

test('a flapping node counts as down once it has had time to boot and start its services', () => {
  const flapping = Array.from({ length: 20 }, () => [
    ['silent', 4] as const,
    ['failing', 11] as const,
  ]).flat();
  // nodeGrace, rebootGrace and serviceGrace.
  assert.equal(downAfter(...flapping), (1 + 15 + 2) * 60);
});

test('an outage ends when the guest has passed its checks for 30 seconds', () => {
  const down = [['failing', 30]] as const;
  assert.equal(looks([...down, ['healthy', 3]]).record.down, true);
  assert.equal(looks([...down, ['healthy', 4]]).record.down, false);
});

test('a new copy starts with a fresh grace period', () => {
  const { record } = looks([['failing', 30]]);
  const moved = { ...record, failures: 0, successes: 0 };
  const next = updateCounts(moved, { kind: 'unhealthy', reason: '' }, containerOf(GRACES), NOW + 10 * MINUTE);
  assert.deepEqual(next.streak, { kind: 'failing', since: NOW + 10 * MINUTE });
});

const silent = (seconds: number): World =>
  world()
    .entry('dns', GRACES)
    .dies('pve1')
    .plug('pve1')
    .failed()
    .record('dns', { streak: { kind: 'silent', since: NOW - seconds * 1000 } });

test('the decision during the grace period is to wait, and gives the time left', () => {
  const early = silent(20).decides();
  assert.equal(early.kind, 'wait');
  assert.match(early.why, /^grace: pve1 has 35 s left to recover \(nodeGrace\)$/);
  assert.deepEqual(failedGates(early), ['grace']);
  assert.equal(silent(60).decides().kind, 'failover');
});

test('a failover may begin five seconds before the end, but passes its preflight only afterwards', () => {
  const preflight = (w: World): string | undefined =>
    decide({
      inventory: w.inventory,
      observation: w.observation,
      state: w.state,
      now: w.now,
      busy: w.busy,
      pendingCopies: [],
      target: { cluster: 'home', node: 'pve2' },
    })[0]?.kind;
  assert.deepEqual([silent(49).decides().kind, silent(50).decides().kind], ['wait', 'failover']);
  assert.deepEqual([preflight(silent(54)), preflight(silent(55))], ['wait', 'failover']);
  // Nothing else comes early, such as the alert about a blocked failover.
  const blocked = (seconds: number): World => {
    const w = silent(seconds);
    w.observation.backups = [];
    return w;
  };
  assert.deepEqual([blocked(54).decides().kind, blocked(55).decides().kind], ['wait', 'blocked']);
});

test('a node that is read back as off gets no grace period', () => {
  assert.equal(silent(20).reads('pve1', 'off').decides().kind, 'failover');
});

test('a manual failover does not wait for the grace period', () => {
  assert.equal(silent(20).decides('dns', { mode: 'by-hand' }).kind, 'failover');
});

test('a guest that has just started is not restarted or moved for earlier failures', () => {
  const started = world().failed().answers('dns', 'refused');
  for (const guest of started.view.guests) guest.status = 'stopped';
  assert.match(started.decides().why, /CT 101 has just been started/);
});
