import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newestOnboot } from '../../../../lib/decide/backups/onboot.ts';
import type { BackupView } from '../../../../lib/model/cluster/storage.ts';
import { RETIRED_TAG } from '../../../../lib/model/copies/lineage.ts';
import { archivedOf, backupOf, copyOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

/** The node has failed, and the state saw onboot=1 half an hour ago. */
function onbootWith(backup: BackupView): boolean | null {
  const w = world().dies('pve1');
  const record = w.state.containers['dns'];
  assert.ok(record?.identity != null);
  const identity = { ...record.identity, onboot: true, readAt: NOW - 30 * MINUTE };
  return newestOnboot(
    w.container(),
    copyOf(),
    { ...w.observation, backups: [backup] },
    { ...record, identity },
  );
}

test('a backup overrides the cached onboot only if it is newer, and of the guest as its owner configured it', () => {
  const off = (minutes: number, patch: Parameters<typeof archivedOf>[0] = {}): BackupView =>
    backupOf({ minutes, archived: archivedOf({ onboot: false, ...patch }) });
  assert.equal(onbootWith(off(10)), false);
  assert.equal(onbootWith(off(60)), true);
  assert.equal(onbootWith(off(10, { tags: [RETIRED_TAG] })), true);
  assert.equal(onbootWith(off(10, { macs: ['02:00:00:00:00:01'] })), true);
});
