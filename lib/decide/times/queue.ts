/** Estimates when the guests of a failed node recover, queued as the limits require. Pure. */

import type { Startup } from '../../model/cluster/guest-config.ts';
import type { Limits } from '../../model/inventory/inventory.ts';
import { HOUR_MS } from '../../util/units.ts';
import { BOOT_ORDER_WAIT_MAX_MS, startsBefore } from '../placement/boot-order.ts';
import type { RecoveryEstimate } from './estimates.ts';

/** A guest in the queue. Times are milliseconds since the node failed, or since the operator's confirmation. */
export interface QueuedFailover {
  readonly container: string;
  readonly priority?: number;
  readonly startup?: Startup | undefined;
  /** A manual request does not count toward the limits. It starts as soon as a restore slot is free. */
  readonly manual: boolean;
  /**
   * The guest fails over only because the cluster reports its node offline. The guests of a node that is proven
   * off count as one failover, whatever the limits are.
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

/** The time at which each guest responds, omitting guests that the limits never allow. `turns`: in decision order. */
export function estimateRecoveryTimes(
  failovers: readonly QueuedFailover[],
  limits: Limits,
): ReadonlyMap<string, number> {
  const begun: RunningFailover[] = [];
  const found = new Map<string, number>();
  const started: {
    readonly priority: number;
    readonly startup: Startup;
    readonly ready: number;
    readonly until: number;
  }[] = [];
  const never = Math.min(limits.failoversPerRun, limits.failoversPerHour) === 0;
  for (const failover of failovers) {
    const { container, manual, alone, noticedMs, target, storage, way } = failover;
    if (never && !manual) continue;
    // No guest overtakes another, so no estimate is too short.
    let at = Math.max(noticedMs, begun.at(-1)?.at ?? 0);
    for (
      let next = nextSlotAt(failover, at, begun, limits);
      next > at;
      next = nextSlotAt(failover, at, begun, limits)
    )
      at = next;
    begun.push({ at, until: at + way.restoreMs, target, storage, alone });
    const { priority = 0, startup } = failover;
    const ready = at + way.restoreMs;
    const earlier =
      way.restoreMs === 0 ? [] : started.filter((other) => startsBefore(other, { priority, startup }));
    const start = Math.min(
      Math.max(ready, ...earlier.map(({ until }) => until)),
      Math.max(ready, ...earlier.map((other) => other.ready)) + BOOT_ORDER_WAIT_MAX_MS,
    );
    if (startup !== undefined) started.push({ priority, startup, ready, until: start + way.answerMs });
    found.set(container, start + way.answerMs);
  }
  return found;
}

/** Returns `at` if the failover can start then, otherwise a later time at which the current obstacle is gone. */
function nextSlotAt(
  queued: QueuedFailover,
  at: number,
  begun: readonly RunningFailover[],
  limits: Limits,
): number {
  const { manual, alone, everyMs, target, storage, way } = queued;
  const counted = manual || !alone ? at : nextAllowedByLimitsAt(at, everyMs, begun, limits);
  // Starting a standby needs no restore slot.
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

/** Like `nextSlotAt`, for the limits on failovers per run and per hour. */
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
