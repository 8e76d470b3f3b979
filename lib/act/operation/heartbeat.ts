/** Renews the lease of an operation for as long as something of it goes on. */
import { LockedError, StateError } from '../../util/errors.ts';
import type { Operation } from '../../model/operation.ts';
import type { ActContext } from './context.ts';
import { waitingFor } from '../../util/waits.ts';

/** More than two heartbeats: a living owner has renewed its lease by then. */
const WATCH_MS = 75_000;

/** Well within the time that is given to an owner that can't be seen (state/lock/owner.ts). */
const HEARTBEAT_MS = 30_000;

/**
 * Runs `work`, and renews the lease meanwhile, even during long waits for a task, a hook or a fence. If a heartbeat can't be
 * written, it is tried again: requests to the cluster are journalled first anyway, and fail by themselves.
 */
export async function withHeartbeat<T>(
  { op, operations, runtime }: Pick<ActContext, 'operations' | 'runtime'> & { readonly op: Operation },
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
      try {
        operations.renew(op);
      } catch (error) {
        if (!(error instanceof StateError || error instanceof LockedError)) throw error;
      }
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
 * Waits before an operation is taken over from an owner that can't be seen and seems to have fallen silent. A living owner
 * writes a heartbeat in that time, whatever its clock and ours say. `claim` then looks for it.
 */
export async function waitForOwnerHeartbeat(
  { operations, runtime, signal }: ActContext,
  op: Operation,
): Promise<void> {
  if (operations.isRemoteLeaseExpired(op))
    await waitingFor(`a sign of life from the runner of ${op.id}`, runtime.clock.sleep(WATCH_MS, signal));
}

/** All aborts share this error, since abort() without a reason makes a new one each time. */
const DONE = new Error('its work is done');
