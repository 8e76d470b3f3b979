/** Stops a task that can wait as soon as a failover needs the guest, the node, the storage or the time, or has no more use for it. */

import type { StepRecord } from '../../model/operation.ts';
import { ProxwardenError } from '../../util/errors.ts';
import { CancelledError } from './outcome.ts';
import { quorateApi, type OperationContext } from './steps.ts';
import { stopTask } from './stop-task.ts';

const POLL_INTERVAL_MS = 2_000;

/**
 * Runs `work`, which waits for the task of `record`, and stops that task when `failover` reports one. Throws the error
 * of `work`, or CancelledError if the task was stopped.
 */
export async function yieldingToFailover<T>(
  context: OperationContext,
  record: StepRecord,
  cluster: string,
  failover: (signal: AbortSignal) => string | null | Promise<string | null>,
  work: () => Promise<T>,
): Promise<T> {
  const { clock } = context.runtime;
  const over = new AbortController();
  let real: string | null = null;
  const watch = async (): Promise<void> => {
    while (!over.signal.aborted) {
      real = await failover(over.signal);
      const { task } = record;
      if (real !== null && task?.upid != null)
        return stopTask({ ...context, signal: over.signal }, await quorateApi(context, cluster), {
          cluster,
          task,
          upid: task.upid,
        });
      await clock.sleep(POLL_INTERVAL_MS, over.signal);
    }
  };
  const watching = watch().catch((error: unknown) => {
    // A task that cannot be stopped is left to finish.
    if (!over.signal.aborted && !(error instanceof ProxwardenError)) throw error;
  });
  try {
    return await work();
  } catch (error) {
    throw real === null ? error : new CancelledError(real);
  } finally {
    over.abort();
    await watching;
  }
}
