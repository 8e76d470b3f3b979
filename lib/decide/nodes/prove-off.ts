/** Combines the steps of remedies/ into what proves a node off, for its fences and its cluster's layout. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Gate } from '../../model/decision.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { installedNodes } from '../../state/installed-nodes.ts';
import { advice, joinAdvice, type Advice } from '../../util/advice.ts';
import {
  afterCableCheck,
  allowConfirmation,
  confirmOff,
  ensureOff,
  failOver,
  ifFailed,
  isPlugOn,
  switchOff,
  type Observed,
  unplug,
} from '../remedies/failed-node.ts';
import { fenceDoubt } from './wrong-plug.ts';

interface Known extends Observed {
  readonly state: State;
}

function isPlugUseless({ observation, state }: Known, target: Target): boolean {
  const view = observation.clusters[target.cluster];
  return (
    state.fenced[nodeKey(target)]?.failed !== undefined ||
    (view !== undefined && fenceDoubt(state, view, target.node) !== null)
  );
}

/** For a node that may still be running. */
export function powerOffAdvice(seen: Observed, target: Target): Advice | null {
  return switchOff(seen, target) ?? advice`${ensureOff(seen, target)}, then ${confirmOff(seen, [target])}`;
}

/** For the node that a copy was migrated from; null: there is no such doubt, or that node may not be declared off. */
export function oldNodeAdvice(seen: Observed, old: Target | undefined): Advice | null {
  if (old === undefined) return null;
  return ifFailed(
    advice`bring ${old.node} back online. To continue without it, ${powerOffAdvice(seen, old)}`,
  );
}

/** How to prove that a node is off while its plug is on; null: it is not on. */
export function poweredNodeAdvice(known: Known, target: Target): Advice | null {
  if (!isPlugOn(known, target)) return null;
  return afterCableCheck(
    target.node,
    isPlugUseless(known, target)
      ? advice`${unplug(known, target)}, then ${confirmOff(known, [target], () => true)}`
      : switchOff(known, target),
  );
}

/** A node whose plug is on cannot be confirmed off, and needs no confirmation once the plug is off. */
export function allOffAdvice(seen: Observed, nodes: readonly Target[]): Advice | null {
  const others = nodes.filter((target) => !isPlugOn(seen, target));
  const steps = nodes
    .filter((target) => !others.includes(target))
    .map((target) => ifFailed(advice`if ${target.node} has failed, ${switchOff(seen, target)}`));
  const off = joinAdvice(
    others.map((target) => ensureOff(seen, target)),
    ', ',
  );
  if (others.length > 0) steps.push(advice`${off}, then ${confirmOff(seen, others)}`);
  return joinAdvice(steps, '; ');
}

/**
 * For a node that still votes, although its API and a guest have failed. In a cluster of two, the quorum ends with its
 * power, and `fence confirm` could then record nothing in /etc/pve.
 */
export function hungNodeAdvice(known: Known, target: Target): Advice | null {
  const { inventory, observation, state } = known;
  const [other, third] = (observation.clusters[target.cluster]?.nodes ?? []).filter(
    ({ name }) => name !== target.node,
  );
  const runOn = third === undefined ? installedNodes(state).find((name) => name === other?.name) : undefined;
  const off = switchOff(known, target);
  const allow = off === null ? allowConfirmation(inventory, [target]) : '';
  // The failover is refused until the cluster has noticed the loss.
  return advice`${allow}${off ?? ensureOff(known, target)}, wait 30 s, then ${failOver(known, target, { runOn })}`;
}

/**
 * Marks a failed gate that an operator's confirmation for `target` would pass. If only an older copy is on that node,
 * `failover --node` would find no guest there, so the gate keeps its advice.
 */
export function awaitingConfirmation(
  gate: Gate,
  known: Known & { readonly copies: { readonly current: Target | null } },
  target: Target,
): Gate {
  const { current } = known.copies;
  const confirms = nodeKey(target);
  if (current === null || nodeKey(current) !== confirms) return { ...gate, confirms };
  const isOn = isPlugOn(known, target);
  const steps =
    isOn && isPlugUseless(known, target)
      ? advice`${unplug(known, target)}, then ${failOver(known, target, { despitePower: true })}`
      : advice`${isOn ? advice`${switchOff(known, target)}, ` : ''}${ensureOff(known, target)}, then ${failOver(known, target)}`;
  return { ...gate, confirms, flip: afterCableCheck(target.node, steps) };
}
