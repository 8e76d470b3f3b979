/** Tests that the last backup from before an outage is protected, even if other requests fail. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { protectPreOutageBackups } from '../../../../lib/act/backup/pre-outage.ts';
import { observeGuestFresh } from '../../../../lib/act/operation/observe-fresh.ts';
import { BACKUP } from '../cluster.ts';
import { ActEnvironment } from '../environment.ts';

test('a backup in an unreachable cluster does not prevent protecting another', async (t) => {
  const bench = new ActEnvironment(t);
  const { context, guest, pve } = bench;
  await bench.look();
  const volid = 'old:backup/vzdump-lxc-101-2026_01_01-00_00_00.tar.zst';
  await context.state.update((s) => {
    const record = s.containers['dns'];
    assert.ok(record !== undefined);
    record.kept = [{ cluster: 'gone', volid, released: true }];
  });
  pve.breakService('dns');
  await bench.fail(6);
  assert.equal(context.state.read().containers['dns']?.down, true);
  const observation = await bench.run(observeGuestFresh(context, guest));
  const after = await bench.run(protectPreOutageBackups(context, observation, new Map()));
  assert.deepEqual(
    pve.status().backups.map((backup) => backup.protected),
    [true],
  );
  assert.deepEqual(
    after.containers['dns']?.kept?.map((kept) => kept.volid),
    [volid, BACKUP],
  );
});
