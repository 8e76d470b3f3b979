/**
 * The remedies for a node that an operation or a request has found to be lost. They rest on that finding, so each is null
 * once a poll has seen the node online after it. Pure.
 */

import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { advice, type Advice, type Remedy } from '../../model/remedy.ts';
import type { State } from '../../model/state/state.ts';
import {
  allowConfirmation,
  failoverNodeCommand,
  fenceOffCommand,
  ifFailed,
  type Clusters,
  unplugText,
} from './failed-node.ts';
import { unlessLastNode } from './last-node.ts';

export interface Loss {
  readonly inventory: Clusters;
  readonly state: Pick<State, 'lastSeenOnline'>;
  readonly target: Target;
  /** When the node was found to be lost. */
  readonly since: number;
}

function unlessBack(
  { state, target, since }: Loss,
  text: string,
  remedy: Omit<Remedy, 'subject'>,
): Advice | null {
  return (state.lastSeenOnline[nodeKey(target)] ?? 0) > since + MEMBERSHIP_LAG_MS
    ? null
    : unlessLastNode({ state }, target, text, remedy);
}

function quoted(loss: Loss, kind: Remedy['kind'], command: string): Advice | null {
  return unlessBack(loss, `\`${command}\``, { kind, command });
}

export function failOverIfFailed(loss: Loss, isQualified?: boolean): Advice | null {
  const command = failoverNodeCommand(loss.inventory, loss.target, isQualified);
  return ifFailed(advice`if ${loss.target.node} has failed, run ${quoted(loss, 'fail-over', command)}`);
}

export function confirmAgain(loss: Loss): Advice | null {
  const command = quoted(loss, 'fail-over', failoverNodeCommand(loss.inventory, loss.target));
  return ifFailed(advice`if ${loss.target.node} is still powered off, confirm that again with ${command}`);
}

function confirmAfter(loss: Loss, step: string, flags = ''): Advice | null {
  const { inventory, target } = loss;
  const confirm = quoted(loss, 'confirm-off', `proxwarden fence confirm ${nodeKey(target)}${flags}`);
  return advice`${unlessBack(loss, step, { kind: 'power-off' })}, then ${allowConfirmation(inventory, [target])}run ${confirm}`;
}

/** For an operation that cannot end while a copy may be running on the node. */
export function fenceForOperation(loss: Loss): Advice | null {
  const { inventory, target } = loss;
  return fencesOf(inventory, target).some(switchesPower)
    ? advice`run ${quoted(loss, 'power-off', fenceOffCommand(inventory, target))}`
    : confirmAfter(loss, `make sure that ${target.node} is powered off`);
}

/** A fence device that has failed may still report power. */
export function afterFailedFence(loss: Loss): Advice | null {
  return confirmAfter(loss, unplugText(loss.target.node), ' --despite-power');
}
