/** Postpones a rollback to a later run while its source must not start, and says what the operator can do meanwhile. */

import { copyName } from '../../decide/copies/names.ts';
import { fenceForOperation } from '../../decide/remedies/lost-node.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { unknownQuorumAt } from '../../model/cluster/node-online.ts';
import type { FailoverAction, Copy } from '../../model/decision.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { BlockedError, DeferredError, hintOf, messageOf, type ProxwardenError } from '../../util/errors.ts';
import { copiesAbandonedBy } from '../copy/abandoned.ts';
import { HiddenClusterError } from '../copy/start/start-gate.ts';
import { MissingEvidenceError } from '../operation/read-watch.ts';
import { NoQuorumError, type OperationContext } from '../operation/steps.ts';
import { isUnreachableError } from './unreachable-target.ts';

/** What the parts of one rollback share. */
export interface Rollback {
  readonly context: OperationContext;
  readonly action: FailoverAction;
  readonly begunAt: number;
  /** The copies on nodes that do not respond, as the fence step has found them. */
  unreachable: { readonly proven: readonly Copy[]; readonly unproven: readonly Copy[] };
}

/** Throws DeferredError if the source's start has failed with an `error` that a later run can overcome. */
export async function deferIfSourceCanStartLater(
  { context, action, begunAt, unreachable }: Rollback,
  error: unknown,
): Promise<void> {
  if (error instanceof HiddenClusterError)
    throw deferredError(context, action, error, hintOf(error) ?? 'make that cluster reachable');
  const [obstacle] = [
    ...unreachable.unproven,
    ...unreachable.proven,
    ...(error instanceof NoQuorumError ? copiesAbandonedBy(context) : []),
  ];
  // If the source's own node has failed meanwhile, the operation ends, so that a failover can follow.
  if ((error instanceof BlockedError || error instanceof NoQuorumError) && obstacle !== undefined)
    throw deferredError(context, action, error, recoverNodeAdvice(context, obstacle, begunAt));
  if (
    error instanceof MissingEvidenceError ||
    (isUnreachableError(error) && (await isStillOnline(context, action.from)))
  )
    throw deferredError(context, action, error, 'check the load and the network of the nodes');
}

/** Whether a node that has not responded is still a member of its cluster, and so only slow. */
async function isStillOnline(
  { apis, signal }: OperationContext,
  { cluster, node }: Target,
): Promise<boolean> {
  const api = apis.get(cluster);
  const views = await Promise.all(api?.endpoints.map((e) => api.endpointView(e, { signal })) ?? []);
  return views.some(
    (view) => (view.quorate || view === unknownQuorumAt(views)) && view.online.includes(node),
  );
}

function recoverNodeAdvice(
  { inventory, state }: OperationContext,
  target: Target,
  since: number,
): Advice | null {
  const fence = fenceForOperation({ inventory, state: state.read(), target, since });
  return (
    advice`bring ${target.node} back online, or ${fence}` ??
    `make sure that ${target.node} is online and its API responds`
  );
}

/** Builds the error that postpones the rollback to a later run. `todo` is the operator's next step. */
export function deferredError(
  { op }: OperationContext,
  { from }: FailoverAction,
  why: ProxwardenError,
  todo: Advice | null,
): DeferredError {
  return new DeferredError(
    `${op.container}: cannot roll back ${op.id} yet, so ${copyName(from)} stays stopped: ${messageOf(why)}`,
    {
      hint: advice`${todo}; the next ${proxwarden('check-and-failover')} then starts ${guestLabel(from)} on ${from.node} again`,
      cause: why,
    },
  );
}

/** The copy keeps the original's vmid until its node shows that it is stopped, and a root shell moves its config. */
export function vmidInUseError(
  context: OperationContext,
  action: FailoverAction,
  { node }: Target,
  why: ProxwardenError,
): DeferredError {
  return deferredError(context, action, why, `make sure that ${node} is online and the root shell works`);
}
