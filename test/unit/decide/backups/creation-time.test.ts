import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupCreatedAt } from '../../../../lib/decide/backups/creation-time.ts';
import { backupOf, HOUR } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

/** CT 101 is on pve1, and pve2 lists its backups. */
function made(zones: Record<string, string>, volid?: string): number {
  const { view } = world();
  for (const node of view.nodes) {
    const zone = zones[node.name];
    if (zone !== undefined) node.version = { text: '9.1.10', readAt: 0, zone };
  }
  const backup = backupOf({ minutes: 60, ...(volid === undefined ? {} : { volid }) });
  return (backupCreatedAt(backup, view, 'pve2') - backup.at) / HOUR;
}

test('a backup file is dated by the time zone of the node that created it', () => {
  assert.equal(made({ pve1: 'Europe/Helsinki', pve2: 'UTC' }), -2);
  assert.equal(made({ pve1: 'UTC', pve2: 'Europe/Helsinki' }), 2);
  assert.equal(made({ pve1: 'Asia/Kolkata', pve2: 'America/New_York' }), -10.5);
});

test('the listed time is used if it needs no correction, or a time zone is unknown', () => {
  assert.equal(made({ pve1: 'UTC', pve2: 'UTC' }), 0);
  assert.equal(made({ pve2: 'Europe/Helsinki' }), 0);
  assert.equal(made({ pve1: 'Mars/Olympus', pve2: 'UTC' }), 0);
  const snapshot = 'pbs:backup/ct/101/2026-11-22T11:00:00Z';
  assert.equal(made({ pve1: 'Europe/Helsinki', pve2: 'UTC' }, snapshot), 0);
});
