/**
 * Amends the proof for an unreachable node whose fence may control another machine, with the reason for the doubt and
 * how an operator can resolve it. Pure.
 */

import { parseNodeKey } from '../../model/cluster/node-key.ts';
import type { Proof } from '../../model/decision.ts';
import { advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { fenceDoubt } from '../nodes/wrong-plug.ts';
import { confirmOff, ensureOff } from '../remedies/failed-node.ts';
import type { ProofInput } from './evidence.ts';

/**
 * Adds the doubt, if any, to the proof. `asksToConfirm`: the first step to raise the proof is a confirmation for this
 * node alone.
 */
export function withFenceDoubt(proof: Proof, input: ProofInput, asksToConfirm: boolean): Proof {
  const { copy, observation, state } = input;
  const { cluster, node } = copy;
  const view = observation.clusters[cluster];
  if (proof.level > 1 || view?.nodes.some(({ name, online }) => name === node && !online) !== true)
    return proof;
  const doubt = fenceDoubt(state, view, node);
  if (doubt === null) return proof;
  const targets = [copy, ...doubt.others.map(parseNodeKey)];
  const confirm = confirmOff(input, targets, (target) =>
    view.fences.some((read) => read.node === target.node && read.power === 'on'),
  );
  const together =
    targets.length === 1
      ? advice`${ensureOff(input, copy)}, then ${confirm}`
      : advice`check ${listed(targets.map((target) => target.node))}; if all are powered off, ${confirm}; otherwise power on those that should be running`;
  return {
    ...proof,
    rests: [...(asksToConfirm ? [`node ${node} does not respond`] : proof.rests), doubt.why],
    ...(asksToConfirm && together !== null ? { raise: proof.raise.with(0, together) } : {}),
  };
}
