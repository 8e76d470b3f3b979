import assert from 'node:assert/strict';
import { test } from 'node:test';
import { snapshotBefore } from '../../../../lib/decide/health/update-snapshot.ts';
import { MINUTE_MS } from '../../../../lib/util/units.ts';

const FAILED_AT = Date.UTC(2026, 10, 22, 12);

// Each snapshot has its age in minutes at the failure.
for (const [title, ages, expected] of [
  ['just before the failure', { before: 1 }, 'before'],
  ['by a clock that is ahead', { before: -1 }, 'before'],
  ['two hours before', { before: 120 }, 'before'],
  ['too old', { before: 121 }, undefined],
  ['after the failure', { broken: -10 }, undefined],
  ['the newest of two', { first: 50, second: 10 }, 'second'],
  ['of a backup', { vzdump: 5 }, undefined],
  ['of replication', { '__replicate_101-0_1795348800__': 5 }, undefined],
  ['named for its schedule', { autodaily261122115500: 5 }, undefined],
  ['hourly, of which two are kept', { s1155: 5, s1055: 65 }, undefined],
  ['every quarter of an hour', { s1155: 5, s1140: 20, s1125: 35 }, undefined],
  ['numbered by the owner', { snap3: 5, snap2: 1_000, snap1: 9_111 }, 'snap3'],
  ['whole hours after an old one', { snap2: 5, snap1: 5 + 77 * 60 }, 'snap2'],
  ['daily, of which two are kept', { s22: 5, s21: 1_445 }, undefined],
  ['named for a regular update', { 'before-weekly-update': 5 }, 'before-weekly-update'],
  ['of a weekly updater', { Update_22: 5, Update_15: 10_085, Update_08: 20_165 }, 'Update_22'],
  ['repeated at once', { try2: 5, try1: 6 }, 'try2'],
  ['beside a schedule', { before: 30, s1155: 5, s1055: 65 }, 'before'],
] as const)
  test(`a snapshot ${title} ${expected === undefined ? 'is ignored' : 'holds the guest'}`, () => {
    const all = Object.entries(ages).map(([name, age]) => ({
      vmid: 101,
      name,
      at: FAILED_AT - age * MINUTE_MS,
    }));
    assert.equal(snapshotBefore(FAILED_AT, all)?.name, expected);
  });
