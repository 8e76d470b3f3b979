/** The remedies that cut a node's power or declare it off. Each is null for a node that works or is needed. Pure. */

import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';
import { advice, joinAdvice, type Advice, type AdvicePart, type Remedy } from '../../model/remedy.ts';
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

function unlessWorking(
  seen: Pick<Observed, 'observation'>,
  target: Target,
  text: string,
  remedy: Omit<Remedy, 'subject'>,
): Advice | null {
  const view = seen.observation.clusters[target.cluster];
  return isWorking(view, target.node) ? null : unlessLastNode(seen, target, text, remedy);
}

export function failoverNodeCommand(
  { clusters }: Clusters,
  target: Target,
  isQualified = Object.keys(clusters).length > 1,
): string {
  return `proxwarden failover --node ${isQualified ? nodeKey(target) : target.node}`;
}

export function fenceOffCommand({ clusters }: Clusters, target: Target): string {
  return `proxwarden fence off ${Object.keys(clusters).length > 1 ? nodeKey(target) : target.node} --yes ${target.node}`;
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
  return steps && { ...steps, remedies: steps.remedies.map((remedy) => ({ ...remedy, ifFailed: true })) };
}

/** A loose cable is likelier than a failure, and is easy to check. */
export function afterCableCheck(node: string, steps: AdvicePart): Advice | null {
  return ifFailed(advice`check the network cable of ${node}; if it is connected, ${steps}`);
}

export function ensureOff(seen: Pick<Observed, 'observation'>, target: Target): Advice | null {
  return unlessWorking(seen, target, `make sure that ${target.node} is powered off`, { kind: 'power-off' });
}

/** For a node that must lose power whatever its plug or its power button do. */
export function unplug(seen: Pick<Observed, 'observation'>, target: Target): Advice | null {
  return unlessWorking(seen, target, unplugText(target.node), { kind: 'power-off' });
}

export function unplugText(node: string): string {
  return `unplug ${node}'s power cord`;
}

/** Also null if the node has no fence that can switch its power. */
export function switchOff(seen: Observed, target: Target): Advice | null {
  if (!fencesOf(seen.inventory, target).some(switchesPower)) return null;
  const command = fenceOffCommand(seen.inventory, target);
  return unlessWorking(seen, target, `run \`${command}\``, { kind: 'power-off', command });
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
  const command = `${failoverNodeCommand(seen.inventory, target, isQualified)}${despitePower ? ' --despite-power' : ''}`;
  return runOn === undefined
    ? unlessWorking(seen, target, `run \`${command}\``, { kind: 'fail-over', command })
    : unlessWorking(seen, target, `run \`${command}\` on ${runOn}`, { kind: 'fail-over', command, runOn });
}

/** For the node that is left of two, and has no quorum. It needs no poll, since that node runs. */
export function continueFrom(inventory: Clusters, survivor: string, target: Target): Advice | null {
  const command = failoverNodeCommand(inventory, target);
  const off = unlessLastNode({ survivor }, target, unplugText(target.node), { kind: 'power-off' });
  return advice`${off}, then ${unlessLastNode({ survivor }, target, `run \`${command}\``, { kind: 'fail-over', command })}`;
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
  const commands = targets.map((target) => {
    const command = `proxwarden fence confirm ${nodeKey(target)}${despitePower(target) ? ' --despite-power' : ''}`;
    return unlessWorking(seen, target, `\`${command}\``, { kind: 'confirm-off', command });
  });
  return advice`${allowConfirmation(seen.inventory, targets)}run ${joinAdvice(commands, ' and ')}`;
}
