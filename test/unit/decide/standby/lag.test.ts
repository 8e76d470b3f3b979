import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasRecentStandby } from '../../../../lib/decide/standby/lag.ts';
import type { BackupView } from '../../../../lib/model/cluster/storage.ts';
import type { Draft } from '../../../draft.ts';
import { backupOf, copyOf, HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';
import { seenStandby } from '../standby-parts.ts';

const NEWEST = backupOf({ minutes: 60 });

/** pve1 has failed. The standby has the backup of `minutes` ago; `listed`: what the storage shows of that backup. */
function behind(maxLagMs: number, listed: Partial<Draft<BackupView>> | null = {}, minutes = 90): World {
  const target = { cluster: 'home', node: 'pve3' };
  const backup = backupOf({ minutes, volid: seenStandby().source, archived: null, ...listed });
  const standby = seenStandby({ source: backup.volid, backupAt: backup.at });
  const w = world()
    .entry('dns', { nodeGraceMs: 2 * MINUTE, intervalMs: 10_000 })
    .entry('dns', { standby: { target, maxLagMs, nodeGraceMs: 20_000 } })
    .runs('pve3', standby.vmid, { status: 'stopped' }, { status: 'stopped', onboot: false, standby })
    .dies('pve1')
    .plug('pve1')
    .failed()
    .record('dns', { streak: { kind: 'silent', since: NOW - 5 * MINUTE } });
  w.view.standbys = [standby];
  if (listed !== null) w.observation.backups.push(backup);
  return w;
}

const sourceOf = (w: World): string => {
  const { action, why } = w.decides();
  return action === null ? why : `${action.standby === undefined ? 'restore' : 'standby'} ${action.volid}`;
};
const RESTORE = `restore ${NEWEST.volid}`;

test('a standby is started only within maxLag, whether its backup is still listed or not', () => {
  for (const listed of [{}, null]) {
    assert.equal(sourceOf(behind(0, listed)), RESTORE);
    assert.equal(sourceOf(behind(29 * MINUTE, listed)), RESTORE);
    const { action } = behind(30 * MINUTE, listed).decides();
    assert.deepEqual(
      [action?.standby?.vmid, action?.backupAt, action?.newerBackup],
      [999_100_101, NOW - 90 * MINUTE, NEWEST.volid],
    );
  }
});

test('maxLag accepts older data, but no backup that is unusable otherwise', () => {
  assert.equal(sourceOf(behind(HOUR, { verification: 'failed' })), RESTORE);
  assert.equal(sourceOf(behind(HOUR, { damaged: 'a chunk is missing' })), RESTORE);
  assert.equal(sourceOf(behind(100 * HOUR, {}, 50 * 60)), RESTORE, 'older than backup.maxAge');
});

test('a backup that an operator names is restored, even if the standby is within maxLag of it', () => {
  const backup = { volid: NEWEST.volid, acceptAgeMs: 0 };
  const { action } = behind(HOUR).decides('dns', { mode: 'by-hand', backup });
  assert.deepEqual([action?.volid, action?.standby], [NEWEST.volid, undefined]);
});

test('the short grace period applies only to a failover that starts the standby', () => {
  const isRecent = (w: World): boolean =>
    hasRecentStandby(w.container(), copyOf(), w.observation, w.state.containers['dns']);
  assert.deepEqual([isRecent(behind(HOUR)), isRecent(behind(0))], [true, false]);
  const after30s = (w: World): string =>
    sourceOf(w.record('dns', { streak: { kind: 'silent', since: NOW - 30_000, hasStandby: true } }));
  assert.match(after30s(behind(HOUR)), /^standby /);
  assert.match(after30s(behind(HOUR, { verification: 'failed' })), /pve1 has 1 min 25 s left to recover/);
});
