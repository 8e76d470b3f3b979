/**
 * Advice where no fresh observation exists: an operator has named the node as failed, or an operation has just lost it.
 * Pure.
 */

import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { allowConfirmation, failoverNodeCommand, fenceOffCommand, type Clusters } from './failed-node.ts';

export function failOverIfFailed(inventory: Clusters, target: Target, isQualified?: boolean): string {
  return `if ${target.node} has failed, run \`${failoverNodeCommand(inventory, target, isQualified)}\``;
}

export function confirmAgain(inventory: Clusters, target: Target): string {
  return `if ${target.node} is still powered off, confirm that again with \`${failoverNodeCommand(inventory, target)}\``;
}

export function verifyAndConfirm(inventory: Clusters, target: Target): string {
  return `make sure that ${target.node} is powered off, then ${allowConfirmation(inventory, [target])}run \`proxwarden fence confirm ${nodeKey(target)}\``;
}

/** For an operation that cannot end while a copy may be running on the node. */
export function fenceForOperation(inventory: Clusters, target: Target): string {
  return fencesOf(inventory, target).some(switchesPower)
    ? `run \`${fenceOffCommand(inventory, target)}\``
    : verifyAndConfirm(inventory, target);
}

export const HIDDEN_CLUSTER_ADVICE =
  'make that cluster reachable, or verify that it is powered off and run `proxwarden fence confirm NODE`';

/** A fence device that has failed may still report power. */
export function afterFailedFence(inventory: Clusters, target: Target): string {
  return `unplug ${target.node}'s power cord, then ${allowConfirmation(inventory, [target])}run \`proxwarden fence confirm ${nodeKey(target)} --despite-power\``;
}

export function afterPoweredConfirmation(inventory: Clusters, target: Target): string {
  return `run \`${fenceOffCommand(inventory, target)}\` first; if you have verified that the node is powered off, repeat with --despite-power`;
}

export function confirmationWarning(node: string): string {
  return `Nothing proves that ${node} is powered off. If it is only disconnected, its guests still run, and a failover causes split-brain. If in doubt, pull its power cord.`;
}

export function afterDeclinedConfirmation(node: string): string {
  return `power off ${node}, then run the command again`;
}

/** `command` cannot ask, because it has no terminal or executes a plan. */
export function confirmByFlag(command: string, target: Target): string {
  return `make sure that ${target.node} is powered off, then run \`${command} --confirm-off ${nodeKey(target)}\``;
}
