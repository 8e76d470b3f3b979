/**
 * Lets a restored copy wait for missing facts about its start, so that it is not deleted only because something did not answer.
 * A waiting copy holds nobody up: others restore meanwhile, and after five minutes the run ends and the next ones ask again.
 */
import { FailedError, messageOf, DeferredError, rethrowUnlessExpected } from '../../util/errors.ts';
import type { StepRecord } from '../../model/operation.ts';
import { formatDuration } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import { NoQuorumError, type OperationContext } from '../operation/steps.ts';
import { MissingEvidenceError } from './start-gate.ts';

const POLL_INTERVAL_MS = 2_000;
/** After this time people are told why the copy waits. */
const REPORT_AFTER_MS = 5 * 60_000;
/**
 * If the cluster still sees a node, but the node doesn't answer for its copy for this long, it may be too busy, and another one
 * is tried. A container that ran until it was stopped for its move also waits only this long, and then goes back.
 */
const BUSY_NODE_TIMEOUT_MS = 60_000;

/**
 * Repeats `work` of a step as long as it throws Unheard, or there is no quorum. Throws DeferredError when the step has taken too long,
 * FailedError when the copy's own node does not answer, and all other errors of `work`.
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
          `${messageOf(error)}; the copy has waited for that for ${formatDuration(waited)}`,
          {
            hint: `${error.hint === undefined ? '' : `${error.hint}; `}the copy stays, and each run of \`proxwarden check-and-failover\` asks again`,
            cause: error,
          },
        );
      await waitingFor(
        `what the start of ${op.container} has to know`,
        clock.sleep(POLL_INTERVAL_MS, signal),
      );
    }
}
