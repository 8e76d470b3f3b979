/**
 * Tests the grace: with looks every ten seconds, three failures take only half a minute, and short trouble must not lead to any
 * action.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { updateCounts } from '../../lib/decide/health/counts.ts';
import { emptyGuestState, type GuestState } from '../../lib/model/state/state.ts';
import { containerOf, MINUTE, NOW } from './parts.ts';
import { failedGates, world, type World } from './world.ts';

const GRACES = { intervalMs: 10_000, serviceGraceMs: 2 * MINUTE, nodeGraceMs: MINUTE } as const;

type Seen = 'healthy' | 'failing' | 'stopped' | 'silent';

/** Makes this many looks of each kind, every ten seconds. Returns after how many seconds the container counts as down; null: never. */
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

test('a service gets two minutes, a silent node one', () => {
  assert.equal(downAfter(['failing', 30]), 120);
  assert.equal(downAfter(['silent', 30]), 60);
});

test('what passes within that time is nothing', () => {
  assert.equal(downAfter(['failing', 11], ['healthy', 1], ['failing', 11]), null);
  assert.equal(downAfter(['silent', 5], ['healthy', 1], ['silent', 5]), null);
});

test('a service that failed long before its node fell silent does not shorten the node’s time', () => {
  // Twenty seconds of this time are the cluster’s, which notices the node's death late.
  assert.equal(downAfter(['failing', 10], ['silent', 30]), 100 + 40);
});

test('one that is started after its backup has the whole time to come up', () => {
  assert.equal(downAfter(['stopped', 11], ['failing', 30]), 110 + 120);
});

test('a node that comes and goes is given up when it could have booted and started its services', () => {
  const flapping = Array.from({ length: 20 }, () => [
    ['silent', 4] as const,
    ['failing', 11] as const,
  ]).flat();
  // nodeGrace, rebootGrace and serviceGrace.
  assert.equal(downAfter(...flapping), (1 + 15 + 2) * 60);
});

test('it has recovered when it has answered for a minute', () => {
  const down = [['failing', 30]] as const;
  assert.equal(looks([...down, ['healthy', 5]]).record.down, true);
  assert.equal(looks([...down, ['healthy', 7]]).record.down, false);
});

test('a copy begins anew, whatever the one before it has done', () => {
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

test('until then the decision is to wait, and says for how long', () => {
  const early = silent(20).decides();
  assert.equal(early.kind, 'wait');
  assert.match(early.why, /^grace: pve1 gets another 35 s to come back by itself \(nodeGrace\)$/);
  assert.deepEqual(failedGates(early), ['grace']);
  assert.equal(silent(60).decides().kind, 'failover');
});

test('a node that is read back as off does not come back by itself', () => {
  assert.equal(silent(20).reads('pve1', 'off').decides().kind, 'failover');
});

test('a person who asks for the failover does not wait', () => {
  assert.equal(silent(20).decides('dns', { mode: 'by-hand' }).kind, 'failover');
});

test('what has just been started is neither restarted nor moved for what it did not answer before', () => {
  const started = world().failed().answers('dns', 'refused');
  for (const guest of started.view.guests) guest.status = 'stopped';
  assert.match(started.decides().why, /CT 101 has just been started/);
});
