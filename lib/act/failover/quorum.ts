/**
 * Lets a failover wait for quorum. Without quorum it can neither continue nor be rolled back, and no target is at
 * fault.
 */

import type { FailoverAction } from '../../model/decision.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { messageOf, DeferredError } from '../../util/errors.ts';
import { lostQuorum, NoQuorumError, type OperationContext } from '../operation/steps.ts';

/**
 * Throws DeferredError if the guest's cluster has no quorum. `failure`: a step's error, which may already show that.
 */
export async function pauseWithoutQuorum(
  context: OperationContext,
  action: FailoverAction,
  failure?: unknown,
): Promise<void> {
  const { op } = context;
  const isUnknown = failure instanceof NoQuorumError && failure.isUnknown;
  if (!isUnknown && canRecoverWithoutQuorum(context, action)) return;
  const lost = failure instanceof NoQuorumError ? failure : await lostQuorum(context, action.from.cluster);
  if (lost !== null)
    throw new DeferredError(`${op.container}: ${op.id} is waiting for quorum: ${messageOf(lost)}`, {
      hint: advice`${quorumRemedy(lost)}; the next ${proxwarden('check-and-failover')} with quorum resumes it`,
      cause: lost,
    });
}

export function quorumRemedy({ isUnknown }: NoQuorumError): string {
  return isUnknown ? 'check the load of the nodes' : 'bring the failed nodes back online';
}

/**
 * Whether a new decision could bring the guest back without that quorum. A waiting operation would prevent that
 * decision.
 */
function canRecoverWithoutQuorum(
  { guest, inventory }: OperationContext,
  { from, target }: FailoverAction,
): boolean {
  return (
    inventory.clusters[from.cluster]?.lowerVotes !== undefined ||
    [guest, target, ...guest.nodes].some(({ cluster }) => cluster !== from.cluster)
  );
}
