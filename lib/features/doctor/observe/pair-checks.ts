/** Repeats the daily check of each pair, so that predictions use current data. Read-only. */

import { isPaired, memberKey } from '../../../decide/nodes/pair.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { State } from '../../../model/state/state.ts';
import type { ObserveInput } from '../../../observe/input.ts';
import { checkPairMember } from '../../../observe/nodes/pair.ts';

/** Returns the state as the next daily check would leave it. */
export async function withFreshPairChecks(input: ObserveInput, { clusters }: Observation): Promise<State> {
  const { inventory, state } = input;
  const members = Object.values(inventory.clusters).filter(isPaired);
  const checks = await Promise.all(
    members.map(async (cluster) => {
      const view = clusters[cluster.name];
      const { peer } = cluster.pair;
      if (view === undefined || !apiResponds(clusters[peer.cluster], peer.node)) return [];
      const check = await checkPairMember(input, cluster, view);
      return check === null ? [] : [[memberKey(cluster), check] as const];
    }),
  );
  return members.length === 0
    ? state
    : { ...state, pairChecks: { ...state.pairChecks, ...Object.fromEntries(checks.flat()) } };
}
