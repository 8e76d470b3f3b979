import assert from 'node:assert/strict';
import { test } from 'node:test';
import { estimateRecoveryTimes, type QueuedFailover } from '../../../../lib/decide/times/queue.ts';
import type { Limits } from '../../../../lib/model/inventory/inventory.ts';

const MINUTE = 60_000;
const LIMITS: Limits = { failoversPerRun: 3, failoversPerHour: 6, restoresPerNode: 1, restoresPerStorage: 2 };

function turns(count: number, change: Partial<QueuedFailover> = {}): QueuedFailover[] {
  return Array.from({ length: count }, (_, index) => ({
    container: `app-${index}`,
    manual: false,
    alone: true,
    noticedMs: 3 * MINUTE,
    everyMs: MINUTE,
    target: 'home/pve2',
    storage: 'home/nas',
    way: { restoreMs: 2 * MINUTE, answerMs: 10_000, answers: true },
    ...change,
  }));
}

function minutes(those: readonly QueuedFailover[], limits: Partial<Limits> = {}): number[] {
  return [...estimateRecoveryTimes(those, { ...LIMITS, ...limits }).values()].map((ms) =>
    Math.floor(ms / MINUTE),
  );
}

test('a node restores one guest at a time, and a storage as many as the limits allow', () => {
  assert.deepEqual(minutes(turns(3)), [5, 7, 9]);
  assert.deepEqual(minutes(turns(3), { restoresPerNode: 3 }), [5, 5, 7]);
  const spread = turns(3).map((turn, index) => ({ ...turn, target: `home/pve${index}` }));
  assert.deepEqual(minutes(spread), [5, 5, 7]);
  assert.deepEqual(minutes(spread, { restoresPerStorage: 3 }), [5, 5, 5]);
});

test('the queue respects the limits per run and per hour', () => {
  const free = { restoresPerNode: 100, restoresPerStorage: 100 };
  assert.deepEqual(minutes(turns(8), free), [5, 5, 5, 6, 6, 6, 65, 65]);
  assert.deepEqual(minutes(turns(8, { alone: false }), free), Array(8).fill(5), 'of a node that is off');
  assert.deepEqual(minutes(turns(8, { manual: true, noticedMs: 0 }), free), Array(8).fill(2));
});

test('standbys are started in parallel', () => {
  assert.deepEqual(minutes(turns(3, { way: { restoreMs: 0, answerMs: 5_000, answers: true } })), [3, 3, 3]);
});

test('limits of zero allow no automatic failover', () => {
  assert.deepEqual(minutes(turns(2), { failoversPerHour: 0 }), []);
  assert.deepEqual(minutes(turns(2, { manual: true }), { failoversPerHour: 0 }), [5, 7]);
});

test('with thousands of guests, each finds its slot in a few searches of the queue', () => {
  let searches = 0;
  const limits = {
    ...LIMITS,
    get restoresPerNode() {
      searches += 1;
      return LIMITS.restoresPerNode;
    },
  };
  assert.equal(estimateRecoveryTimes(turns(3_000), limits).size, 3_000);
  assert.ok(searches >= 3_000 && searches <= 3 * 3_000, `${searches} searches`);
});
