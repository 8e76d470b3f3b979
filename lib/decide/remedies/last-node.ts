/**
 * Every step that powers off a failed node, or declares it off, is created here. None is advised unless other nodes could
 * continue without that one: its API may only be stalled, and no guest could move anywhere. Pure.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import type { Step } from '../../util/advice.ts';

/** A poll, the record of earlier polls, or another node that is known to run. */
export type NodeKnowledge =
  | { readonly observation: Pick<Observation, 'clusters'> }
  | { readonly state: Pick<State, 'lastSeenOnline'> }
  | { readonly survivor: string };

function canContinueWithout(known: NodeKnowledge, target: Target): boolean {
  if ('observation' in known) return showsOtherNodes(known.observation, target);
  if ('survivor' in known) return known.survivor !== target.node;
  const { [nodeKey(target)]: seenAt = 0, ...rest } = known.state.lastSeenOnline;
  const others = Object.values(rest);
  return others.length === 0 || others.some((at) => at >= seenAt - MEMBERSHIP_LAG_MS);
}

function showsOtherNodes({ clusters }: Pick<Observation, 'clusters'>, { cluster, node }: Target): boolean {
  const members = clusters[cluster]?.nodes ?? [];
  const voters = members.flatMap(({ name, online }) => (online ? [name] : []));
  // Its vote may be the last that quorum needs. Only the remaining node of two can get quorum alone.
  if (members.length > 2 && voters.includes(node)) return (voters.length - 1) * 2 > members.length;
  return Object.values(clusters).some((view) =>
    [
      ...view.nodes.flatMap(({ name, online }) => (online ? [name] : [])),
      ...view.endpoints.flatMap((endpoint) => (endpoint.ok ? [endpoint.node] : [])),
    ].some((name) => view.cluster !== cluster || name !== node),
  );
}

export function unlessLastNode(known: NodeKnowledge, target: Target, step: Step): Step | null {
  return canContinueWithout(known, target) ? { ...step, subject: nodeKey(target) } : null;
}
