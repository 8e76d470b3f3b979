/** Chooses the backup to restore, and explains why the others are rejected. Pure. */

import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { isKeptArchive, KEPT_ARCHIVE_REASON } from '../../model/copies/kept-archive.ts';
import type { Copy } from '../../model/decision.ts';
import {
  backupStoragesIn,
  backupStoragesText,
  isSameBackup,
  storagePosition,
} from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf, type Step } from '../../util/advice.ts';
import { formatDuration, HOUR_MS } from '../../util/units.ts';
import { clustersOf } from '../copies/clusters-and-vmids.ts';
import { clockSkewText, isClockInDoubt, createdAtByHostClock } from './clocks.ts';
import { suspiciousSize } from './damaged.ts';
import { postdatesCopy, identifyBackup } from './identity.ts';

/** The clocks of the host and the cluster may differ by this much before a backup counts as from the future. */
export const CLOCK_SLACK_MS = 60_000;
/** If a copy has been unreachable for less than this, its backup's age is close enough to the data loss. */
const MENTION_SILENCE_AFTER_MS = HOUR_MS;
const REJECTIONS_SHOWN = 3;

/** `--backup latest`: the newest backup that a failover could use, if its data loss is accepted. */
export const LATEST_BACKUP = 'latest';

export interface BackupRules {
  readonly guest: ProtectedGuest;
  readonly current: Copy;
  /** MAC addresses that identify the guest's backups; empty: unknown. */
  readonly macs: readonly string[];
  readonly now: number;
  /**
   * Until when the current copy may have written: everything that it wrote after the backup would be lost. Default:
   * `now`.
   */
  readonly wroteUntil?: number;
  /**
   * The backup that an operator named: its identity may be unknown (but not wrong), and this much data loss is
   * accepted.
   */
  readonly named?: { readonly volid: string; readonly acceptAgeMs: number } | undefined;
  /**
   * Backups of earlier copies don't count. Callers set this before they delete something because a backup of it exists.
   */
  readonly ownOnly?: true;
}

export interface BackupChoice {
  readonly chosen: BackupView | null;
  readonly rejected: readonly { readonly what: string; readonly why: string }[];
  /** The newest backup that was rejected only because of the data loss. An operator could accept it. */
  readonly tooOld: BackupView | null;
  /** Why the chosen backup may be incomplete, although that is not proven; null: there is no doubt. */
  readonly doubt: string | null;
  /** This host's clock may be wrong, so the newest backup's age is unknown and none is chosen. */
  readonly isClockWrong?: true;
  /** The chosen backup is of an earlier copy, since the current copy has no usable backup. */
  readonly isEarlier?: true;
  /** The newest backup that was rejected because the guest's MACs are not known. An operator could accept it. */
  readonly unclaimed?: BackupView;
}

/**
 * Chooses the newest usable backup of the current copy, and gives a reason for every rejected one. If the copy has
 * none, falls back to the backup that it was restored from; older backups need an operator's acceptance.
 */
export function chooseBackup(backups: readonly BackupView[], rules: BackupRules): BackupChoice {
  if (rules.named?.volid === LATEST_BACKUP) {
    const usual = chooseBackup(backups, { ...rules, named: undefined });
    if (usual.chosen !== null || usual.tooOld === null) return usual;
    return chooseBackup(backups, { ...rules, named: { ...rules.named, volid: usual.tooOld.volid } });
  }
  const own = chooseFrom(backupsOfCurrentCopy(backups, rules), rules, currentCopyProblem);
  if (own.chosen !== null || own.tooOld !== null || own.isClockWrong === true || rules.ownOnly === true)
    return own;
  const found = backupsOfEarlierCopies(backups, rules);
  const earlier = chooseFrom(found, rules, earlierCopyProblem);
  // Where copies keep the vmid, backups of earlier copies were among these already.
  const others = own.rejected.filter(({ what }) => !found.some(({ volid }) => volid === what));
  const rejected = [...others, ...earlier.rejected];
  if (earlier.chosen !== null) return { ...earlier, rejected, isEarlier: true };
  return { ...earlier, rejected, ...(own.unclaimed === undefined ? {} : { unclaimed: own.unclaimed }) };
}

/** Why an intact backup may not be used for the current copy; `loss`: only because of the data loss. */
type BackupProblem = { readonly why: string; readonly loss: boolean; readonly isUnclaimed?: true } | null;

