/** Decides which notices are sent now, so that an operator gets one message per event, not one per guest and step. Pure. */

import { poweredOffTime } from '../../../decide/nodes/switched-off.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import { kindOf, type ConditionKind } from '../../../model/conditions.ts';
import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import { isLater } from '../../../model/state/clock-skew.ts';
import type { GuestState, State } from '../../../model/state/state.ts';
import { storedDecision } from '../../../model/state/told.ts';
import { HOUR_MS, MINUTE_MS } from '../../../util/units.ts';
import { needKeyOf, nodeIn, type Notice } from '../facts/notices.ts';
import { hasLostNode, isMoving, type Progress } from '../facts/progress.ts';
import { isDetail, isProgram, roleOf } from '../incidents/incident.ts';

/** How long a notice may wait for the rest of its event. */
const MAX_WAIT_MS = {
  outage: 30_000,
  /** Also the time between the reports of a long recovery. */
  move: 300_000,
  backups: 900_000,
  recovery: 300_000,
  return: 300_000,
} as const;
type Event = keyof typeof MAX_WAIT_MS;
type ByCondition = Partial<Record<ConditionKind, Event>>;
const OF_ALERTS: ByCondition = { container: 'outage', off: 'move', reset: 'move', disarmed: 'return' };
const OF_ALL_CLEARS: ByCondition = { sight: 'recovery', 'no-spare-vote': 'return' };
/**
 * These wait until all moves have ended. An operator who has ordered the moves needs one message, and the advice to power
 * a fenced node on would cancel its failovers.
 */
const AFTER_MOVES = {
  kinds: new Set<string | undefined>(['failed-back', 'moved', 'off']),
  maxWaitMs: 6 * HOUR_MS,
} as const;
const STAGES_MS = 30_000;
const LATE_MS = 5 * MINUTE_MS;

/** Whether a failover was called off. The usual reason is that its node has returned, so the guest is about to be up. */
export function isCancellation({ about }: Notice): boolean {
  return about?.hasResponded === true || (about?.kind === 'cancelled' && about.name === 'failover');
}

/** The event whose other notices this one waits for. A reminder waits for nothing. */
export function eventOf(notice: Notice): Event | undefined {
  const { topic, urgency, container, about, seenAt } = notice;
  const { kind, state, since } = about ?? {};
  // The nodes that rejoin their cluster pass on their alerts at the same time.
  if (state === 'past' && seenAt !== undefined) return 'return';
  if (since !== undefined) return undefined;
  if (kind === 'node-back' || kind === 'old-copy-kept' || kind === 'restarted' || isCancellation(notice))
    return 'return';
  if (kind === 'old-copies' || kind === 'old-archives') return 'backups';
  if (kind === 'cancelled' && topic === 'failover') return 'move';
  if (topic === 'failover' && about?.to !== undefined)
    return seenAt !== undefined && urgency !== 'info' ? 'backups' : 'move';
  if (kind === 'up' || kind === 'fixed' || kind === 'up-again' || kind === 'unverified')
    return container === null ? 'return' : 'recovery';
  if (topic === 'down' && state === 'past') return 'recovery';
  if (topic === 'down') return kind === 'still-down' ? undefined : 'outage';
  const condition = kindOf(needKeyOf(notice) ?? '');
  // A detail of an outage waits for its all-clear, or else the result of a start would be sent before that.
  if (condition === undefined && container !== null && isDetail(notice) && roleOf(notice) === 'aside')
    return 'recovery';
  return condition && (urgency === 'info' ? OF_ALL_CLEARS : OF_ALERTS)[condition];
}

/** How late a message is about `own`, which are some of `all` its notices; 0: it has only waited for the rest of its event. */
export function delayOf(own: readonly Notice[], all: readonly Notice[], now: number): number {
  const newest = Math.max(...all.map(({ at }) => at));
  const delays = own.map((notice) => {
    const { at, seenAt = at, about } = notice;
    // A node that has rejoined its cluster queues its old alerts again.
    const from = about?.state === 'past' ? seenAt : AFTER_MOVES.kinds.has(about?.kind) ? newest : at;
    return now - from > LATE_MS + MAX_WAIT_MS[eventOf(notice) ?? 'outage'] ? now - from : 0;
  });
  return Math.max(...delays);
}

