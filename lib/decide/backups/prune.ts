/** Which backups `backup prune` removes, and why it spares the others. Pure. */

import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { Lineage } from '../../model/copies/lineage.ts';
import type { RetentionPolicy } from '../../model/inventory/inventory.ts';
import { groupBy } from '../../util/lists.ts';
import { DAY_MS, HOUR_MS } from '../../util/units.ts';
import { parseCopyKey } from '../copies/names.ts';
import { chooseBackup, CLOCK_SLACK_MS, isUninspected } from './choose.ts';
import { createdAtByHostClock } from './clocks.ts';
import { identifyBackup, type BackupOwnerRules } from './identity.ts';
import { parseBackupNotes } from './notes.ts';

export interface PruneRules extends BackupOwnerRules {
  readonly keep: RetentionPolicy;
  /** Also removes backups that other jobs made. */
  readonly all: boolean;
  /** Volids used by operations in progress, under any cluster's name for them. */
  readonly inUse: ReadonlySet<string>;
  readonly now: number;
  /** The lineage line of the current copy; null or undefined: it is the original, or its line can't be read. */
  readonly line?: Lineage | null | undefined;
}

export interface PruneEntry {
  readonly backup: BackupView;
  readonly remove: boolean;
  readonly why: string;
  /** The backup stays because of its protection. */
  readonly isProtected?: boolean;
}

/**
 * Decides what happens to each of the guest's backups, newest first. A backup is removed only if it is proven to be of
 * the current copy, was created by us (or `all` is set), and is not protected, in use, or retained by the policy. The
 * backup that a failover would use always stays. Backups of a retired copy count as older backups of the same data if
 * the current copy descends from that copy. Otherwise they stay, since their data may exist nowhere else.
 */
export function prunePlan(backups: readonly BackupView[], rules: PruneRules): PruneEntry[] {
  const newestFirst = backups.toSorted((a, b) => b.at - a.at);
  const successors = successorsByEpoch(newestFirst, rules);
  const spared = new Map(newestFirst.map((backup) => [backup, exemptionReason(backup, rules, successors)]));
  const retainedBy = new Map<BackupView, string | null>();
  const sound = new Set<BackupView>();
  // Each storage keeps its own history: backups on one must not displace those that would survive its failure.
  for (const onStorage of groupBy(newestFirst, ({ storage }) => storage).values()) {
    const candidates = onStorage.filter((backup) => spared.get(backup) === null);
    const reasons = retainingRules(
      candidates.map(({ at }) => at),
      rules.keep,
    );
    for (const [index, backup] of candidates.entries()) retainedBy.set(backup, reasons[index] ?? null);
    const { chosen, tooOld } = chooseBackup(onStorage, { ...rules, ownOnly: true });
    const newest = chosen ?? tooOld;
    if (newest !== null) sound.add(newest);
  }
  return newestFirst.map((backup) => {
    const reason = spared.get(backup) ?? retainedBy.get(backup) ?? null;
    if (reason !== null)
      return { backup, remove: false, why: reason, isProtected: backup.protected && !isInUse(backup, rules) };
    if (sound.size === 0)
      return { backup, remove: false, why: 'the guest has no usable backup, so nothing is removed' };
    if (sound.has(backup))
      return { backup, remove: false, why: 'the newest usable backup, needed for a failover' };
    return { backup, remove: true, why: 'outside the retention policy' };
  });
}

/**
 * By epoch of a retired copy: the lineage line of the copy that took over from it, if the current one descends from
 * that. Lines of deleted copies are in their backups.
 */
function successorsByEpoch(backups: readonly BackupView[], rules: PruneRules): ReadonlyMap<number, Lineage> {
  const lines = backups.flatMap((backup) => {
    const line = backup.archived?.lineage ?? null;
    return line !== null && identifyBackup(backup, rules).kind === 'retired' ? [line] : [];
  });
  const found = new Map<number, Lineage>();
  let line: Lineage | null = rules.line ?? null;
  while (line?.phase === 'live') {
    const before = parseCopyKey(line.supersedes);
    if (before === null || before.epoch >= line.epoch) break;
    found.set(before.epoch, line);
    line =
      lines.find((candidate) => candidate.epoch === before.epoch && candidate.vmid === before.vmid) ?? null;
  }
  return found;
}