function chooseFrom(
  found: readonly BackupView[],
  rules: BackupRules,
  problemOf: (backup: BackupView, rules: BackupRules) => BackupProblem,
): BackupChoice {
  const rejected: { what: string; why: string }[] = [];
  let chosen: BackupView | null = null;
  let tooOld: BackupView | null = null;
  let unclaimed: BackupView | undefined;
  const candidates = found.toSorted(byPreference(rules.guest));
  for (const backup of candidates) {
    const problem: BackupProblem =
      integrityProblem(backup, rules) ??
      configProblem(backup, chosen ?? tooOld, rules) ??
      problemOf(backup, rules);
    if (problem !== null) {
      rejected.push({ what: backup.volid, why: problem.why });
      if (problem.loss) tooOld ??= backup;
      if (problem.isUnclaimed === true) unclaimed ??= backup;
    } else if (chosen !== null)
      rejected.push({
        what: backup.volid,
        why: `${relationTo(chosen, backup)} ${chosen.volid}`,
      });
    else if (
      rules.named === undefined &&
      backup.at > rules.now + CLOCK_SLACK_MS &&
      isClockInDoubt(backup, rules.now)
    ) {
      // Don't fall back to an older backup: that would lose data only because of a clock that NTP will soon correct.
      rejected.push({ what: backup.volid, why: clockSkewText(backup, rules.now) });
      return { chosen: null, rejected, tooOld: null, doubt: null, isClockWrong: true };
    } else chosen = backup;
  }
  const doubt = chosen === null ? null : suspiciousSize(chosen, candidates);
  return { chosen, rejected, tooOld, doubt, ...(unclaimed === undefined ? {} : { unclaimed }) };
}

/** Orders backups newest first. Synchronized storages have backups of the same time, which follow the inventory. */
export function byPreference(guest: ProtectedGuest): (a: BackupView, b: BackupView) => number {
  const positionOf = ({ storage }: BackupView): number => storagePosition(guest, storage) ?? 0;
  return (a, b) => b.at - a.at || positionOf(a) - positionOf(b);
}

/** Whether the backup's config was not requested, because a better backup was found first. */
export function isUninspected({ archived, problem, unfinished }: BackupView): boolean {
  return archived === null && problem === null && unfinished === null;
}

/** The first rejections and a count of the others, for messages. A frequent job leaves hundreds of backups. */
export function summarizeRejections(rejected: BackupChoice['rejected']): BackupChoice['rejected'] {
  if (rejected.length <= REJECTIONS_SHOWN + 1) return rejected;
  const what = `${rejected.length - REJECTIONS_SHOWN} more backups`;
  return [...rejected.slice(0, REJECTIONS_SHOWN), { what, why: `see ${textOf(proxwarden('backup list'))}` }];
}

/** Removes duplicates of a backup that several clusters list. It prefers the entry of the copy's own cluster. */
function distinctBackups(backups: readonly BackupView[], { guest, current }: BackupRules): BackupView[] {
  const found = new Map<string, BackupView>();
  for (const cluster of new Set([current.cluster, ...clustersOf(guest, undefined)]))
    for (const backup of backups.filter((b) => b.cluster === cluster)) {
      const key = `${storagePosition(guest, backup.storage)} ${archiveOf(backup.volid)}`;
      if (!found.has(key)) found.set(key, backup);
    }
  return [...found.values()];
}

/** Backups with the current copy's vmid. */
function backupsOfCurrentCopy(backups: readonly BackupView[], rules: BackupRules): BackupView[] {
  return distinctBackups(
    backups.filter(({ vmid }) => vmid === rules.current.vmid),
    rules,
  );
}

/** Backups of the guest's earlier copies, and the backup that an operator has named. */
function backupsOfEarlierCopies(backups: readonly BackupView[], rules: BackupRules): BackupView[] {
  const { guest, current, named } = rules;
  const earlier = backups.filter(
    (b) =>
      identifyBackup(b, rules).kind === 'retired' ||
      (b.vmid !== current.vmid && named !== undefined && isSameBackup(guest, b.volid, named.volid)),
  );
  return distinctBackups(earlier, rules);
}

/** Why the backup may not be used for any copy; null: it may. */
function integrityProblem(backup: BackupView, { guest, now, named }: BackupRules): BackupProblem {
  const never = (why: string): BackupProblem => ({ why, loss: false });
  if (named !== undefined && !isSameBackup(guest, backup.volid, named.volid))
    return never('another backup was requested');
  if (!backupStoragesIn(guest, backup.cluster).includes(backup.storage))
    return never(`not on ${backupStoragesText(guest, backup.cluster)}`);
  if (backup.unfinished !== null) return never(`incomplete (${backup.unfinished})`);
  if (isKeptArchive(backup.notes) && named === undefined) return never(KEPT_ARCHIVE_REASON);
  // An operator may deliberately name a damaged backup.
  if (backup.damaged !== null && named === undefined)
    return never(`damaged, so restores fail (${backup.damaged})`);
  const made = createdAtByHostClock(backup);
  if (made > now + CLOCK_SLACK_MS && !isClockInDoubt(backup, now))
    return never(
      `dated ${formatDuration(made - now)} in the future; check the clocks and time zones of the nodes`,
    );
  if (backup.verification === 'failed') return never('verification failed');
  if (guest.backup.requireVerified && backup.verification !== 'ok')
    return never('not verified, but backup.requireVerified is set');
  return null;
}

