import assert from 'node:assert/strict';
import { test } from 'node:test';
import { longestScheduleGap } from '../../../lib/decide/backups/schedule.ts';

const HOUR = 3_600_000;

test('computes the longest time between two runs of a calendar event', () => {
  const cases: readonly (readonly [string, number | null])[] = [
    ['21:00', 24],
    ['daily', 24],
    ['hourly', 1],
    ['weekly', 168],
    ['mon..fri 22:30', 72],
    ['mon-fri 22:30', 72],
    ['sun 03:00', 168],
    ['sat,sun 03:00', 144],
    ['sat..mon 00:00', 120],
    ['monday 5:00', 168],
    ['*/6:00', 6],
    ['0/6:15', 6],
    ['8,20:00', 12],
    ['8..18/2:00', 14],
    ['*:30', 1],
    ['*/30', 0.5],
    ['22:00 ', 24],
    ['*-*-01 02:00', 31 * 24],
    ['*-*-* 03:00:00', 24],
    ['sat *-1..7 15:00', 35 * 24],
    ['*-1,15 2,14:00', 17 * 24 - 12],
    ['*-*-1/2 4:00', 48],
    ['*-31', 61 * 24],
    ['2-29', 1461 * 24],
    ['2020/1-*-* 1:00', 24],
    ['monthly', 31 * 24],
    ['quarterly', 92 * 24],
    ['semi-annually', 184 * 24],
    ['yearly', 366 * 24],
    ['mon..fri UTC', 72],
    ['daily UTC', 24],
    ['21:00 UTC', 24],
    ['mon..fri 7..18:00/15', 60.25],
    ['wed,mon..tue,fri', 72],
    ['mon,tue..mon', 24],
    ['mon */15', 144.25],
    ['2026-12-24 18:00', null],
    ['2-30', null],
    ['13-1', null],
    ['*/61', null],
    ['mon 0 0', null],
    ['monsoon', null],
    ['sometimes', null],
    ['25:00', null],
    ['', null],
  ];
  for (const [schedule, hours] of cases)
    assert.equal(
      longestScheduleGap(schedule),
      hours === null ? null : hours * HOUR,
      JSON.stringify(schedule),
    );
});
