/** Replies at a terminal to an operator who has named the node as failed or asked to fence it. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { allowConfirmation, confirmStep, ensureOffStep, fenceOffStep, type Clusters } from './failed-node.ts';

export function verifyAndConfirm(inventory: Clusters, target: Target): Advice {
  return advice`${ensureOffStep(target.node)}, then ${allowConfirmation(inventory, [target])}run ${confirmStep(target)}`;
}

export function afterPoweredConfirmation(inventory: Clusters, target: Target): Advice {
  return advice`run ${fenceOffStep(inventory, target)} first; if you have verified that the node is powered off, repeat with --despite-power`;
}

export function confirmationWarning(node: string): string {
  return `Nothing proves that ${node} is powered off. If it is only disconnected, its guests still run, and a failover causes split-brain. If in doubt, pull its power cord.`;
}

export function afterDeclinedConfirmation(node: string): string {
  return `power off ${node}, then run the command again`;
}

/** `command` cannot ask, because it has no terminal or executes a plan. */
export function confirmByFlag(command: string, target: Target): Advice {
  const confirming = shellStep(`${command} --confirm-off ${nodeKey(target)}`, 'confirm-off');
  return advice`${ensureOffStep(target.node)}, then run ${confirming}`;
}
