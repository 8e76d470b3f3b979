/** Tests that a guest gets its usual startup time after a start. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  startGraceLeftMs,
  updateStartHistory,
  usualStartMs,
} from '../../../lib/decide/health/start-times.ts';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import type { GuestState } from '../../../lib/model/state/state.ts';
import { MINUTE, NOW } from '../../support/decide/parts.ts';

const PATIENT = { rebootGraceMs: 15 * MINUTE };

/** The record after polls that found the guest started at (minutes) and failing, or healthy again (null). */
function after(looks: readonly (readonly [at: number, started: number | null])[], given = {}): GuestState {
  const record: GuestState = { ...emptyGuestState(), lastHealthyAt: NOW, ...given };
  for (const [at, started] of looks) {
    const now = NOW + at * MINUTE;
    const answers = started === null;
    const look = { answers, started: answers ? undefined : NOW + started * MINUTE, now };
    record.starts = updateStartHistory(record, look);
    if (answers) record.lastHealthyAt = now;
  }
  return record;
}

function left(record: GuestState, at: number): number {
  return startGraceLeftMs(PATIENT, record, NOW + at * MINUTE) / MINUTE;
}

test('a guest without an earlier start gets rebootGrace, once per outage', () => {
  assert.equal(left(after([[2, 1]]), 2), 14);
  assert.equal(
    left(
      after([
        [2, 1],
        [9, 8],
      ]),
      9,
    ),
    7,
  );
  assert.equal(left(after([[2, 1]]), 17), 0);
});

test('a guest gets 1.5 times the median of its last starts, and at most 15 minutes', () => {
  const slow = [
    [1, 1],
    [7, null],
    [10, 10],
    [14, null],
    [20, 20],
    [30, null],
  ] as const;
  assert.equal(usualStartMs(after(slow)), 9 * MINUTE);
  assert.equal(left(after([...slow, [41, 40]]), 41), 8);
  assert.equal(
    usualStartMs(
      after([
        [1, 1],
        [15, null],
      ]),
    ),
    15 * MINUTE,
  );
});

test('neither a guest that kept running nor one that hung for hours counts as a start', () => {
  assert.equal(left(after([[2, -60]]), 2), 0);
  assert.equal(
    usualStartMs(
      after([
        [1, 1],
        [240, null],
      ]),
    ),
    null,
  );
});

test('a start by ProxWarden is awaited by its verification instead', () => {
  assert.equal(left(after([[3, 2]], { restartedAt: NOW + 1.5 * MINUTE }), 3), 0);
  const known = { restartedAt: NOW + 1.5 * MINUTE, starts: { took: [4 * MINUTE] } };
  assert.equal(left(after([[3, 2]], known), 3), 5);
});
