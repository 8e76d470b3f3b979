/** Tells how long the guests of a recovery or a failback have to wait, including their queue. Pure. */

import { isTask } from '../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { hasOnlyStatusCheck } from '../../model/inventory/status-only-check.ts';
import type { Operation } from '../../model/operation.ts';
import { hasCopy, hasRequestedStart, phaseOf } from '../../model/phase.ts';
import type { State } from '../../model/state/state.ts';
import { sum } from '../../util/lists.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { sortForRecovery } from '../placement/recovery-order.ts';
import { formatRoughDuration, STOP_MS, type DurationEstimator } from './estimates.ts';
import { estimateRecoveryTimes } from './queue.ts';

/** A shorter recovery needs no announcement, since the message about its end soon follows. */
const LONG_MS = 5 * MINUTE_MS;
/** A measured estimate is within a quarter, and an assumed speed may be further off. */
const TOLERANCE = 1.5;

export interface Forecast {
  /** In the order of their restores, beginning with the failovers in progress. */
  readonly guests: readonly GuestForecast[];
  /** From now until the last guest is up. */
  readonly totalMs: number;
  /** False: the times assume a typical speed, because no restore of such a size has been measured here. */
  readonly isMeasured: boolean;
}

interface GuestForecast {
  readonly container: string;
  /** From now until the guest is up. */
  readonly upInMs: number;
  /** For a move from an online node: from its stop until it is up. */
  readonly downMs: number;
  /** Both as in `MoveEstimate`. */
  readonly answers: boolean;
  readonly isMeasured: boolean;
}

export interface ForecastInput {
  readonly inventory: Inventory;
  readonly estimator: DurationEstimator;
  readonly running: readonly Operation[];
  readonly now: number;
}

/** `waiting`: the failovers that have not begun, in any order. */
export function forecast(
  { inventory, estimator, running, now }: ForecastInput,
  waiting: readonly FailoverAction[],
): Forecast {
  const begun = running.flatMap((op) =>
    op.action === null || op.kind !== 'failover' || ['verified', 'rolling-back'].includes(phaseOf(op))
      ? []
      : { action: op.action, spentMs: hasCopy(op) ? Infinity : copyingMs(op, now) },
  );
  const known = waiting.flatMap((action) => {
    const guest = inventory.guests[action.container];
    const hasBegun = running.some(({ container }) => container === action.container);
    return guest === undefined || hasBegun ? [] : { guest, action, spentMs: 0 };
  });
  const queued = sortForRecovery(inventory, known, ({ guest, action }) => ({
    guest,
    startup: action.startup,
    bytes: action.takes?.bytes,
  }));
  const failovers = [...begun, ...queued].map(({ action, spentMs }) => {
    const { container, from, target, startup, takes } = action;
    const guest = inventory.guests[container];
    const way = estimator.move(action, guest !== undefined && hasOnlyStatusCheck(guest));
    const moveMs = way.restoreMs + (action.sourceAlive && way.restoreMs > 0 ? STOP_MS : 0);
    return {
      container,
      priority: guest?.priority ?? 0,
      // A guest that is moved from an online node follows no start order.
      startup: action.sourceAlive ? undefined : startup,
      manual: true,
      alone: false,
      noticedMs: 0,
      everyMs: 0,
      target: nodeKey(target),
      storage: `${from.cluster}/${takes?.backups ?? ''}`,
      downMs: moveMs + way.answerMs,
      way: { ...way, restoreMs: Math.max(way.archiveMs + moveMs - spentMs, 0) },
    };
  });
  const times = estimateRecoveryTimes(failovers, inventory.limits);
  return {
    guests: failovers.map(({ container, downMs, way: { answers, isMeasured } }) => ({
      container,
      upInMs: times.get(container) ?? 0,
      downMs,
      answers,
      isMeasured,
    })),
    totalMs: Math.max(0, ...times.values()),
    isMeasured: failovers.every(({ way }) => way.isMeasured),
  };
}

/** The time that the operation's backups and restores have taken so far. */
function copyingMs({ steps }: Operation, now: number): number {
  return sum(
    steps
      .flatMap(({ task }) => (isTask(task, 'dump') || isTask(task, 'restore') ? [task] : []))
      .map(({ requestedAt, endedAt = now }) => Math.max(endedAt - requestedAt, 0)),
  );
}

/**
 * When each guest of the failovers in progress is expected to be up, including those that have no journal yet. The
 * return of a failed node ends the failovers whose copies have not been started.
 */
export function expectedArrivals(
  running: readonly Operation[],
  { containers, lastSeenOnline }: Pick<State, 'containers' | 'lastSeenOnline'>,
): Map<string, number> {
  const arrivals = new Map<string, number>();
  // The journals are in the order of their creation, so the newest forecast of each guest remains.
  for (const op of running) {
    const { container, createdAt, action, data } = op;
    if (data.outlook === undefined || data.verifiedAt !== null || data.undoing !== null) continue;
    for (const { container: name, upInMs } of [{ ...data.outlook, container }, ...data.outlook.behind]) {
      const current = containers[name]?.current ?? null;
      const hasReturned =
        action?.sourceAlive === false &&
        current !== null &&
        (lastSeenOnline[nodeKey(current)] ?? 0) > createdAt + MEMBERSHIP_LAG_MS;
      const isAwaited =
        name === container
          ? !hasReturned || hasRequestedStart(op)
          : !hasReturned && (current?.since ?? 0) < createdAt;
      if (isAwaited) arrivals.set(name, createdAt + upInMs);
    }
  }
  return arrivals;
}

/**
 * The claims of the expected guests on a node's storage, including those of queued guests. Archives grow there too, so
 * the storage's use does not show what a restore has written.
 */
export function awaitedBytes(
  running: readonly Operation[],
  state: Pick<State, 'containers' | 'lastSeenOnline'>,
  { node, storage }: { readonly node: string; readonly storage: string },
): number {
  const needs = new Map([
    ...running
      .flatMap(({ data }) => data.outlook?.behind ?? [])
      .map((each) => [each.container, each.needs] as const),
    ...running.map((op) => [op.container, hasCopy(op) ? undefined : op.action?.takes?.needs] as const),
  ]);
  const awaited = [...expectedArrivals(running, state).keys()].map((name) => needs.get(name)?.[storage]);
  return sum(awaited.map((need) => (need?.node === node ? (need.uncompressed ?? need.bytes) : 0)));
}

/** Whether a planned move has kept its guest down for no longer than the operator was told. */
export function isWithinPlan(op: Operation, downSince: number, now: number): boolean {
  return op.action?.mode === 'planned' && now - downSince <= (op.data.outlook?.downMs ?? 0) * TOLERANCE;
}

export function isLong({ totalMs }: Forecast): boolean {
  return totalMs >= LONG_MS;
}

/** `about 1 min 30 s`. */
export function timeText({ guests }: Forecast, name: string, time: 'upInMs' | 'downMs'): string {
  return `about ${formatRoughDuration(guests.find(({ container }) => container === name)?.[time] ?? 0)}`;
}

export function totalText({ totalMs, isMeasured }: Forecast): string {
  const doubt = isMeasured ? '' : ', if your disks and network have a typical speed';
  return `This takes about ${formatRoughDuration(totalMs)} in all${doubt}.`;
}
