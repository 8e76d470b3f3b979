/** The remedies that cut a node's power or declare it off. Each is null for a node that works or is needed. Pure. */

import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';
import { proxwarden, withFlags } from '../../model/steps/actions.ts';
import { onNode } from '../../model/steps/steps.ts';
import { advice, joinAdvice, mapAdvice, type Advice, type Step } from '../../util/advice.ts';
import { unlessLastNode } from './last-node.ts';

export type Clusters = Pick<Inventory, 'clusters'>;

export interface Observed {
  readonly inventory: Clusters;
  readonly observation: Pick<Observation, 'clusters'>;
}

/** Whether the node responds, and is not cut off from its cluster. */
export function isWorking(view: ClusterView | undefined, node: string): boolean {
  return (
    view !== undefined &&
    isNodeOnline(view, node) &&
    !view.nodes.some(({ name, online }) => name === node && !online)
  );
}

function unlessWorking(seen: Pick<Observed, 'observation'>, target: Target, step: Step): Step | null {
  const view = seen.observation.clusters[target.cluster];
  return isWorking(view, target.node) ? null : unlessLastNode(seen, target, step);
}

export function failoverNodeStep(
  { clusters }: Clusters,
  target: Target,
  isQualified = Object.keys(clusters).length > 1,
): Step {
  return proxwarden('failover', [], { node: isQualified ? nodeKey(target) : target.node });
}

export function fenceOffStep({ clusters }: Clusters, target: Target): Step {
  const name = Object.keys(clusters).length > 1 ? nodeKey(target) : target.node;
  return proxwarden('fence off', name, { yes: target.node });
}

/** A confirmation is refused while the node's plug is on. */
export function isPlugOn({ inventory, observation }: Observed, target: Target): boolean {
  const reads = observation.clusters[target.cluster]?.fences ?? [];
  return (
    reads.some(({ node, power }) => node === target.node && power === 'on') &&
    fencesOf(inventory, target).some(switchesPower)
  );
}

/** Marks the steps of a sentence that first has the operator check whether the node has failed. */
export function ifFailed(steps: Advice | null): Advice | null {
  return steps === null ? null : mapAdvice(steps, { step: (step) => ({ ...step, ifFailed: true }) });
}

/** A loose cable is likelier than a failure, and is easy to check. */
export function afterCableCheck(node: string, steps: Advice | null): Advice | null {
  return ifFailed(advice`check the network cable of ${node}; if it is connected, ${steps}`);
}

export function ensureOff(seen: Pick<Observed, 'observation'>, target: Target): Advice | null {
  return advice`${unlessWorking(seen, target, ensureOffStep(target.node))}`;
}

/** For a node that must lose power whatever its plug or its power button do. */
export function unplug(seen: Pick<Observed, 'observation'>, target: Target): Advice | null {
  return advice`${unlessWorking(seen, target, unplugStep(target.node))}`;
}

export function unplugStep(node: string): Step {
  return { harm: 'power-off', byHand: `unplug ${node}'s power cord` };
}

export function ensureOffStep(node: string): Step {
  return { harm: 'power-off', byHand: `make sure that ${node} is powered off` };
}

export function confirmStep(target: Target, despitePower = false): Step {
  return proxwarden('fence confirm', nodeKey(target), { 'despite-power': despitePower });
}

/** Also null if the node has no fence that can switch its power. */
export function switchOff(seen: Observed, target: Target): Advice | null {
  if (!fencesOf(seen.inventory, target).some(switchesPower)) return null;
  return advice`run ${unlessWorking(seen, target, fenceOffStep(seen.inventory, target))}`;
}

interface FailOverOptions {
  readonly runOn?: string | undefined;
  readonly despitePower?: boolean;
  /** The node is named with its cluster. Default: if the inventory has several. */
  readonly isQualified?: boolean;
}

/** The command asks whether the node is off, and moves all its guests. */
export function failOver(
  seen: Observed,
  target: Target,
  { runOn, despitePower = false, isQualified }: FailOverOptions = {},
): Advice | null {
  const step = withFlags(failoverNodeStep(seen.inventory, target, isQualified), {
    'despite-power': despitePower,
  });
  return advice`run ${unlessWorking(seen, target, runOn === undefined ? step : onNode(runOn, step))}`;
}

/** For the node that is left of two, and has no quorum. It needs no poll, since that node runs. */
export function continueFrom(inventory: Clusters, survivor: string, target: Target): Advice | null {
  const off = unlessLastNode({ survivor }, target, unplugStep(target.node));
  return advice`${off}, then run ${unlessLastNode({ survivor }, target, failoverNodeStep(inventory, target))}`;
}

/** The start of a sentence, for nodes whose fences accept no confirmation yet; empty: all accept one. */
export function allowConfirmation(inventory: Clusters, targets: readonly Target[]): string {
  const lacking = targets.filter(
    (target) => !fencesOf(inventory, target).some(({ driver }) => driver === 'manual'),
  );
  return lacking.length === 0
    ? ''
    : `add \`- manual\` to the fence of ${lacking.map(nodeKey).join(' and ')} in the inventory and `;
}

/** Records a confirmation, and moves nothing. `despitePower`: a fence of that node reports "on", but is not trusted. */
export function confirmOff(
  seen: Observed,
  targets: readonly Target[],
  despitePower: (target: Target) => boolean = () => false,
): Advice | null {
  const commands = targets.map((target) =>
    unlessWorking(seen, target, confirmStep(target, despitePower(target))),
  );
  return advice`${allowConfirmation(seen.inventory, targets)}run ${joinAdvice(commands, ' and ')}`;
}
