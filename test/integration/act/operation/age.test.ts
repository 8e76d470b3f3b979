import assert from 'node:assert/strict';
import { test } from 'node:test';
import { operationAgeMs, recordWait } from '../../../../lib/act/operation/age.ts';
import type { Operation } from '../../../../lib/model/operation.ts';

type Waiting = Parameters<typeof operationAgeMs>[0];

const MINUTE = 60_000;

function stepWaiting(from: number, until: number): Operation['steps'][number] {
  return {
    name: 'wait for turn',
    status: 'done',
    startedAt: from * MINUTE,
    endedAt: until * MINUTE,
    note: '',
    task: null,
  };
}
const opOf = (steps: Operation['steps']): Waiting => ({ createdAt: 0, steps, data: {} });
const age = (op: Waiting, now: number): number => operationAgeMs(op, now * MINUTE) / MINUTE;
const note = (op: Waiting, begunAt: number, now: number): void =>
  recordWait(op, begunAt * MINUTE, now * MINUTE);

test('waits do not age an operation', () => {
  assert.equal(age(opOf([]), 30), 30);
  assert.equal(age(opOf([stepWaiting(2, 22)]), 30), 10);
});

test('the copying of an archive does not age a move, as far as it was seen to run', () => {
  const transfer = { ...stepWaiting(2, 182), name: 'transfer backup' };
  assert.equal(age(opOf([transfer]), 190), 10);
  assert.equal(
    age(opOf([{ ...transfer, status: 'started', endedAt: null, waitingAt: 172 * MINUTE }]), 190),
    20,
  );
});

test('a wait recorded by both a step and a run counts once', () => {
  const op = opOf([stepWaiting(2, 12)]);
  note(op, 0, 12);
  assert.equal(age(op, 20), 8);
  op.steps.push(stepWaiting(20, 30));
  assert.equal(age(op, 31), 9);
});

test('waits of earlier runs stay counted, and a long wait counts in full', () => {
  const op = opOf([stepWaiting(1, 5), stepWaiting(10, 40)]);
  note(op, 10, 40);
  assert.equal(age(op, 41), 7);
});

test('a gap between runs does not count as a wait', () => {
  const op = opOf([]);
  note(op, 0, 1);
  note(op, 60, 61);
  assert.equal(age(op, 61), 45);
});
