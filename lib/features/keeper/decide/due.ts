/** Decides which archive a keeper lacks, and when a failure to copy it is reported. Pure. */

import { chooseBackup, type BackupRules } from '../../../decide/backups/choose.ts';
import { createdAtByHostClock } from '../../../decide/backups/clocks.ts';
import type { NodeStorage } from '../../../decide/backups/keepers.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import { archiveOf } from '../../../model/cluster/volid.ts';
import type { Copy } from '../../../model/decision.ts';
import { backupStoragesIn } from '../../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { TransferProblem } from '../../../model/state/copying.ts';
import { MINUTE_MS } from '../../../util/units.ts';

export const RETRY_MS = 5 * MINUTE_MS;
/** The waits after the first failures, each of which may be a reboot. The failure after them is reported. */
const QUIET_WAITS_MS = [0, MINUTE_MS, RETRY_MS];

/** A guest that takes part in the copying. */
export interface KeptGuest {
  /** As in `backup.copy`. */
  readonly from: string;
  readonly keep: number;
  readonly guest: ProtectedGuest;
  readonly current: Copy;
  readonly keeper: NodeStorage;
}

export interface DueArchive {
  readonly archive: BackupView;
  /** From then on, the keeper's newest backup may reach `maxAge` before another attempt has failed. */
  readonly urgentAt: number;
}

/** The guest as if a failover could also use the storage of its jobs, so that the usual rules judge those archives. */
export function withJobStorage(guest: ProtectedGuest): ProtectedGuest {
  const storages = backupStoragesIn(guest, guest.cluster).concat(guest.backup.copy?.from ?? []);
  return { ...guest, backup: { ...guest.backup, storages } };
}

/** The newest intact backup of the current copy, however old it is. */
export function newestOwn(backups: readonly BackupView[], rules: BackupRules): BackupView | null {
  const { chosen, tooOld } = chooseBackup(backups, { ...rules, ownOnly: true });
  return chosen ?? tooOld;
}

/**
 * The newest archive on the guest's node, if the keeper's storage has nothing as new. Null too if a shared storage that
 * survives that node has a usable backup.
 */
export function dueArchive(
  backups: readonly BackupView[],
  { storages }: Pick<ClusterView, 'storages'>,
  keeperStorage: string,
  rules: BackupRules,
): DueArchive | null {
  const { guest, current } = rules;
  const onNode = storages.filter(({ node }) => node === current.node);
  const on = (ids: readonly string[]): BackupView[] => backups.filter(({ storage }) => ids.includes(storage));
  const surviving = onNode.filter(({ shared, host }) => shared && host !== nodeKey(current));
  if (chooseBackup(on(surviving.map(({ storage }) => storage)), { ...rules, ownOnly: true }).chosen !== null)
    return null;
  const local = on(onNode.filter(({ shared }) => !shared).map(({ storage }) => storage));
  const archive = newestOwn(local, { ...rules, guest: withJobStorage(guest) });
  const onKeeper = on([keeperStorage]);
  if (archive === null || onKeeper.some(({ volid }) => archiveOf(volid) === archiveOf(archive.volid)))
    return null;
  const kept = newestOwn(onKeeper, rules);
  // A guest without any backup has an alert of its own.
  if (kept === null) return { archive, urgentAt: Infinity };
  if (kept.at >= archive.at) return null;
  const copyMs = (1000 * archive.size) / (guest.backup.copy?.bytesPerSecond ?? Infinity);
  const attemptMs = 3 * RETRY_MS + 2 * copyMs;
  return { archive, urgentAt: createdAtByHostClock(kept) + guest.backup.maxAgeMs - attemptMs };
}

/** The time until the next attempt; 0: it is due. */
export function msUntilRetry({ at, failures }: TransferProblem, now: number): number {
  return Math.max((QUIET_WAITS_MS[failures - 1] ?? RETRY_MS) - Math.abs(now - at), 0);
}

/** The problem after one more failed attempt. `isUrgent`: another attempt would fail too, or end too late. */
export function afterFailure(
  before: TransferProblem | undefined,
  { text, next, isUrgent }: Pick<TransferProblem, 'text' | 'next'> & { readonly isUrgent: boolean },
  now: number,
): TransferProblem {
  const failures = (before?.failures ?? 0) + 1;
  const isAlerted = before?.isAlerted === true || isUrgent || failures > QUIET_WAITS_MS.length;
  return { at: now, failures, text, next, isAlerted };
}
