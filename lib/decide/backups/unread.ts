/** Finds a backup that would be the best one to restore, if its config could be read. Pure. */

import type { BackupView } from '../../model/cluster/storage.ts';
import { isKeptArchive } from '../../model/copies/kept-archive.ts';
import type { Copy } from '../../model/decision.ts';
import { MINUTE_MS } from '../../util/units.ts';

/** A failed read does not prove a backup unusable, so a failover repeats it for this long before it takes the next. */
export const UNREAD_BACKUP_WAIT_MS = 2 * MINUTE_MS;

/** Undefined: the copy's newest backup that is not known to be damaged was read, or there is none. */
export function unreadNewestBackup(
  backups: readonly BackupView[],
  { vmid }: Pick<Copy, 'vmid'>,
): BackupView | undefined {
  const intact = backups.filter(
    (b) =>
      b.vmid === vmid &&
      b.unfinished === null &&
      b.damaged === null &&
      b.verification !== 'failed' &&
      !isKeptArchive(b.notes),
  );
  const read = intact.filter(({ archived }) => archived !== null);
  const readAt = Math.max(...read.map(({ at }) => at));
  return intact.toSorted((a, b) => b.at - a.at).find(({ at, problem }) => problem !== null && at > readAt);
}

export function unreadBackupText({ volid, problem }: BackupView): string {
  return `the newest backup, ${volid}, is not used because ${problem}`;
}
