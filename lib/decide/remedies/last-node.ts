/**
 * Every step that powers off a failed node, or declares it off, is created here. None is advised for the only node that
 * runs: its API may be stalled, but no guest could move anywhere. Pure.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Advice, Remedy } from '../../model/remedy.ts';
import type { State } from '../../model/state/state.ts';

/** A poll, the record of earlier polls, or both. */
export type NodeKnowledge =
  | { readonly observation: Pick<Observation, 'clusters'>; readonly state?: Pick<State, 'lastSeenOnline'> }
  | { readonly observation?: undefined; readonly state: Pick<State, 'lastSeenOnline'> };

function runsAlone({ observation, state }: NodeKnowledge, target: Target): boolean {
  const view = observation?.clusters[target.cluster];
  if (view?.standalone === false && view.nodes.some(({ online }) => online))
    return view.nodes.every(({ name, online }) => online === (name === target.node));
  // The node was last seen after all others had gone, and this poll sees none of them.
  const { [nodeKey(target)]: seenAt = 0, ...others } = state?.lastSeenOnline ?? {};
  return (
    Object.values(observation?.clusters ?? {}).every(({ endpoints }) => !endpoints.some(({ ok }) => ok)) &&
    Object.keys(others).length > 0 &&
    Object.values(others).every((at) => at < seenAt - MEMBERSHIP_LAG_MS)
  );
}

export function unlessLastNode(
  known: NodeKnowledge,
  target: Target,
  text: string,
  remedy: Omit<Remedy, 'subject'>,
): Advice | null {
  return runsAlone(known, target) ? null : { text, remedies: [{ ...remedy, subject: nodeKey(target) }] };
}
