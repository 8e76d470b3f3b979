/** Tests which clock determines a backup's age (lib/decide/backups/clocks.ts). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackup, dataLossMs } from '../../../../lib/decide/backups/choose.ts';
import { clusterClock } from '../../../../lib/decide/backups/clocks.ts';
import type { BackupView } from '../../../../lib/model/cluster/storage.ts';
import { backupOf, containerOf, HOUR, copyOf, MAC, NOW } from '../../../support/decide/parts.ts';

const AHEAD = 7 * HOUR;
const MADE = [NOW + 3 * HOUR, NOW - 21 * HOUR];

for (const [what, aheads, made, wanted] of [
  ['clocks that agree with the ProxWarden host', [200, -900, 20_000], MADE, null],
  ['two that agree', [AHEAD, AHEAD + 1000], MADE, true],
  ['two of three that agree', [0, AHEAD, AHEAD + 1000], MADE, true],
  ['two that differ', [0, AHEAD], MADE, false],
  ['a single remaining node', [AHEAD], MADE, false],
  ['two that agree on a time before a backup was made', [AHEAD, AHEAD], [NOW + 8 * HOUR], false],
  ['no answer', [], MADE, null],
] as const)
  test(`clocks: ${what}`, () => {
    assert.equal(clusterClock(aheads, made, NOW)?.isSure ?? null, wanted);
  });

const rules = { guest: containerOf(), current: copyOf(), macs: [MAC], now: NOW };

/** Two backups, four hours and a day old, on a host whose clock is seven hours behind. */
function backups(isSure: boolean): BackupView[] {
  const clock = { aheadMs: AHEAD, isSure };
  return [backupOf({ minutes: -180, clock }), backupOf({ minutes: 21 * 60, clock })];
}

test('uses the newest backup, which is four hours old by the nodes’ clocks', () => {
  const { chosen } = chooseBackup(backups(true), rules);
  assert.equal(chosen?.volid, 'nas:backup/ct101--180min');
  assert.equal(dataLossMs(chosen, rules), 4 * HOUR);
});

test('does not fall back to an older backup if it is unclear which clock is right', () => {
  const { chosen, tooOld, rejected } = chooseBackup(backups(false), rules);
  assert.deepEqual([chosen, tooOld], [null, null]);
  assert.match(
    rejected[0]?.why ?? '',
    /3 h in the future by the clock of the ProxWarden host, which is 7 h behind/,
  );
  const volid = 'nas:backup/ct101--180min';
  const named = chooseBackup(backups(false), { ...rules, named: { volid, acceptAgeMs: 0 } });
  assert.equal(named.chosen?.volid, volid, 'an operator may name it');
});

test('a backup that is also in the future for the nodes does not block a failover', () => {
  const clock = { aheadMs: AHEAD, isSure: false };
  const { chosen } = chooseBackup(
    [backupOf({ minutes: -10_000, clock }), backupOf({ minutes: 60, clock })],
    rules,
  );
  assert.equal(chosen?.volid, 'nas:backup/ct101-60min');
});
