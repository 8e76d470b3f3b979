/**
 * Recognises a node that an operator has shut down or rebooted. Its guests stop with it, each in a separate task
 * (docs/dev/proxmox.md, “Power”). These are not manual stops, and only give the guests the `rebootGrace`. Pure.
 */

import { isTask } from '../../model/cluster/guest-kind.ts';
import { isUnread, type LastTask } from '../../model/cluster/last-task.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, GuestDetail, PowerTask } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { NodeStop, State } from '../../model/state/state.ts';

/**
 * The maximum time from the end of a `stopall` until its node is offline. If the node is seen later, only its guests
 * were stopped (the GUI's bulk action uses the same task). Measured: 12 s with one container.
 */
const GONE_WITHIN_MS = 180_000;
/** A check is recorded as passed at the end of its poll, which may take this long. */
const POLL_MS = 15_000;
/** A `stopall` this close to a fence belongs to the fence, which may shut the node down. */
const FENCE_MS = 120_000;

type ShutdownState = Pick<State, 'nodeStops' | 'lastSeenOnline' | 'fenced'>;

/** A node's newest `stopall` and what has happened to the node since, from the state and this view at `now`. */
function nodeStop(state: ShutdownState, view: ClusterView, node: string, now: number): NodeStop | null {
  const place = nodeKey({ cluster: view.cluster, node });
  const tasks = (view.powerTasks ?? []).filter((t) => t.node === node);
  const newest = tasks
    .filter((t) => t.type === 'stopall')
    .toSorted(byStart)
    .at(-1);
  const known = state.nodeStops[place] ?? null;
  const stop =
    newest === undefined || (known !== null && known.startedAt > newest.startedAt)
      ? known
      : known?.startedAt === newest.startedAt
        ? { ...known, endedAt: newest.endedAt ?? known.endedAt }
        : {
            startedAt: newest.startedAt,
            endedAt: newest.endedAt,
            seenAt: now,
            downAt: null,
            backAt: null,
          };
  if (stop === null) return null;
  const seen = view.nodes.find((n) => n.name === node);
  const isOnline = seen?.apiAnswers === true;
  // A node that hangs in its shutdown has stopped its API, but may stay in the cluster and respond to ping.
  const isGone = !isOnline && (seen?.online === false || seen?.apiAnswers === false);
  const backAt =
    stop.backAt ?? (hasBootedSince(stop, view, node) || (stop.downAt !== null && isOnline) ? now : null);
  const down = isGone && backAt === null && (state.lastSeenOnline[place] ?? -Infinity) <= goneBy(stop);
  return { ...stop, downAt: stop.downAt ?? (down ? now : null), backAt };
}

/** Tasks are read only while a guest fails, so the `startall` may never be seen. The uptime shows the boot too. */
function hasBootedSince({ startedAt, seenAt }: NodeStop, view: ClusterView, node: string): boolean {
  const { powerTasks = [], nodes, at } = view;
  if (powerTasks.some((t) => t.node === node && t.type === 'startall' && t.startedAt > startedAt))
    return true;
  const uptime = nodes.find(({ name }) => name === node)?.uptimeSeconds ?? Infinity;
  return apiResponds(view, node) && at - uptime * 1000 > Math.min(startedAt, seenAt);
}

/** Records in the state when the view's nodes were stopped. */
export function recordNodeStops(state: ShutdownState, view: ClusterView, now: number): void {
  for (const { name } of view.nodes) {
    const stop = nodeStop(state, view, name, now);
    if (stop !== null) state.nodeStops[nodeKey({ cluster: view.cluster, node: name })] = stop;
  }
}

/** When the node was last seen shutting down, by this host's clock; the node's clock may be ahead. */
function stoppedAt({ endedAt, seenAt }: NodeStop): number {
  return Math.min(endedAt ?? seenAt, seenAt);
}

/** When the task ended, at the latest by this host's clock; Infinity: its end was not seen. It may take minutes. */
function endOf({ startedAt, endedAt, seenAt }: NodeStop): number {
  return endedAt === null ? Infinity : Math.min(endedAt, seenAt + endedAt - startedAt);
}

/** Until then, a node that still responds may be shutting down. */
function goneBy(stop: NodeStop): number {
  return endOf(stop) + GONE_WITHIN_MS;
}

export interface NodeStopInput {
  readonly guest: Pick<ProtectedGuest, 'rebootGraceMs'>;
  readonly kept: ShutdownState;
  readonly view: ClusterView;
  readonly node: string;
  /** The details of the current copy, read from its node; undefined: not read. */
  readonly detail: GuestDetail | undefined;
  readonly lastHealthyAt: number | null;
  readonly now: number;
}

/**
 * Until when (epoch ms) a guest's failures don't count because an operator has shut down or rebooted its node; null: no
 * such grace applies. Later failures do count: the node has failed since it recovered, the guest has been healthy
 * since, or the guest was started and stopped again.
 */
export function rebootGraceUntil(input: NodeStopInput): number | null {
  const { guest, kept, view, node, detail, lastHealthyAt, now } = input;
  const stop = nodeStop(kept, view, node, now);
  if (stop === null) return null;
  const place = nodeKey({ cluster: view.cluster, node });
  if (isOfFence(kept, place, stop)) return null;
  const at = stoppedAt(stop);
  // However short the grace is, a bulk stop must not count as a failure before it can be told from a shutdown.
  const isUndecided = stop.endedAt !== null && stop.downAt === null && stop.backAt === null;
  const until = Math.max(at + guest.rebootGraceMs, isUndecided ? goneBy(stop) : 0);
  // A clock that was set back must not make the grace longer.
  if (now < at || now >= until) return null;
  // The guests stop one after another, so one may still pass its checks during the task.
  if ((lastHealthyAt ?? -Infinity) >= Math.min(endOf(stop) + POLL_MS, stop.backAt ?? Infinity)) return null;
  const applies = apiResponds(view, node)
    ? isStillRebooting(stop, detail, now)
    : stop.backAt === null && stop.downAt !== null;
  return applies ? until : null;
}