/**
 * Whether the successor contains all data of the backup: it received everything from the old copy, or was restored from
 * this backup or a later one.
 */
function isCoveredBySuccessor({ at, volid }: BackupView, heir: Lineage | undefined): boolean {
  if (heir === undefined) return false;
  const [own, source] = [archiveOf(volid), archiveOf(heir.source)];
  // Names of archives of the same vmid differ only in their time.
  const stemOf = (name: string): string => name.replace(/\d{4}[-_]\d\d[-_]\d\d.*$/, '');
  return (heir.whole === 'yes' && at <= heir.at) || (stemOf(own) === stemOf(source) && own <= source);
}

const NOT_OURS = 'not created by ProxWarden; pruned only with --all';

/** Why a backup is no candidate, so that it is neither removed nor counted; null: it is one. */
function exemptionReason(
  backup: BackupView,
  rules: PruneRules,
  successors: ReadonlyMap<number, Lineage>,
): string | null {
  if (isInUse(backup, rules)) return 'in use by an operation';
  if (backup.protected) return 'protected';
  if (backup.unfinished !== null) return `incomplete (${backup.unfinished})`;
  if (createdAtByHostClock(backup) > rules.now + CLOCK_SLACK_MS)
    return 'dated in the future; check the clocks';
  const notes = parseBackupNotes(backup.notes);
  // The configs of a job's older backups are not read.
  if (isUninspected(backup) && !rules.all && notes?.container !== rules.guest.name) return NOT_OURS;
  const whose = identifyBackup(backup, rules);
  if (whose.kind === 'retired' && !isCoveredBySuccessor(backup, successors.get(whose.epoch)))
    return `belongs to a retired copy (generation ${whose.epoch}), and may contain data that exists nowhere else`;
  if (whose.kind !== 'current' && whose.kind !== 'retired') return whose.why;
  if (backup.verification === 'failed')
    return 'verification failed, so it does not count toward retention; remove it manually';
  const ours = notes !== null && notes.container === rules.guest.name && notes.epoch === whose.epoch;
  return ours || rules.all ? null : NOT_OURS;
}

/** The periods of PVE's `prune-backups`, in the order in which it applies them. Times are UTC, as in all our output. */
const PERIODS: readonly (readonly [keyof RetentionPolicy, (at: number) => number | string])[] = [
  ['last', (at) => at],
  ['hourly', (at) => Math.floor(at / HOUR_MS)],
  ['daily', (at) => Math.floor(at / DAY_MS)],
  // The Unix epoch was a Thursday, so adding three days makes weeks start on Monday, as ISO weeks do.
  ['weekly', (at) => Math.floor((at + 3 * DAY_MS) / (7 * DAY_MS))],
  ['monthly', (at) => new Date(at).toISOString().slice(0, 7)],
  ['yearly', (at) => new Date(at).getUTCFullYear()],
];

/**
 * The rule that retains each of `times` (epoch ms, newest first); null: none. As in PVE, each rule in turn keeps the
 * newest backup of each of its newest periods until it reaches its count. Periods without backups, or with a backup
 * that is already kept, don't count.
 */
export function retainingRules(times: readonly number[], keep: RetentionPolicy): (string | null)[] {
  const retainedBy: (string | null)[] = times.map(() => null);
  for (const [rule, periodOf] of PERIODS) {
    const covered = new Set(times.filter((_, index) => retainedBy[index] !== null).map(periodOf));
    let left = keep[rule];
    for (const [index, at] of times.entries()) {
      if (left === 0) break;
      if (covered.has(periodOf(at))) continue;
      covered.add(periodOf(at));
      retainedBy[index] = `kept: ${rule}`;
      left -= 1;
    }
  }
  return retainedBy;
}

function isInUse(backup: BackupView, { inUse }: PruneRules): boolean {
  return [...inUse].some((volid) => archiveOf(volid) === archiveOf(backup.volid));
}
