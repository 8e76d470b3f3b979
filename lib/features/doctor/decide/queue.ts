/** Estimates when the containers of a dead node are back: one after the other, as the limits allow. Pure. */
import type { Limits } from '../../../model/inventory/inventory.ts';
import type { RecoveryEstimate } from '../../../decide/times/estimates.ts';

const HOUR_MS = 3_600_000;

/** A container in the queue. Times are milliseconds since the node's death, or since a person has given the word. */
export interface QueuedFailover {
  readonly container: string;
  /** A person's request is not counted for the limits: it begins as soon as there is room for its restore. */
  readonly manual: boolean;
  /**
   * The container is moved on the cluster's word alone (P1). Containers of a node that is proven off count as one, whatever the
   * limits are.
   */
  readonly alone: boolean;
  readonly noticedMs: number;
  /** The time between runs. */
  readonly everyMs: number;
  /** The target of the copy, and the storage of its backup. */
  readonly target: string;
  readonly storage: string;
  readonly way: RecoveryEstimate;
}

interface RunningFailover extends Pick<QueuedFailover, 'target' | 'storage' | 'alone'> {
  readonly at: number;
  readonly until: number;
}

/** By container, when it answers; without those that the limits never allow. `turns`: in the order of the decisions. */
export function estimateRecoveryTimes(
  turns: readonly QueuedFailover[],
  limits: Limits,
): ReadonlyMap<string, number> {
  const begun: RunningFailover[] = [];
  const found = new Map<string, number>();
  const never = Math.min(limits.failoversPerRun, limits.failoversPerHour) === 0;
  for (const turn of turns) {
    const { container, manual, alone, noticedMs, target, storage, way } = turn;
    if (never && !manual) continue;
    // No container overtakes another, so nobody is told too short a time.
    let at = Math.max(noticedMs, begun.at(-1)?.at ?? 0);
    for (
      let next = nextSlotAt(turn, at, begun, limits);
      next > at;
      next = nextSlotAt(turn, at, begun, limits)
    )
      at = next;
    begun.push({ at, until: at + way.restoreMs, target, storage, alone });
    found.set(container, at + way.restoreMs + way.answerMs);
  }
  return found;
}

/** `at` if nothing keeps the failover from beginning then; else a later time at which that has changed. */
function nextSlotAt(
  turn: QueuedFailover,
  at: number,
  begun: readonly RunningFailover[],
  limits: Limits,
): number {
  const { manual, alone, everyMs, target, storage, way } = turn;
  const counted = manual || !alone ? at : nextAllowedByLimitsAt(at, everyMs, begun, limits);
  // The start of a standby takes nobody's place.
  if (way.restoreMs === 0) return Math.max(at, counted);
  const { restoresPerNode, restoresPerStorage } = limits;
  const restoring = begun.filter((failover) => at < failover.until);
  const onNode = restoring.filter((failover) => failover.target === target);
  const fromStorage = restoring.filter((failover) => failover.storage === storage);
  const firstOf = (those: readonly RunningFailover[]): number => Math.min(...those.map(({ until }) => until));
  return Math.max(
    counted,
    onNode.length >= restoresPerNode ? firstOf(onNode) : at,
    fromStorage.length >= restoresPerStorage ? firstOf(fromStorage) : at,
  );
}

/** The same for the limits on failovers in a run and in an hour. */
function nextAllowedByLimitsAt(
  at: number,
  everyMs: number,
  begun: readonly RunningFailover[],
  { failoversPerRun, failoversPerHour }: Limits,
): number {
  const run = Math.floor(at / everyMs);
  const inHour = begun.filter((failover) => failover.alone && at - failover.at < HOUR_MS);
  const inRun = inHour.filter((failover) => Math.floor(failover.at / everyMs) === run);
  if (inHour.length >= failoversPerHour) return (inHour.at(-failoversPerHour)?.at ?? at) + HOUR_MS;
  return inRun.length >= failoversPerRun ? (run + 1) * everyMs : at;
}
