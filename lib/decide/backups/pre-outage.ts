/**
 * Keeps the last backup from before an outage from being pruned: later ones may contain the trouble, and a small
 * storage keeps only one backup. Pure.
 */
import type { GuestState, PreOutageBackup } from '../../model/state/state.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { chooseBackup, type BackupRules } from './choose.ts';
import { createdAtByHostClock } from './clocks.ts';

const DAY_MS = 86_400_000;

/** The newest sound backup that was made before `since`, however old it is; null: there is none. */
export function lastBackupBefore(
  since: number,
  backups: readonly BackupView[],
  { guest, current, macs }: Pick<BackupRules, 'guest' | 'current' | 'macs'>,
): BackupView | null {
  const anyAge = { ...guest, backup: { ...guest.backup, maxAgeMs: Infinity } };
  const before = backups.filter((backup) => createdAtByHostClock(backup) < since);
  return chooseBackup(before, { guest: anyAge, current, macs, now: since }).chosen;
}

/** Whether the service has answered for a day, and `next`, the backup that a failover would use, was made in that time. */
export function isRecoveredAndBackedUp(
  { mendedAt }: Pick<PreOutageBackup, 'mendedAt'>,
  next: Pick<BackupView, 'at' | 'clock'>,
  now: number,
): boolean {
  return mendedAt !== undefined && now - mendedAt >= DAY_MS && createdAtByHostClock(next) > mendedAt;
}

/** The kept backup that the next one would push out, since it can't be protected; null: there is none. */
export function backupAtRiskOfPruning(
  { kept = [] }: Pick<GuestState, 'kept'>,
  backups: readonly BackupView[],
): { readonly volid: string; readonly why: string } | null {
  for (const { volid, refused, pruned } of kept) {
    const isThere = backups.some((b) => archiveOf(b.volid) === archiveOf(volid) && !b.protected);
    if (refused !== undefined && pruned === true && isThere) return { volid, why: refused };
  }
  return null;
}
