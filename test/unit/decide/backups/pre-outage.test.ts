import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isRecoveredAndBackedUp, lastBackupBefore } from '../../../../lib/decide/backups/pre-outage.ts';
import { backupOf, containerOf, HOUR, copyOf, MAC, NOW } from '../../../support/decide/parts.ts';

const rules = { guest: containerOf(), current: copyOf(), macs: [MAC] };

test('keeps the newest sound backup from before the outage, whatever its age', () => {
  const [during, failed, last, older] = [
    backupOf({ minutes: 60 }),
    backupOf({ minutes: 180, verification: 'failed' }),
    backupOf({ minutes: 100_000 }),
    backupOf({ minutes: 200_000 }),
  ];
  assert.equal(lastBackupBefore(NOW - 2 * HOUR, [during, failed, last, older], rules), last);
  assert.equal(lastBackupBefore(NOW - 2 * HOUR, [during, failed], rules), null);
});

test('the backup is kept until the service has been healthy for a day and has a newer backup', () => {
  const next = backupOf({ minutes: 60 });
  assert.ok(isRecoveredAndBackedUp({ mendedAt: NOW - 24 * HOUR }, next, NOW));
  assert.ok(!isRecoveredAndBackedUp({ mendedAt: NOW - 23 * HOUR }, next, NOW));
  assert.ok(!isRecoveredAndBackedUp({}, next, NOW));
  const clock = { aheadMs: -48 * HOUR, isSure: true };
  assert.ok(!isRecoveredAndBackedUp({ mendedAt: NOW }, { ...next, clock }, NOW + 48 * HOUR));
  assert.ok(!isRecoveredAndBackedUp({ mendedAt: NOW - 24 * HOUR }, backupOf({ minutes: 25 * 60 }), NOW));
});
