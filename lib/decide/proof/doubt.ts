/** The proof for a silent node whose fence may belong to another machine: it says why, and how a person can settle it. Pure. */
import type { Proof } from '../../model/decision.ts';
import { nodeAt } from '../../model/node.ts';
import { listed } from '../../text.ts';
import { sayOff } from '../nodes/say-off.ts';
import { doubtOf } from '../nodes/wrong-plug.ts';
import type { ProofInput } from './evidence.ts';

/** Returns the proof with that doubt, if there is one. `asksToConfirm`: its first way up is a confirmation for that node alone. */
export function withDoubt(proof: Proof, input: ProofInput, asksToConfirm: boolean): Proof {
  const { incarnation, observation, inventory, state } = input;
  const { cluster, node } = incarnation;
  const view = observation.clusters[cluster];
  if (proof.level > 1 || view?.nodes.some(({ name, online }) => name === node && !online) !== true)
    return proof;
  const doubt = doubtOf(state, view, node);
  if (doubt === null) return proof;
  const places = [`${cluster}/${node}`, ...doubt.others];
  const isOn = (place: string): boolean =>
    view.fences.some((read) => read.node === nodeAt(place).node && read.power === 'on');
  const said = sayOff(inventory, places, isOn);
  const together =
    places.length === 1
      ? `make sure that ${node} is off, then ${said}`
      : `look at ${listed(places.map((place) => nodeAt(place).node))}: if all of them are off, ${said}; else give power back to those that should run`;
  return {
    ...proof,
    rests: [...(asksToConfirm ? [`node ${node} is silent`] : proof.rests), doubt.why],
    raise: asksToConfirm ? proof.raise.with(0, together) : proof.raise,
  };
}
