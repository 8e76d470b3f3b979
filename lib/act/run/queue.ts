/**
 * The work of the background process of `--detach`: executes a run's operations, and starts each queued failover as
 * soon as the limits allow. The queue is not stored. If the process is killed, the next run resumes its operations from
 * their journals, and queues the other guests again.
 */

import { decide } from '../../decide/decide.ts';
import { wasFailoverDue } from '../../decide/gate.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasBegunRollback } from '../../model/phase.ts';
import { sameOwner } from '../../state/lock/owner.ts';
import { messageOf, rethrowUnlessExpected } from '../../util/errors.ts';
import { executeOperation } from '../failover/execute.ts';
import type { ActContext } from '../operation/context.ts';
import { withoutLostBackups } from '../operation/lost-backup.ts';
import { observeGuestsFresh } from '../operation/observe-fresh.ts';
import { waitForSlotChange } from '../operation/restore-slot.ts';
import { busyGuests } from '../operation/running.ts';
import { awaitAll, beginAll, inRecoveryOrder, type DueAction } from './batch.ts';
import { tryTakeOver } from './operations.ts';
import { guestsInRecoveries } from './recoveries.ts';

/** The first failovers have the API to themselves for this long, unless a slot becomes free. */
const HEAD_START_MS = 10_000;
/** A postponed operation is resumed as often as scheduled runs would resume it. */
const RESUME_MS = 60_000;

export interface Queue {
  /** Operations that this process owns. */
  readonly operations: readonly Operation[];
  /** Guests that wait for a restore slot. */
  readonly guests: readonly ProtectedGuest[];
  /** All guests of the run. One that a later poll finds due joins the queue, in its place by priority. */
  readonly polled: readonly ProtectedGuest[];
  /** After a change of the inventory, the guests are left to the next run. */
  readonly hasInventoryChanged: () => Promise<boolean>;
}

/** Returns whether all operations have succeeded. An error is thrown only after all of them have stopped. */
export async function workThroughQueue(context: ActContext, queue: Queue): Promise<boolean> {
  const started: Promise<boolean>[] = [];
  const running = new Set<Operation>();
  const start = (op: Operation): void => {
    running.add(op);
    const run = executeAndResume(context, op);
    const end = (): void => {
      running.delete(op);
      context.slotSignal.over();
    };
    run.then(end, end);
    started.push(run);
  };
  for (const op of queue.operations) start(op);
  try {
    if (queue.guests.length > 0) await fillSlots(context, queue, start, running);
  } finally {
    await awaitAll(context, started);
  }
  return (await Promise.all(started)).every(Boolean);
}

/** Starts only failovers that a poll has found due. Each one's preflight repeats the decision on fresh reads. */
async function fillSlots(
  context: ActContext,
  { guests, polled, hasInventoryChanged }: Queue,
  start: (op: Operation) => void,
  running: ReadonlySet<Operation>,
): Promise<void> {
  const { operations, state, slotSignal, runtime, signal } = context;
  const newlyDue = watchPolls(context, polled);
  await slotSignal.next(runtime.clock, HEAD_START_MS, signal);
  let known = operations.recent().operations;
  let waiting = await decideQueued(context, guests);
  while (waiting.length > 0 && state.read().paused === null && !(await hasInventoryChanged())) {
    const before = known;
    known = operations.recent().operations;
    const changed = changedSince(before, known);
    // An operator or another run has taken care of these guests.
    waiting = waiting.filter(({ guest }) => !changed.some(({ container }) => container === guest.name));
    // What has stopped one failover, such as the node's return, may stop all.
    const hasFailed = changed.some(
      (op) => op.kind === 'failover' && !['running', 'done'].includes(stageOf(op)),
    );
    const queued = waiting.map(({ guest }) => guest);
    const active = known.filter(({ status }) => status === 'running');
    const isBusy = (name: string): boolean => active.some((op) => op.container === name);
    const late = newlyDue().filter((guest) => !queued.includes(guest) && !isBusy(guest.name));
    if (hasFailed || late.length > 0) {
      waiting = await decideQueued(context, [...queued, ...late]);
      continue;
    }
    waiting = await beginAll(context, waiting, start, active);
    const [own] = running;
    if (waiting.length === 0 || own === undefined) return;
    await waitForSlotChange(
      context,
      active.every((op) => sameOwner(op.lease, own.lease)),
    );
  }
}

/** Returns a function that lists the guests whose failover a poll has found due since the previous call. */
function watchPolls({ state }: ActContext, guests: readonly ProtectedGuest[]): () => ProtectedGuest[] {
  const seenAt = new Map<string, number | null | undefined>();
  const newlyDue = (): ProtectedGuest[] => {
    const { containers, told } = state.read();
    const due = guests.filter(
      ({ name }) => wasFailoverDue(told, name) && seenAt.get(name) !== containers[name]?.countedAt,
    );
    for (const { name } of due) seenAt.set(name, containers[name]?.countedAt);
    return due;
  };
  newlyDue();
  return newlyDue;
}

/** A rollback frees the slot before the operation ends. */
function stageOf(op: Operation): Operation['status'] | 'rolling-back' {
  return op.status === 'running' && hasBegunRollback(op) ? 'rolling-back' : op.status;
}

/** The operations that have started, begun their rollback or ended. */
function changedSince(before: readonly Operation[], now: readonly Operation[]): Operation[] {
  const stages = new Map(before.map((op) => [op.id, stageOf(op)]));
  return now.filter((op) => stages.get(op.id) !== stageOf(op));
}

/** The failovers that these guests need now. Scheduled runs report and handle every other decision. */
async function decideQueued(context: ActContext, guests: readonly ProtectedGuest[]): Promise<DueAction[]> {
  if (guests.length === 0) return [];
  const { inventory, state, runtime } = context;
  const { busy, pendingCopies } = busyGuests(context);
  const observation = await observeGuestsFresh(context, guests, { neighbours: true });
  const now = runtime.clock.now();
  const names = new Set(guests.map(({ name }) => name));
  for (const name of guestsInRecoveries(context)) names.delete(name);
  const decisions = decide({
    inventory,
    observation,
    state: state.read(),
    now,
    busy: withoutLostBackups(context, busy, observation),
    pendingCopies,
    waitsForSlots: true,
  });
  return inRecoveryOrder(
    context,
    decisions.filter(({ container, kind }) => kind === 'failover' && names.has(container)),
  );
}

/**
 * Returns whether the operation has succeeded. No run can resume it while this process lives, so after a postponement
 * it is resumed here, for as long as other operations keep the process alive.
 */
async function executeAndResume(context: ActContext, op: Operation): Promise<boolean> {
  const { slotSignal, runtime, reporter, signal } = context;
  const { clock } = runtime;
  do {
    try {
      return (await executeOperation(context, op)).status === 'done';
    } catch (error) {
      rethrowUnlessExpected(error, signal);
      reporter.report({ kind: 'note', level: 'warn', container: null, text: messageOf(error) });
    }
    const stoppedAt = clock.now();
    for (
      let waited = 0;
      waited < RESUME_MS && !slotSignal.isIdle();
      waited = Math.abs(clock.now() - stoppedAt)
    )
      await slotSignal.next(clock, RESUME_MS - waited, signal);
  } while (!slotSignal.isIdle() && (await tryTakeOver(context, op)));
  return false;
}