function isOfFence({ fenced }: Pick<State, 'fenced'>, place: string, { startedAt }: NodeStop): boolean {
  const at = fenced[place]?.at;
  return at !== undefined && Math.abs(at - startedAt) <= FENCE_MS;
}

/** Whether an operator shut down or rebooted a node (`cluster/node`) that has been unreachable since. */
export function wasShutDownManually(
  state: Pick<State, 'nodeStops' | 'fenced'>,
  place: string,
  silentSince: number,
): boolean {
  const stop = state.nodeStops[place];
  return (
    stop?.downAt != null &&
    Math.abs(stop.downAt - silentSince) <= GONE_WITHIN_MS &&
    (stop.backAt ?? Infinity) > silentSince &&
    !isOfFence(state, place, stop)
  );
}

/** Whether an operator has shut a node (`cluster/node`) down, and it has not booted since. */
export function isShutDown(state: Pick<State, 'nodeStops' | 'fenced'>, place: string): boolean {
  const stop = state.nodeStops[place];
  return stop?.downAt != null && stop.backAt === null && !isOfFence(state, place, stop);
}

/** Whether an online node is still shutting down, or has booted and is still starting its guests. */
function isStillRebooting(stop: NodeStop, detail: GuestDetail | undefined, now: number): boolean {
  const at = stoppedAt(stop);
  const hasReturned = stop.backAt !== null;
  // The API may stop in the middle of a poll.
  if (detail?.status == null) return hasReturned || now <= goneBy(stop);
  if (detail.status !== 'stopped') return hasReturned || stop.endedAt === null;
  const { lastTask } = detail;
  if (isUnread(lastTask)) return hasReturned || now <= goneBy(stop);
  const startedSince = lastTask !== null && !isStopTask(lastTask) && lastTask.endedAt > at;
  if (startedSince) return false;
  return hasReturned || (lastTask !== null && isDuringStop(lastTask, stop) && now <= goneBy(stop));
}

/**
 * Whether a guest was stopped by a shutdown of its node: the latest one, or an earlier one that was followed by a
 * `startall` before the next `stopall`. A manual stop is remembered for good, so it is not assumed while the node may
 * still go down.
 */
export function stoppedWithNode(
  task: LastTask,
  { kept, view, node, now }: Pick<NodeStopInput, 'kept' | 'view' | 'node' | 'now'>,
): boolean {
  const last = nodeStop(kept, view, node, now);
  if (last !== null && isDuringStop(task, last))
    return last.downAt !== null || last.backAt !== null || now <= goneBy(last);
  const tasks = (view.powerTasks ?? []).filter((t) => t.node === node).toSorted(byStart);
  const index = tasks.findIndex((t) => t.type === 'stopall' && isDuringStop(task, t));
  const next = tasks.slice(index + 1).find((t) => t.type === 'stopall' || t.type === 'startall');
  return index !== -1 && next?.type === 'startall';
}

/** Whether a guest's task began during a `stopall` of its node. */
export function isInBulkStop({ powerTasks = [] }: ClusterView, node: string, startedAt: number): boolean {
  return powerTasks.some(
    (t) => t.node === node && t.type === 'stopall' && isDuringStop({ endedAt: startedAt }, t),
  );
}

function isDuringStop(
  task: Pick<LastTask, 'startedAt' | 'endedAt'>,
  stop: Pick<PowerTask, 'startedAt' | 'endedAt'>,
): boolean {
  const began = task.startedAt ?? task.endedAt;
  return began >= stop.startedAt && began <= (stop.endedAt ?? Number.POSITIVE_INFINITY);
}

/** Whether such a task leaves the guest stopped. */
export function isStopTask({ type }: { readonly type: string }): boolean {
  return isTask({ type }, 'stop', 'shutdown', 'suspend');
}

function byStart(a: PowerTask, b: PowerTask): number {
  return a.startedAt - b.startedAt;
}

/** The cluster lists 25 tasks per node (recording 09). With this many guest tasks the `stopall` may be missing. */
const TASK_LIST_OVERFLOW = 20;

/**
 * A guest's newest start or stop in the cluster's task list, which survives a node failure; null: none, or uncertain.
 */
export function lastListedTask(view: ClusterView, node: string, vmid: number): LastTask | null {
  const tasks = (view.powerTasks ?? []).filter((t) => t.node === node);
  if (
    tasks.filter((t) => t.vmid !== null).length >= TASK_LIST_OVERFLOW &&
    !tasks.some((t) => t.type === 'stopall')
  )
    return null;
  const ended = tasks.flatMap((t) =>
    t.vmid === vmid && t.endedAt !== null ? [{ ...t, endedAt: t.endedAt }] : [],
  );
  const newest = ended.toSorted(byStart).at(-1);
  if (newest === undefined) return null;
  const { type, user, startedAt, endedAt, ok, ours, forBackup } = newest;
  return { type, user, startedAt, endedAt, ok, ...(ours && { ours }), ...(forBackup && { forBackup }) };
}
