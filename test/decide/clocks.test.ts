/** Tests by whose clock a backup's age is counted (lib/decide/backups/clocks.ts). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackup, dataLossMs } from '../../lib/decide/backups/choose.ts';
import { clusterClock } from '../../lib/decide/backups/clocks.ts';
import type { BackupView } from '../../lib/model/cluster/storage.ts';
import { backupOf, containerOf, HOUR, copyOf, MAC, NOW } from './parts.ts';

const AHEAD = 7 * HOUR;
const MADE = [NOW + 3 * HOUR, NOW - 21 * HOUR];

for (const [what, aheads, made, wanted] of [
  ['clocks that agree with this machine', [200, -900, 20_000], MADE, null],
  ['two that agree', [AHEAD, AHEAD + 1000], MADE, true],
  ['two of three that agree', [0, AHEAD, AHEAD + 1000], MADE, true],
  ['two that differ', [0, AHEAD], MADE, false],
  ['the only one that is left', [AHEAD], MADE, false],
  ['two that agree on a time before a backup was made', [AHEAD, AHEAD], [NOW + 8 * HOUR], false],
  ['no answer', [], MADE, null],
] as const)
  test(`clocks: ${what}`, () => {
    assert.equal(clusterClock(aheads, made, NOW)?.isSure ?? null, wanted);
  });

const rules = { guest: containerOf(), current: copyOf(), macs: [MAC], now: NOW };

/** Two backups, four hours and a day old, on a machine whose clock is seven hours behind. */
function backups(isSure: boolean): BackupView[] {
  const clock = { aheadMs: AHEAD, isSure };
  return [backupOf({ minutes: -180, clock }), backupOf({ minutes: 21 * 60, clock })];
}

test('by the clocks of the nodes the newest backup is four hours old, and used', () => {
  const { chosen } = chooseBackup(backups(true), rules);
  assert.equal(chosen?.volid, 'nas:backup/ct101--180min');
  assert.equal(dataLossMs(chosen, rules), 4 * HOUR);
});

test('where nobody can say which clock is right, no older backup takes the place of the newest', () => {
  const { chosen, tooOld, rejected } = chooseBackup(backups(false), rules);
  assert.deepEqual([chosen, tooOld], [null, null]);
  assert.match(rejected[0]?.why ?? '', /3 h in the future by the clock of this machine, which is 7 h behind/);
  const volid = 'nas:backup/ct101--180min';
  const named = chooseBackup(backups(false), { ...rules, named: { volid, acceptAgeMs: 0 } });
  assert.equal(named.chosen?.volid, volid, 'a person may name it');
});

test('a backup that is of the future for the nodes, too, holds up nobody', () => {
  const clock = { aheadMs: AHEAD, isSure: false };
  const { chosen } = chooseBackup(
    [backupOf({ minutes: -10_000, clock }), backupOf({ minutes: 60, clock })],
    rules,
  );
  assert.equal(chosen?.volid, 'nas:backup/ct101-60min');
});
