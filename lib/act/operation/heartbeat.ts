/** Renews an operation's lease while the operation is running. */

import { isTask } from '../../model/cluster/guest-kind.ts';
import type { Operation, TaskRecord } from '../../model/operation.ts';
import { LockedError, StateError } from '../../util/errors.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import { isWaitStep } from './age.ts';
import type { ActContext } from './context.ts';

/** More than two heartbeat intervals: a running owner has renewed its lease by then. */
const WATCH_MS = 75_000;

/** Well within the lease timeout for an owner whose process cannot be inspected (state/lock/owner.ts). */
const HEARTBEAT_MS = 30_000;

const RECORD_RUNNING_MS = 10 * MINUTE_MS;

/** Runs `work` and renews the operation's lease meanwhile, even during long waits for a task, a hook or a fence. */
export function withHeartbeat<T>(
  { op, operations, runtime }: Pick<ActContext, 'operations' | 'runtime'> & { readonly op: Operation },
  work: () => Promise<T>,
): Promise<T> {
  const renew = (): void => {
    const [step, now] = [op.steps.at(-1), runtime.clock.now()];
    const isWaiting = step?.status === 'started' && isWaitStep(step.name);
    if (!isWaiting || now - (step.waitingAt ?? step.startedAt) < RECORD_RUNNING_MS)
      return operations.renew(op);
    step.waitingAt = now;
    operations.save(op);
  };
  return whileRenewing(runtime, renew, work);
}

/**
 * Runs `work` and calls `renew` every 30 s. A failed write is only retried: requests to the cluster are journaled first,
 * so they fail anyway if writes fail.
 */
export async function whileRenewing<T>(
  runtime: ActContext['runtime'],
  renew: () => void,
  work: () => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const beat = async (): Promise<void> => {
    for (;;) {
      try {
        await runtime.clock.sleep(HEARTBEAT_MS, ended.signal);
      } catch (error) {
        if (ended.signal.aborted) return;
        throw error;
      }
      tryToWrite(renew);
    }
  };
  const beating = beat();
  try {
    return await work();
  } finally {
    ended.abort(DONE);
    await beating;
  }
}

/**
 * Records now and then that a task is still running, so that a long one does not age its operation. A restore is recorded
 * at once: if its node fails, only that shows that the partial copy is ours, and so has never run.
 */
export function recordRunning(
  { op, operations, runtime }: ActContext & { readonly op: Operation },
  task: TaskRecord,
): void {
  if (isTask(task, 'restore') && task.ran !== true) {
    task.ran = true;
    operations.save(op);
  }
  const now = runtime.clock.now();
  if (now - (task.runningAt ?? task.requestedAt) < RECORD_RUNNING_MS) return;
  task.runningAt = now;
  tryToWrite(() => operations.save(op));
}

/** A running task must stay watched. If the error lasts, the step's next write reports it. */
function tryToWrite(write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!(error instanceof StateError || error instanceof LockedError)) throw error;
  }
}

/**
 * Waits before taking over an operation from a remote owner whose lease appears to have expired. A running owner writes
 * a heartbeat during the wait, whatever the skew between its clock and ours. `claim` then checks for it.
 */
export async function waitForOwnerHeartbeat(
  { operations, runtime, signal }: ActContext,
  op: Operation,
): Promise<void> {
  if (operations.isRemoteLeaseExpired(op))
    await waitingFor(
      `a heartbeat from the ProxWarden host that runs ${op.id}`,
      runtime.clock.sleep(WATCH_MS, signal),
    );
}

/** All aborts share this error, because abort() without a reason allocates a new one each time. */
const DONE = new Error('its work is done');
