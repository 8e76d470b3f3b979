/**
 * Decides whose turn it is to restore. The limits on simultaneous restores hold over all processes, by the journals themselves.
 * A failover does the steps before its restore while others restore, and then waits here.
 */
import * as z from 'zod';
import { suspensionGate } from '../../decide/suspensions.ts';
import type { FailoverAction } from '../../model/decision.ts';
import {
  whyPreparationWaits,
  preparesAhead,
  whyRestoreWaits,
  pendingCopyOf,
} from '../../decide/target/restore-slots.ts';
import { LockedError, DeferredError } from '../../util/errors.ts';
import type { Operation } from '../../model/operation.ts';
import { sameOwner } from '../../state/lock/owner.ts';
import { formatDuration } from '../../util/units.ts';
import type { ActContext } from './context.ts';
import { runStep, type OperationContext } from './steps.ts';
import { CancelledError } from './outcome.ts';

/** The name of the step, which is in the journal only if the operation has to wait. */
export const SLOT_WAIT_STEP = 'wait for turn';

/** How often the journals are read to see whether another process's restore is over. */
const SLOT_POLL_MS = 2_000;
/** The same if all restores are in this process, which reports the end itself. This is only a safety net. */
const OWN_POLL_MS = 30_000;
/** How often a waiting failover checks whether it is still wanted. Cron would look as often. */
const RECHECK_MS = 60_000;
/** After this time the failover is given up, and decided on anew. */
const WAIT_MAX_MS = 3_600_000;

/** If no process carries an operation out for this long, it is not just being handed over. */
const UNOWNED_AFTER_MS = 10_000;
/** More than two heartbeats of an operation. */
const HEARTBEAT_TIMEOUT_MS = 75_000;

/** Thrown when another failover has to get further first. Nothing is wrong. */
export class QueuedError extends LockedError {}

/**
 * Whether a failover is prepared while others restore, and takes its turn right before its own restore. One that starts a
 * standby needs no turn.
 */
export function acquiresSlotLater(action: FailoverAction, standby = action.standby !== undefined): boolean {
  return !standby && waitsForOthers(action) && action.takes !== undefined && preparesAhead(action);
}

/** Whether the failover waits for others. A person's request for one container does not. */
function waitsForOthers({ mode, inTurn }: FailoverAction): boolean {
  return mode === 'automatic' || inTurn === true;
}

/** Why a failover has to wait before it begins for those that are under way; null: it may begin. */
export function whyQueued(
  { inventory }: Pick<ActContext, 'inventory'>,
  action: FailoverAction,
  running: readonly Operation[],
): string | null {
  const { target, from, takes, standby } = action;
  if (!waitsForOthers(action) || takes === undefined || standby !== undefined) return null;
  const others = running.map(pendingCopyOf).filter((copy) => copy !== null);
  const mayBegin = preparesAhead(action) ? whyPreparationWaits : whyRestoreWaits;
  return mayBegin(inventory.limits, others, target, `${from.cluster}/${takes.backups}`);
}

/**
 * Waits until this failover may restore, and journals its turn. Failovers take turns in the order in which they began. `look`
 * is called again and again meanwhile, and throws when the failover must not be done any more. Throws Cancelled when a brake
 * has been put on meanwhile, or after an hour of waiting.
 */
export async function acquireRestoreSlot(
  context: OperationContext,
  action: FailoverAction,
  recheck: () => Promise<unknown>,
): Promise<void> {
  if (context.op.data.turn || tryAcquireSlot(context, action).why === null) return;
  await runStep(context, {
    name: SLOT_WAIT_STEP,
    run: (c) => waitForSlot(c, action, recheck),
  });
}

async function waitForSlot(
  context: OperationContext,
  action: FailoverAction,
  recheck: () => Promise<unknown>,
): Promise<string> {
  const { op, state, runtime } = context;
  const { clock } = runtime;
  const from = clock.now();
  let checkedAt = from;
  let leftAt: number | null = null;
  for (;;) {
    const now = clock.now();
    const suspension = suspensionGate(state.read(), op, now);
    if (suspension !== null)
      throw new CancelledError(`ended before anything was restored: ${suspension.evidence}`);
    const { why, alone, left } = tryAcquireSlot(context, action);
    if (why === null) return `others were being restored for ${formatDuration(now - from)}`;
    leftAt = left ? (leftAt ?? now) : null;
    // If an operation has stopped in this process, it can go on only after the process has ended.
    if (leftAt !== null && now - leftAt >= UNOWNED_AFTER_MS)
      throw new DeferredError(`${op.container}: ${why}, and nobody goes on with it in this run`);
    if (now - from >= WAIT_MAX_MS)
      throw new CancelledError(`its turn has not come within ${formatDuration(WAIT_MAX_MS)}: ${why}`);
    if (now - checkedAt >= RECHECK_MS) {
      await recheck();
      checkedAt = clock.now();
    } else await waitForSlotChange(context, alone);
  }
}

interface SlotStatus {
  /** Why the operation can't take its turn; null: it has taken it. */
  readonly why: string | null;
  /** All operations under way belong to this process. */
  readonly alone: boolean;
  /** None of the earlier operations is being carried out any more. */
  readonly left: boolean;
}

/** Takes the turn, or says why it can't yet. */
function tryAcquireSlot(context: OperationContext, { target, from, takes }: FailoverAction): SlotStatus {
  const { op, operations, inventory, runtime, turns } = context;
  let [alone, left] = [true, false];
  op.data.turn = true;
  try {
    operations.save(op, (running) => {
      const now = runtime.clock.now();
      alone = running.every((other) => sameOwner(other.lease, op.lease));
      const others = running
        .filter(
          (other) =>
            other.id !== op.id &&
            (other.data.turn || (holdsQueuePosition(other, now) && byQueueOrder(other, op) < 0)),
        )
        .toSorted(byQueueOrder)
        .map(pendingCopyOf)
        .filter((copy) => copy !== null);
      left = alone && !others.some((copy) => copy.restoring && turns.isCarried(copy.operation));
      const why =
        takes === undefined
          ? null
          : whyRestoreWaits(inventory.limits, others, target, `${from.cluster}/${takes.backups}`);
      if (why !== null) throw new QueuedError(why);
    });
    return { why: null, alone, left };
  } catch (error) {
    op.data.turn = false;
    if (error instanceof QueuedError) return { why: error.message, alone, left };
    throw error;
  }
}

/** Whether an earlier operation keeps its place: one that is ready or about to be does, one that waits for its next run doesn't. */
export function holdsQueuePosition({ lease }: Operation, now: number): boolean {
  return now - lease.heartbeatAt < HEARTBEAT_TIMEOUT_MS;
}

/** Sorts operations by their beginning, and by priority if that is the same. */
export function byQueueOrder(a: Operation, b: Operation): number {
  return a.createdAt - b.createdAt || priorityOf(a) - priorityOf(b) || (a.id < b.id ? -1 : 1);
}

const Entry = z.object({ priority: z.number() });

export function priorityOf({ entry }: Operation): number {
  return Entry.safeParse(entry).data?.priority ?? Infinity;
}

/** Waits until the turn may have changed. Rejects when the signal aborts. */
export function waitForSlotChange({ turns, runtime, signal }: ActContext, alone: boolean): Promise<void> {
  return turns.next(runtime.clock, alone ? OWN_POLL_MS : SLOT_POLL_MS, signal);
}
