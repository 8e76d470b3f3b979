/** Lets a failover wait for quorum. Without quorum it can neither continue nor be rolled back, and no target is at fault. */
import { messageOf, NotYet } from '../../errors.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { lostQuorum, NoQuorum, type OperationContext } from '../operation/steps.ts';

/** Throws NotYet if the guest's cluster has no quorum. `failure`: the error of a step, which may already say so. */
export async function pauseWithoutQuorum(
  context: OperationContext,
  action: FailoverAction,
  failure?: unknown,
): Promise<void> {
  const { op } = context;
  if (hasOtherWay(context, action)) return;
  const lost = failure instanceof NoQuorum ? failure : await lostQuorum(context, action.from.cluster);
  if (lost !== null)
    throw new NotYet(`${op.container}: ${op.id} is waiting for quorum: ${messageOf(lost)}`, {
      hint: 'bring the failed nodes back online; the next `proxwarden check-and-failover` with quorum resumes it',
      cause: lost,
    });
}

/** Whether a new decision could bring the guest back without that quorum. A waiting operation would prevent that decision. */
function hasOtherWay({ container, inventory }: OperationContext, { from, target }: FailoverAction): boolean {
  return (
    inventory.clusters[from.cluster]?.lowerVotes !== undefined ||
    [container, target, ...container.nodes].some(({ cluster }) => cluster !== from.cluster)
  );
}
