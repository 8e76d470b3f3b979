/** Cleans up after a Ctrl-C. */

import { setMaxListeners } from 'node:events';
import { proxwarden } from '../../model/steps/actions.ts';
import { createTimeoutCache } from '../../observe/checks/timeout-cache.ts';
import { advice } from '../../util/advice.ts';
import { DeadlineError, withDeadline } from '../../util/clock.ts';
import { FailedError } from '../../util/errors.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import type { OperationContext } from './steps.ts';

/** Enough time to stop and delete a large guest on a busy node. */
const LIMIT_MS = 30 * MINUTE_MS;

/**
 * Runs `work` with a separate signal that aborts after `limitMs`. The command's signal may already be aborted, which
 * would fail everything that uses it, especially the polls that a start requires. A second Ctrl-C ends the process, and
 * the next run resumes the cleanup. Rejects like `work`, and with FailedError on timeout.
 */
export async function withCleanupSignal<T>(
  context: OperationContext,
  work: (own: OperationContext) => Promise<T>,
  limitMs = LIMIT_MS,
): Promise<T> {
  const { clock } = context.runtime;
  try {
    return await withDeadline(clock, limitMs, undefined, async (signal) => {
      // Every request and check in flight listens to this signal.
      setMaxListeners(0, signal);
      const timeouts = createTimeoutCache(clock, signal);
      try {
        return await work({ ...context, signal, timeouts });
      } finally {
        timeouts.close();
      }
    });
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
    throw new FailedError(`the cleanup did not finish within ${formatDuration(limitMs)}`, {
      hint: advice`the next ${proxwarden('check-and-failover')} resumes it`,
      cause: error,
    });
  }
}
