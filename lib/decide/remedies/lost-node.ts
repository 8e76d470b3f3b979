/**
 * The remedies for a node that an operation or a request has found to be lost. They rest on that finding, so each is null
 * once a poll has seen the node online after it. Pure.
 */

import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { advice, type Advice, type Step } from '../../util/advice.ts';
import {
  allowConfirmation,
  failoverNodeStep,
  fenceOffStep,
  ifFailed,
  type Clusters,
  unplugStep,
  confirmStep,
  ensureOffStep,
} from './failed-node.ts';
import { unlessLastNode } from './last-node.ts';

export interface Loss {
  readonly inventory: Clusters;
  readonly state: Pick<State, 'lastSeenOnline'>;
  readonly target: Target;
  /** When the node was found to be lost. */
  readonly since: number;
}

function unlessBack({ state, target, since }: Loss, step: Step): Step | null {
  return (state.lastSeenOnline[nodeKey(target)] ?? 0) > since + MEMBERSHIP_LAG_MS
    ? null
    : unlessLastNode({ state }, target, step);
}

export function failOverIfFailed(loss: Loss, isQualified?: boolean): Advice | null {
  const command = failoverNodeStep(loss.inventory, loss.target, isQualified);
  return ifFailed(advice`if ${loss.target.node} has failed, run ${unlessBack(loss, command)}`);
}

export function confirmAgain(loss: Loss): Advice | null {
  const command = unlessBack(loss, failoverNodeStep(loss.inventory, loss.target));
  return ifFailed(advice`if ${loss.target.node} is still powered off, confirm that again with ${command}`);
}

function confirmAfter(loss: Loss, off: Step, despitePower = false): Advice | null {
  const { inventory, target } = loss;
  const confirm = unlessBack(loss, confirmStep(target, despitePower));
  return advice`${unlessBack(loss, off)}, then ${allowConfirmation(inventory, [target])}run ${confirm}`;
}

/** For an operation that cannot end while a copy may be running on the node. */
export function fenceForOperation(loss: Loss): Advice | null {
  const { inventory, target } = loss;
  return fencesOf(inventory, target).some(switchesPower)
    ? advice`run ${unlessBack(loss, fenceOffStep(inventory, target))}`
    : confirmAfter(loss, ensureOffStep(target.node));
}

/** A fence device that has failed may still report power. */
export function afterFailedFence(loss: Loss): Advice | null {
  return confirmAfter(loss, unplugStep(loss.target.node), true);
}