/** Whether more notices of the same event are expected soon. */
export function isEventOpen(notice: Notice, progress: Progress): boolean {
  const [{ at, container, about }, { state, now }, event] = [notice, progress, eventOf(notice)];
  const ageMs = Math.abs(now - at);
  // That alert waits only for the moves, and is sent with their result.
  if (about?.kind === 'off' && event !== undefined) {
    if (!Object.hasOwn(state.needs, `off ${about.name}`)) return false;
  } else if (awaitsOthers(notice, progress)) return true;
  if (
    event === undefined ||
    ageMs >= (AFTER_MOVES.kinds.has(about?.kind) ? AFTER_MOVES.maxWaitMs : MAX_WAIT_MS[event])
  )
    return false;
  const place = state.containers[container ?? '']?.current;
  // The notice of a return is about a guest that has left that node, where others may be starting.
  const nodes = [place?.node, event === 'return' ? nodeIn(about) : undefined];
  const onNode = Object.entries(state.containers).filter(
    ([, { current }]) =>
      place == null || (current?.cluster === place.cluster && nodes.includes(current.node)),
  );
  switch (event) {
    case 'outage':
      return onNode.some(([, record]) => hasLostNode(record) && !record.down);
    case 'move':
      return isMoving(progress) || isFenceUnreported(state);
    case 'backups':
      // Each run looks at the old copies of one guest.
      return about?.kind === 'old-copies' || progress.running.some(({ kind }) => kind === 'failover');
    case 'recovery':
      return onNode.some(([name, record]) => isRecovering(state, name, record));
    case 'return':
      return (
        ageMs < returnStagesMs(state, container) ||
        // Another host may be handling the next old copy on that node.
        progress.running.some(({ kind }) => kind === 'reconcile') ||
        onNode.some(
          ([name, record]) => hasNodeAgain(state, record, at, now) && isRecovering(state, name, record),
        )
      );
  }
}

/**
 * Whether a warning or an all-clear waits for others. The polls of several nodes and the daily check find the effects of
 * one cause seconds apart. Without frequent polls, the next run would be too late.
 */
function awaitsOthers(
  { topic, urgency, at, about }: Notice,
  { state: { everyMs, lastRunAt }, now }: Progress,
): boolean {
  const isPolled = everyMs !== undefined && lastRunAt !== null && Math.abs(now - lastRunAt) < 2 * MINUTE_MS;
  const isCondition = topic === 'needs-person' && about?.kind !== 'request';
  return isPolled && isCondition && urgency !== 'urgent' && Math.abs(now - at) < STAGES_MS;
}

/** A node joins its cluster before its API responds, so frequent polls, or those of several hosts, see that in stages. */
function returnStagesMs({ everyMs, runners, containers }: State, guest: string | null): number {
  // Only a full run, once a minute, finds the old copies on that node.
  const awaitsRun =
    guest === null && Object.values(containers).some(({ lastFailoverAt }) => lastFailoverAt !== null);
  if (everyMs !== undefined) return awaitsRun ? MINUTE_MS + everyMs : STAGES_MS;
  return (guest !== null || awaitsRun) && Object.keys(runners).length > 1 ? STAGES_MS : 0;
}

/** A blocked guest is awaited only if its failure has changed, as it does when its node boots. */
function isRecovering(state: State, name: string, { down, verdict, streak }: GuestState): boolean {
  return (
    down &&
    (verdict?.kind === 'healthy' ||
      storedDecision(state.told, name)?.kind !== 'blocked' ||
      streak?.begunAt !== undefined)
  );
}

/** Whether the guest's node has been seen online around `at` or since. */
function hasNodeAgain({ lastSeenOnline }: State, { current }: GuestState, at: number, now: number): boolean {
  return current !== null && isLater(lastSeenOnline[nodeKey(current)], at - STAGES_MS, now);
}

/** The next run alerts that the node stays powered off. */
function isFenceUnreported(state: State): boolean {
  return (
    state.lastRunAt !== null &&
    Object.entries(state.lastSeenOnline).some(
      ([place, seenAt]) =>
        poweredOffTime(state, place, seenAt) !== null && !Object.hasOwn(state.needs, `off ${place}`),
    )
  );
}

/** The due entries that a target gets now. A program receives every event at once. */
export function bundle<T extends { readonly notice: Notice }>(
  target: NotifyTarget,
  due: readonly T[],
  isOpen: (notice: Notice) => boolean,
): readonly T[] {
  if (isProgram(target)) return due;
  if (due.every(({ notice }) => isOpen(notice))) return [];
  // Whatever waits is sent along, so that no notice overtakes an older one, unless its advice would come too early.
  return due.filter(({ notice }) => notice.about?.kind !== 'off' || !isOpen(notice));
}
