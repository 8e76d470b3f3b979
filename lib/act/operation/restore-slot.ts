/**
 * Decides whose turn it is to restore. The limits on simultaneous restores hold over all processes, by the journals themselves.
 * A failover does the steps before its restore while others restore, and then waits here.
 */
import * as z from 'zod';
import { brakeOn } from '../../decide/brakes.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { beginOf, preparesAhead, turnOf, underWayOf } from '../../decide/target/restore-slots.ts';
import { LockedError, NotYet } from '../../errors.ts';
import type { Operation } from '../../model/operation.ts';
import { sameOwner } from '../../state/lock/owner.ts';
import { formatDuration } from '../../units.ts';
import type { ActContext } from './context.ts';
import { runStep, type OperationContext } from './steps.ts';
import { Cancelled } from './outcome.ts';

/** The name of the step, which is in the journal only if the operation has to wait. */
export const TURN = 'wait for turn';

/** How often the journals are read to see whether another process's restore is over. */
const TURN_POLL_MS = 2_000;
/** The same if all restores are in this process, which reports the end itself. This is only a safety net. */
const OWN_POLL_MS = 30_000;
/** How often a waiting failover checks whether it is still wanted. Cron would look as often. */
const LOOK_AGAIN_MS = 60_000;
/** After this time the failover is given up, and decided on anew. */
const WAIT_MAX_MS = 3_600_000;

/** If no process carries an operation out for this long, it is not just being handed over. */
const LEFT_MS = 10_000;
/** More than two heartbeats of an operation. */
const SILENT_MS = 75_000;

/** Thrown when another failover has to get further first. Nothing is wrong. */
export class NotItsTurn extends LockedError {}

/**
 * Whether a failover is prepared while others restore, and takes its turn right before its own restore. One that starts a
 * standby needs no turn.
 */
export function takesTurnLater(action: FailoverAction, standby = action.standby !== undefined): boolean {
  return !standby && waitsForOthers(action) && action.takes !== undefined && preparesAhead(action);
}

/** Whether the failover waits for others. A person's request for one container does not. */
function waitsForOthers({ mode, inTurn }: FailoverAction): boolean {
  return mode === 'automatic' || inTurn === true;
}

/** Why a failover has to wait before it begins for those that are under way; null: it may begin. */
export function waitingFor(
  { inventory }: Pick<ActContext, 'inventory'>,
  action: FailoverAction,
  running: readonly Operation[],
): string | null {
  const { target, from, takes, standby } = action;
  if (!waitsForOthers(action) || takes === undefined || standby !== undefined) return null;
  const others = running.map(underWayOf).filter((one) => one !== null);
  const mayBegin = preparesAhead(action) ? beginOf : turnOf;
  return mayBegin(inventory.limits, others, target, `${from.cluster}/${takes.backups}`);
}

/**
 * Waits until this failover may restore, and journals its turn. Failovers take turns in the order in which they began. `look`
 * is called again and again meanwhile, and throws when the failover must not be done any more. Throws Cancelled when a brake
 * has been put on meanwhile, or after an hour of waiting.
 */
export async function takeTurn(
  context: OperationContext,
  action: FailoverAction,
  look: () => Promise<unknown>,
): Promise<void> {
  if (context.op.data.turn || tryTurn(context, action).why === null) return;
  await runStep(context, {
    name: TURN,
    run: (c) => waitForTurn(c, action, look),
  });
}

async function waitForTurn(
  context: OperationContext,
  action: FailoverAction,
  look: () => Promise<unknown>,
): Promise<string> {
  const { op, state, runtime } = context;
  const { clock } = runtime;
  const from = clock.now();
  let lookedAt = from;
  let leftAt: number | null = null;
  for (;;) {
    const now = clock.now();
    const brake = brakeOn(state.read(), op, now);
    if (brake !== null) throw new Cancelled(`ended before anything was restored: ${brake.evidence}`);
    const { why, alone, left } = tryTurn(context, action);
    if (why === null) return `others were being restored for ${formatDuration(now - from)}`;
    leftAt = left ? (leftAt ?? now) : null;
    // If an operation has stopped in this process, it can go on only after the process has ended.
    if (leftAt !== null && now - leftAt >= LEFT_MS)
      throw new NotYet(`${op.container}: ${why}, and nobody goes on with it in this run`);
    if (now - from >= WAIT_MAX_MS)
      throw new Cancelled(`its turn has not come within ${formatDuration(WAIT_MAX_MS)}: ${why}`);
    if (now - lookedAt >= LOOK_AGAIN_MS) {
      await look();
      lookedAt = clock.now();
    } else await nextTurn(context, alone);
  }
}

interface Look {
  /** Why the operation can't take its turn; null: it has taken it. */
  readonly why: string | null;
  /** All operations under way belong to this process. */
  readonly alone: boolean;
  /** None of the earlier operations is being carried out any more. */
  readonly left: boolean;
}

/** Takes the turn, or says why it can't yet. */
function tryTurn(context: OperationContext, { target, from, takes }: FailoverAction): Look {
  const { op, operations, inventory, runtime, turns } = context;
  let [alone, left] = [true, false];
  op.data.turn = true;
  try {
    operations.save(op, (running) => {
      const now = runtime.clock.now();
      alone = running.every((one) => sameOwner(one.lease, op.lease));
      const others = running
        .filter((one) => one.id !== op.id && (one.data.turn || (isAlive(one, now) && inOrder(one, op) < 0)))
        .toSorted(inOrder)
        .map(underWayOf)
        .filter((one) => one !== null);
      left = alone && !others.some((one) => one.restoring && turns.isCarried(one.operation));
      const why =
        takes === undefined
          ? null
          : turnOf(inventory.limits, others, target, `${from.cluster}/${takes.backups}`);
      if (why !== null) throw new NotItsTurn(why);
    });
    return { why: null, alone, left };
  } catch (error) {
    op.data.turn = false;
    if (error instanceof NotItsTurn) return { why: error.message, alone, left };
    throw error;
  }
}

/** Whether an earlier operation keeps its place: one that is ready or about to be does, one that waits for its next run doesn't. */
export function isAlive({ lease }: Operation, now: number): boolean {
  return now - lease.heartbeatAt < SILENT_MS;
}

/** Sorts operations by their beginning, and by priority if that is the same. */
export function inOrder(a: Operation, b: Operation): number {
  return a.createdAt - b.createdAt || priorityOf(a) - priorityOf(b) || (a.id < b.id ? -1 : 1);
}

const Entry = z.object({ priority: z.number() });

export function priorityOf({ entry }: Operation): number {
  return Entry.safeParse(entry).data?.priority ?? Infinity;
}

/** Waits until the turn may have changed. Rejects when the signal aborts. */
export function nextTurn({ turns, runtime, signal }: ActContext, alone: boolean): Promise<void> {
  return turns.next(runtime.clock, alone ? OWN_POLL_MS : TURN_POLL_MS, signal);
}
