/** The advice for the guests of a failed node. One command confirms that the node is off and moves them all. Pure. */

import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Gate } from '../../model/decision.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { confirmOffAdvice, inspectNodeAdvice } from './power-off-advice.ts';
import { fenceDoubt } from './wrong-plug.ts';

type Clusters = Pick<Inventory, 'clusters'>;

function nodeArgument({ clusters }: Clusters, { cluster, node }: Target): string {
  return Object.keys(clusters).length > 1 ? nodeKey({ cluster, node }) : node;
}

export function failoverNodeCommand(inventory: Clusters, target: Target): string {
  return `proxwarden failover --node ${nodeArgument(inventory, target)}`;
}

/** A confirmation is refused while the node's plug is on. The command that turns it off; null: it is not on. */
export function plugOffCommand(
  inventory: Clusters,
  { clusters }: Observation,
  target: Target,
): string | null {
  const { cluster, node } = target;
  const isOn = clusters[cluster]?.fences.some((read) => read.node === node && read.power === 'on') === true;
  return isOn && fencesOf(inventory, target).some(switchesPower)
    ? `proxwarden fence off ${nodeArgument(inventory, target)} --yes ${node}`
    : null;
}

interface Known {
  readonly inventory: Clusters;
  readonly observation: Observation;
  readonly state: State;
}

interface WaitingGuest extends Known {
  readonly copies: { readonly current: Target | null };
}

function isPlugUseless({ observation, state }: Known, target: Target): boolean {
  const view = observation.clusters[target.cluster];
  return (
    state.fenced[nodeKey(target)]?.failed !== undefined ||
    (view !== undefined && fenceDoubt(state, view, target.node) !== null)
  );
}

/** How to prove that a node is off while its plug is on; null: it is not on. */
export function poweredNodeAdvice(input: Known, target: Target): string | null {
  const plugOff = plugOffCommand(input.inventory, input.observation, target);
  if (plugOff === null) return null;
  return inspectNodeAdvice(
    target.node,
    isPlugUseless(input, target)
      ? `pull the power cord of ${target.node}, then ${confirmOffAdvice(input.inventory, [nodeKey(target)], () => true)}`
      : `run \`${plugOff}\``,
  );
}

/**
 * Marks a failed gate that an operator's confirmation for `target` would pass. If only an older copy is on that node,
 * `failover --node` would find no guest there, so the gate keeps its advice.
 */
export function awaitingConfirmation(gate: Gate, input: WaitingGuest, target: Target): Gate {
  const { inventory, observation, copies } = input;
  const { cluster, node } = target;
  const confirms = nodeKey({ cluster, node });
  if (copies.current?.cluster !== cluster || copies.current.node !== node) return { ...gate, confirms };
  const command = failoverNodeCommand(inventory, target);
  const plugOff = plugOffCommand(inventory, observation, target);
  const steps =
    plugOff !== null && isPlugUseless(input, target)
      ? `pull the power cord of ${node}, then run \`${command} --despite-power\``
      : `${plugOff === null ? '' : `run \`${plugOff}\`, `}make sure that ${node} is powered off, then run \`${command}\``;
  return { ...gate, confirms, flip: inspectNodeAdvice(node, steps) };
}
