/**
 * Lets a restored copy wait for the evidence that its start requires, so that a missing response does not get it
 * deleted. A waiting copy blocks no other restore. After five minutes the run ends, and later runs retry.
 */

import type { StepRecord } from '../../../model/operation.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { advice } from '../../../util/advice.ts';
import {
  DeferredError,
  FailedError,
  hintOf,
  messageOf,
  rethrowUnlessExpected,
} from '../../../util/errors.ts';
import { formatDuration, MINUTE_MS } from '../../../util/units.ts';
import { waitingFor } from '../../../util/waits.ts';
import { MissingEvidenceError } from '../../operation/read-watch.ts';
import { NoQuorumError, type OperationContext } from '../../operation/steps.ts';

const POLL_INTERVAL_MS = 2_000;
/** After this time the reason for the wait is reported. */
const REPORT_AFTER_MS = 5 * MINUTE_MS;
/**
 * A node that is in the cluster but does not report on its copy for this long may be overloaded, so another node is
 * tried. A guest that was stopped for its move also waits only this long before the move is rolled back.
 */
const BUSY_NODE_TIMEOUT_MS = 60_000;

/**
 * Retries a step's `work` while it throws MissingEvidenceError or NoQuorumError. Throws DeferredError if the step has
 * taken too long, FailedError if the copy's own node does not respond, and any other error of `work`.
 */
export async function retryUntilEvidence<T>(
  { op, runtime: { clock }, signal }: OperationContext,
  { startedAt }: Pick<StepRecord, 'startedAt'>,
  work: () => Promise<T>,
): Promise<T> {
  for (;;)
    try {
      return await work();
    } catch (error) {
      rethrowUnlessExpected(error, signal);
      if (!(error instanceof MissingEvidenceError || error instanceof NoQuorumError)) throw error;
      const waited = clock.now() - startedAt;
      const isOfCopy = error instanceof MissingEvidenceError && error.ofCopy;
      if (isOfCopy && waited >= BUSY_NODE_TIMEOUT_MS)
        throw new FailedError(messageOf(error), { cause: error });
      if (op.data.weStopped && waited >= BUSY_NODE_TIMEOUT_MS) throw error;
      if (waited >= REPORT_AFTER_MS)
        throw new DeferredError(
          `${messageOf(error)}; the start has been waiting for ${formatDuration(waited)}`,
          {
            hint: advice`${advice`${hintOf(error)}; ` ?? ''}the copy is kept, and each run of ${proxwarden('check-and-failover')} retries the start`,
            cause: error,
          },
        );
      await waitingFor(`proof that ${op.container} is safe to start`, clock.sleep(POLL_INTERVAL_MS, signal));
    }
}
