/**
 * Determines whether the current copy has an old copy's data, and whether the old copy was used afterwards. The evidence
 * is the lineage, the task log of the old copy's node, and what the state has recorded of both. Pure.
 */

import { isTask, isEffectiveRestore } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, lineAt } from '../../model/cluster/guest-lookup.ts';
import { knownTask } from '../../model/cluster/last-task.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Handover, LastRun } from '../../model/copies/handover.ts';
import { lineageMatchesGuest, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { formatStamp } from '../../util/units.ts';
import { isSameVmid } from '../copies/clusters-and-vmids.ts';
import { tookOverFrom } from '../copies/find-copies.ts';
import { copyName } from '../copies/names.ts';
import { hasNeverRun } from '../copies/never-ran.ts';

interface Task {
  readonly type: string;
  /** The vmid, for a guest's task. */
  readonly id: string;
  readonly startedAt: number;
  readonly endedAt: number | null;
  readonly isRefused?: true;
}

export interface HistoryInput {
  readonly container: string;
  readonly old: Copy;
  readonly current: Copy;
  readonly observation: Observation;
  /** The whole task log of the old copy's node. */
  readonly tasks: readonly Task[];
  readonly recorded: Handover | undefined;
}

/** `unrelated`: the current copy is not known to descend from the old one. `forgotten`: the task log has a gap. */
export type CopyHistory =
  | Handover
  | { readonly kind: 'unrelated' | 'forgotten'; readonly lastRun: LastRun | null };

/** A rotation of the task log keeps at least 50 kB (Proxmox's source), so a shorter log is complete. */
const MIN_ROTATED_TASKS = 100;

export function copyHistory(input: HistoryInput): CopyHistory {
  const { old, current, tasks, recorded } = input;
  const own = tasks.filter(({ id }) => id === String(old.vmid)).toSorted((a, b) => b.startedAt - a.startedAt);
  const line = successorOf(input, old);
  const earlier = recorded !== undefined && leadsToCurrent(input, recorded.heir) ? recorded : undefined;
  const found =
    handoverInLog(input, own, line) ?? (earlier && reachesBack(tasks, earlier.seenUntil) ? earlier : null);
  const logged = lastRunIn(own) ?? recorded?.lastRun ?? null;
  if (found === null) {
    const isRelated = line !== null || earlier !== undefined || old.phase === 'restored';
    return { kind: isRelated ? 'forgotten' : 'unrelated', lastRun: logged };
  }
  const { kind, at } = found;
  const usedBy = found.usedBy ?? useSince(input, own, found);
  // A node failure leaves no task that stops the copy.
  const hasFailed = kind === 'partial' && usedBy === undefined && logged?.event !== 'stop';
  const { cluster, node, vmid, epoch } = current;
  return {
    kind,
    at,
    ...(usedBy === undefined ? {} : { usedBy }),
    seenUntil: Math.max(0, ...tasks.map(({ startedAt }) => startedAt)),
    heir: { cluster, node, vmid, epoch },
    lastRun: hasFailed ? { event: 'failover', at } : logged,
  };
}

/** What has used the old copy since its handover, which may have been recorded before a start that left no task. */
function useSince(
  { observation, old }: HistoryInput,
  own: readonly Task[],
  { kind, at }: Pick<Handover, 'kind' | 'at'>,
): string | undefined {
  const hasRun = kind === 'unstarted' && lineAt(observation.clusters[old.cluster], old)?.ran !== undefined;
  return (
    own.findLast((task) => task.startedAt > at && mayChangeData(task))?.type ??
    (hasRun ? 'not logged' : undefined)
  );
}

/** A request to the HA manager changes nothing itself: a start that follows has a separate task. */
export function mayChangeData(task: Pick<Task, 'type' | 'isRefused'>): boolean {
  if (task.isRefused === true) return false;
  return !['hastart', 'hastop', 'vncproxy'].includes(task.type) && !isTask(task, 'dump', 'destroy');
}

/** Null: there was no handover, or the log begins later. `own`: the old copy's tasks, newest first. */
function handoverInLog(
  { old, tasks, observation }: HistoryInput,
  own: readonly Task[],
  next: Lineage | null,
): Pick<Handover, 'kind' | 'at' | 'usedBy'> | null {
  const unusedUntil = hasNeverRun({ observation }, old)
    ? knownTask(detailOfCopy(observation, old))?.startedAt
    : undefined;
  if (unusedUntil !== undefined) return { kind: 'unstarted', at: unusedUntil };
  if (old.phase === 'restored') {
    const restore = own.find(isEffectiveRestore);
    return restore === undefined ? null : { kind: 'unstarted', at: restore.startedAt };
  }
  if (next === null) return null;
  if (next.whole !== 'yes') return reachesBack(tasks, next.at) ? { kind: 'partial', at: next.at } : null;
  const dump = own.find((task) => isTask(task, 'dump') && task.startedAt <= next.at);
  return dump === undefined ? null : { kind: 'whole', at: dump.startedAt };
}

/** Whether the log has every task since that time. A node drops the tasks that ended first. */
function reachesBack(tasks: readonly Task[], since: number): boolean {
  return (
    (tasks.length > 0 && tasks.length < MIN_ROTATED_TASKS) ||
    tasks.some(({ endedAt }) => endedAt !== null && endedAt <= since)
  );
}

function lastRunIn(own: readonly Task[]): LastRun | null {
  const last = own.find((task) => isTask(task, 'start', 'reboot', 'resume', 'stop', 'shutdown', 'suspend'));
  if (last === undefined) return null;
  const at = last.endedAt ?? last.startedAt;
  return { event: isTask(last, 'start', 'reboot', 'resume') ? 'start' : 'stop', at };
}

/** Whether this is the current copy, or each copy since was restored from a backup of the one before. */
function leadsToCurrent(input: HistoryInput, from: Handover['heir']): boolean {
  const { current } = input;
  if (from.epoch === current.epoch) return isSameVmid(from, current);
  return successorOf(input, from) !== null;
}

/** The line of the copy that was restored to replace this one, and leads to the current copy; null: there is none. */
function successorOf(input: HistoryInput, old: Handover['heir']): Lineage | null {
  const lines = takeoversOf(input, old);
  // Each attempt of a failover has its own epoch. Two claims to one epoch leave the descent in doubt.
  if (new Set(lines.map(({ epoch }) => epoch)).size < lines.length) return null;
  return lines.find((line) => isRestored(line) && leadsToCurrent(input, line)) ?? null;
}

/** The lines of the copies that have replaced this one, newest first. A failover that tries several nodes leaves several. */
function takeoversOf(
  { container, observation: { clusters, backups } }: Pick<HistoryInput, 'container' | 'observation'>,
  old: Handover['heir'],
): Lineage[] {
  const isNext = (line: Lineage): boolean => line.container === container && tookOverFrom(line, old);
  const lines = Object.values(clusters).flatMap(({ cluster, lineages }) =>
    lineages.flatMap(({ node, vmid, line }) =>
      lineageMatchesGuest(line, { cluster, node, vmid }) && isNext(line) ? [line] : [],
    ),
  );
  if (lines.length > 0) return lines.toSorted((a, b) => b.epoch - a.epoch);
  // A copy that was deleted for a failback is known only from its backups.
  return backups
    .flatMap(({ archived }) => archived?.lineage ?? [])
    .filter(isNext)
    .slice(0, 1);
}

/** An adopted or reinstated guest supersedes a copy without getting any of its data. */
function isRestored({ phase, was, adopted }: Lineage): boolean {
  return phase === 'live' && was === undefined && adopted === undefined;
}

/** Whether a failover has replaced the copy with a backup from before its last run. */
export function hasLostChanges(input: Pick<HistoryInput, 'container' | 'observation'>, old: Copy): boolean {
  const [next] = takeoversOf(input, old);
  return next !== undefined && isRestored(next) && next.whole !== 'yes';
}

const RUN_TEXTS: Readonly<Record<LastRun['event'], string>> = {
  start: 'was last started at',
  stop: 'last ran at',
  failover: 'has not been started since its failover at',
};

/** What lets an operator recognize a copy before it is destroyed. `hostname`: its name in Proxmox VE. */
export function describeOldCopy(old: Copy, hostname: string, { lastRun }: CopyHistory): string {
  const ran =
    lastRun === null
      ? 'the task log does not show when it last ran'
      : `${RUN_TEXTS[lastRun.event]} ${formatStamp(lastRun.at).slice(0, -3)}`;
  return `${copyName(old)} ${hostname === '' ? 'is an old copy without a name' : `is an old copy named ${hostname}`}, and ${ran}`;
}
