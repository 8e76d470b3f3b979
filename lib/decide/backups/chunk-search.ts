/**
 * Finds the newest backup without a bad chunk. A backup server's snapshots share chunks, so each new one inherits the
 * damage, and a frequent job may have left hundreds. Only a restore shows whether a snapshot is affected. Pure.
 */

import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { chooseBackup, type BackupRules } from './choose.ts';

/** The snapshots of `like`'s group that a failover could use if they had its config, newest first. */
export function usableInGroup(
  backups: readonly BackupView[],
  like: BackupView,
  rules: BackupRules,
): BackupView[] {
  return backups
    .filter((b) => b.cluster === like.cluster && b.storage === like.storage && b.vmid === like.vmid)
    .filter((b) => b.problem === null)
    .filter((b) => chooseBackup([{ ...b, archived: b.archived ?? like.archived }], rules).chosen !== null)
    .toSorted((a, b) => b.at - a.at);
}

/**
 * The backup to restore next, out of those older than every failed one, newest first. Until a restore succeeds, the
 * search skips 0, 1, 2, 4 … backups. Then it halves the range that is newer than `good`, and ends with `good` itself.
 */
export function nextToRestore<Backup extends Pick<BackupView, 'volid'>>(
  older: readonly Backup[],
  { failures, good }: { readonly failures: number; readonly good?: string | undefined },
): Backup | undefined {
  const untried = older.findIndex(({ volid }) => archiveOf(volid) === archiveOf(good ?? ''));
  if (untried >= 0) return older[Math.floor(untried / 2)];
  return older[failures < 2 ? 0 : 2 ** (failures - 2)] ?? older.at(-1);
}
