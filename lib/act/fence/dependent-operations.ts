/** Finds and cancels operations that rely on a node being off. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { beginRollback, hasRequestedStart, phaseOf } from '../../model/phase.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError, ReadOnlyStateError, StateError } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { isConfirmedFailover } from '../operation/repeat-reads.ts';
import { lostQuorum } from '../operation/steps.ts';

/** The running operations that move a guest away from this node because the node has failed. */
export function operationsRelyingOnFence(
  { operations }: Pick<ActContext, 'operations'>,
  { cluster, node }: Target,
): Operation[] {
  return operations
    .running()
    .filter(
      ({ action }) =>
        action !== null &&
        !action.sourceAlive &&
        action.from.cluster === cluster &&
        action.from.node === node,
    );
}

/**
 * The operations to cancel before the node gets power: those that wait for quorum, which may need this very node,
 * and an operator's request, except during its restore. Throws BlockedError if another one can continue, or has requested the start of a copy.
 */
export async function operationsToCancel(context: ActContext, place: Target): Promise<Operation[]> {
  const dependent = operationsRelyingOnFence(context, place);
  for (const op of dependent) refuseIfStarted(op, place);
  const forward = dependent.filter((op) => phaseOf(op) !== 'rolling-back');
  for (const op of forward) {
    if (isConfirmedFailover(op) && phaseOf(op) !== 'restoring') continue;
    const { id, container, data, action } = op;
    const { cluster } = data.target ?? action?.target ?? place;
    if ((await lostQuorum(context, cluster)) === null)
      throw new BlockedError(
        `cannot power on ${place.node}: failover ${id} of ${container} relies on it being fenced`,
        {
          hint: advice`retry when the failover has ended; ${proxwarden('status')} shows its progress`,
        },
      );
  }
  return forward;
}

/**
 * Turns the operations into rollbacks, which the next run with quorum carries out, and voids an operator's confirmation
 * that the node is off. That confirmation would outweigh the fence's "on" while the node boots. Returns the cancelled
 * operations.
 */
export async function revokeFenceProof(
  { operations, state, runtime }: ActContext,
  place: Target,
  waiting: readonly Operation[],
): Promise<readonly Operation[]> {
  const key = nodeKey(place);
  const isConfirmed = state.read().fenceConfirmed[key] !== undefined;
  const undoing = { kind: 'cancelled', cause: `${place.node} was powered on with \`fence on\`` } as const;
  try {
    for (const { id } of waiting)
      operations.seize(id, (op) => {
        refuseIfStarted(op, place);
        const cancelled = { ...op, data: { ...op.data } };
        beginRollback(cancelled, undoing);
        return cancelled;
      });
    await state.update((s) => {
      delete s.fenceConfirmed[key];
      s.poweredOnAt = { ...s.poweredOnAt, [key]: runtime.clock.now() };
    });
    return waiting;
  } catch (error) {
    // A state in /etc/pve is read-only without quorum. The operations then cannot continue either, and read the fence
    // again before any start. Only a confirmation would still mislead them.
    const isReadOnly = error instanceof ReadOnlyStateError || error instanceof StateError;
    if (!isReadOnly || (isConfirmed && waiting.length > 0)) throw error;
    return [];
  }
}

function refuseIfStarted(op: Operation, { node }: Target): void {
  if (hasRequestedStart(op))
    throw new BlockedError(
      `cannot power on ${node}: failover ${op.id} has already requested the start of a copy of ${op.container}`,
      {
        hint: advice`retry when the failover has ended (see ${proxwarden('status')}); if the cluster has no quorum, bring another node online first`,
      },
    );
}
