/**
 * Amends the proof for an unreachable node whose fence may control another machine, with the reason for the doubt and
 * how an operator can resolve it. Pure.
 */

import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { Proof } from '../../model/decision.ts';
import { listed } from '../../util/text.ts';
import { confirmOffAdvice } from '../nodes/power-off-advice.ts';
import { fenceDoubt } from '../nodes/wrong-plug.ts';
import type { ProofInput } from './evidence.ts';

/**
 * Adds the doubt, if any, to the proof. `asksToConfirm`: the first step to raise the proof is a confirmation for this
 * node alone.
 */
export function withFenceDoubt(proof: Proof, input: ProofInput, asksToConfirm: boolean): Proof {
  const { copy, observation, inventory, state } = input;
  const { cluster, node } = copy;
  const view = observation.clusters[cluster];
  if (proof.level > 1 || view?.nodes.some(({ name, online }) => name === node && !online) !== true)
    return proof;
  const doubt = fenceDoubt(state, view, node);
  if (doubt === null) return proof;
  const places = [nodeKey({ cluster, node }), ...doubt.others];
  const isOn = (place: string): boolean =>
    view.fences.some((read) => read.node === parseNodeKey(place).node && read.power === 'on');
  const message = confirmOffAdvice(inventory, places, isOn);
  const together =
    places.length === 1
      ? `make sure that ${node} is powered off, then ${message}`
      : `check ${listed(places.map((place) => parseNodeKey(place).node))}; if all are powered off, ${message}; otherwise power on those that should be running`;
  return {
    ...proof,
    rests: [...(asksToConfirm ? [`node ${node} does not respond`] : proof.rests), doubt.why],
    raise: asksToConfirm ? proof.raise.with(0, together) : proof.raise,
  };
}
