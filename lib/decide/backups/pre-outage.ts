/**
 * Protects the last backup from before an outage against pruning: later backups may contain the fault, and a small
 * storage keeps only one. Pure.
 */
import type { GuestState, PreOutageBackup } from '../../model/state/state.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { chooseBackup, type BackupRules } from './choose.ts';
import { createdAtByHostClock } from './clocks.ts';

const DAY_MS = 86_400_000;

/** The newest intact backup created before `since`, regardless of its age; null: there is none. */
export function lastBackupBefore(
  since: number,
  backups: readonly BackupView[],
  { guest, current, macs }: Pick<BackupRules, 'guest' | 'current' | 'macs'>,
): BackupView | null {
  const anyAge = { ...guest, backup: { ...guest.backup, maxAgeMs: Infinity } };
  const before = backups.filter((backup) => createdAtByHostClock(backup) < since);
  return chooseBackup(before, { guest: anyAge, current, macs, now: since }).chosen;
}

/**
 * Whether the service has been healthy for a day, and `next`, the backup that a failover would use, dates from that
 * time.
 */
export function isRecoveredAndBackedUp(
  { mendedAt }: Pick<PreOutageBackup, 'mendedAt'>,
  next: Pick<BackupView, 'at' | 'clock'>,
  now: number,
): boolean {
  return mendedAt !== undefined && now - mendedAt >= DAY_MS && createdAtByHostClock(next) > mendedAt;
}

/** The kept backup that the next backup would displace, since it cannot be protected; null: there is none. */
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