/** Why a backup without a config is rejected; null: its config was read. `better`: a newer backup that is intact. */
function configProblem(backup: BackupView, better: BackupView | null, rules: BackupRules): BackupProblem {
  if (backup.archived !== null) return null;
  const why =
    better !== null && isUninspected(backup)
      ? (ageProblem(backup, rules)?.why ?? `older than ${better.volid}`)
      : (backup.problem ?? 'its config has not been read');
  return { why, loss: false };
}

/** Why a backup may not be used as one of the current copy; null: it may. */
function currentCopyProblem(backup: BackupView, rules: BackupRules): BackupProblem {
  const whose = identifyBackup(backup, rules);
  if (whose.kind === 'current') return ageProblem(backup, rules);
  const isOlder = !postdatesCopy(backup, rules.current);
  const older = { why: `older than the current copy (generation ${rules.current.epoch})`, loss: false };
  if (whose.kind === 'retired')
    return isOlder
      ? older
      : { why: `belongs to ${rules.guest.name}, generation ${whose.epoch}`, loss: false };
  if (rules.named !== undefined && (whose.isUnclaimed ?? whose.isOfGuest) === true)
    return ageProblem(backup, rules);
  return isOlder
    ? older
    : { why: whose.why, loss: false, ...(whose.isUnclaimed === true ? { isUnclaimed: true } : {}) };
}

/**
 * Why a backup of an earlier copy may not be used. The backup that the current copy was restored from contains all of
 * that copy's initial data. Older backups lack data that later copies wrote, so only an operator may choose them.
 */
function earlierCopyProblem(backup: BackupView, rules: BackupRules): BackupProblem {
  const { current, named } = rules;
  const whose = identifyBackup(backup, rules);
  const isAccepted = named !== undefined && 'why' in whose && (whose.isUnclaimed ?? whose.isOfGuest) === true;
  if (whose.kind !== 'retired' && !isAccepted)
    return { why: 'why' in whose ? whose.why : `belongs to generation ${whose.epoch}`, loss: false };
  const isOrigin = current.source !== undefined && archiveOf(backup.volid) === archiveOf(current.source);
  return isOrigin || named !== undefined
    ? ageProblem(backup, rules)
    : {
        why: 'belongs to an earlier copy, and is older than the backup that the current copy was restored from',
        loss: true,
      };
}

function ageProblem(backup: BackupView, rules: BackupRules): BackupProblem {
  const { guest, named } = rules;
  const limit = Math.max(guest.backup.maxAgeMs, named?.acceptAgeMs ?? 0);
  if (dataLossMs(backup, rules) <= limit) return null;
  const why = `${backupAgeText(backup, rules)}, older than backup.maxAge (${formatDuration(limit)})`;
  return { why, loss: true };
}

/** The time (ms) after the backup during which the copy may have written. Restoring the backup loses those writes. */
export function dataLossMs(
  backup: Pick<BackupView, 'at' | 'clock'>,
  { now, wroteUntil = now }: Pick<BackupRules, 'now' | 'wroteUntil'>,
): number {
  return Math.max(wroteUntil - createdAtByHostClock(backup), 0);
}

/** The backup's age, `9 h old`, plus its age when the copy became unreachable, if that was long ago. */
export function backupAgeText(
  backup: Pick<BackupView, 'at' | 'clock'>,
  rules: Pick<BackupRules, 'now' | 'wroteUntil'>,
): string {
  const [age, then] = [Math.max(rules.now - createdAtByHostClock(backup), 0), dataLossMs(backup, rules)].map(
    formatDuration,
  );
  const long = rules.now - (rules.wroteUntil ?? rules.now) >= MENTION_SILENCE_AFTER_MS;
  return long ? `${age} old (${then} when its node stopped responding)` : `${age} old`;
}

/** The request with which an operator accepts this backup and its data loss. */
export function acceptedBackup(
  backup: BackupView,
  rules: Pick<BackupRules, 'now' | 'wroteUntil'>,
): NonNullable<BackupRules['named']> {
  // Adds a minute, since `doctor` prints the command before the node has failed.
  const hours = Math.ceil((dataLossMs(backup, rules) + 60_000) / HOUR_MS);
  return { volid: backup.volid, acceptAgeMs: hours * HOUR_MS };
}

/** Returns the command with which an operator accepts this backup and its data loss. */
export function acceptLossStep(
  { name }: ProtectedGuest,
  backup: BackupView,
  rules: Pick<BackupRules, 'now' | 'wroteUntil'>,
): Step {
  const { volid, acceptAgeMs } = acceptedBackup(backup, rules);
  return proxwarden('failover', name, { backup: volid, 'accept-data-loss': `${acceptAgeMs / HOUR_MS}h` });
}

function relationTo(chosen: BackupView, backup: BackupView): string {
  if (archiveOf(backup.volid) === archiveOf(chosen.volid)) return 'a duplicate of';
  return backup.at === chosen.at ? 'as old as' : 'older than';
}
