/** Recognizes a target that has stopped responding during a failover, and fences it where that is allowed. */

import { requiredLevel } from '../../decide/proof/proof.ts';
import { fencesOf } from '../../model/cluster/node-key.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { PveError } from '../../util/errors.ts';
import { fenceNode } from '../fence/fence.ts';
import { NoQuorumError, type OperationContext } from '../operation/steps.ts';

/** Whether the copy's node, or its whole cluster, did not respond. */
export function isUnreachableError(error: unknown): error is PveError | NoQuorumError {
  if (error instanceof PveError) return error.outcome !== 'refused';
  return error instanceof NoQuorumError;
}

/**
 * Whether an unresponsive target may be powered off. As for a failover, fencing must be automatic, and the required
 * proof must be stronger than the node being unreachable.
 */
export function mayPowerOff({ guest, inventory }: OperationContext, at: Target): boolean {
  return (
    guest.failover.auto &&
    requiredLevel(guest.failover) > 1 &&
    fencesOf(inventory, at).some((config) => config.driver !== 'manual')
  );
}

/** Fences a target unless it responds, in which case its API shows what runs there. Throws like `fenceNode`. */
export async function fenceUnreachableTarget(
  context: OperationContext,
  { cluster, node }: Target,
): Promise<string> {
  const { apis, guest, signal } = context;
  const responds = await apis.get(cluster)?.nodeAnswers(node, { signal, timeoutMs: 3_000 });
  return responds === true
    ? `${node} responds and is not fenced`
    : fenceNode(context, guest, { cluster, node });
}
