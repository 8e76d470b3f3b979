import assert from 'node:assert/strict';
import { test } from 'node:test';
import { progressOf } from '../../../lib/act/operation/progress.ts';

test('uses the percentage that the task reports', () => {
  assert.deepEqual(progressOf({ elapsedMs: 30_000, expectedMs: 1_000, percent: 25 }), {
    percent: 25,
    remainingMs: 90_000,
    estimated: false,
    text: '30 s, about 1 min 30 s left',
  });
});

test('estimates from earlier durations, and marks the result as an estimate', () => {
  assert.deepEqual(progressOf({ elapsedMs: 12_000, expectedMs: 48_000, doing: 'extracting' }), {
    percent: 25,
    remainingMs: 36_000,
    estimated: true,
    text: '12 s, extracting, about 36 s left (estimated)',
  });
});

test('never shows more than 99% before the end', () => {
  assert.equal(progressOf({ elapsedMs: 1_000, expectedMs: null, percent: 100 }).percent, 99);
  const late = progressOf({ elapsedMs: 90_000, expectedMs: 60_000 });
  assert.deepEqual(
    [late.percent, late.remainingMs, late.text],
    [99, 0, '1 min 30 s, longer than the estimated 1 min'],
  );
});

test('without an estimate, shows the elapsed time and the throughput', () => {
  assert.deepEqual(progressOf({ elapsedMs: 5_000, expectedMs: null, bytes: 2 ** 30 }), {
    percent: null,
    remainingMs: null,
    estimated: false,
    text: '5 s, 1 GiB read at 205 MiB/s',
  });
});

test('shows no throughput in the first second', () => {
  assert.equal(progressOf({ elapsedMs: 10, expectedMs: null, bytes: 2 ** 20 }).text, '10 ms, 1 MiB read');
});

test('estimates no progress for a task that is still waiting', () => {
  const waiting = progressOf({
    elapsedMs: 9_000,
    expectedMs: 10_000,
    waiting: true,
    doing: 'waiting for another backup on the node',
  });
  assert.deepEqual([waiting.percent, waiting.text], [null, '9 s, waiting for another backup on the node']);
});
