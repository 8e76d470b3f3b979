/** Checks once a day that each node of a pair can reach the other. Without that, its "no route" would prove nothing. */

import {
  CHECK_INTERVAL_MS,
  isPaired,
  memberKey,
  plugFingerprints,
  plugProblem,
  witnessUrl,
  type PairedCluster,
} from '../../decide/nodes/pair.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { ONBOOT_DELAY_SECONDS } from '../../model/cluster/onboot-delay.ts';
import type { PairCheck } from '../../model/cluster/pair.ts';
import { checkPairMember } from '../../observe/nodes/pair.ts';
import { MINUTE_MS } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';

/** A repaired firewall, privilege or plug setting counts after this time. */
const RETRY_MS = 5 * MINUTE_MS;

export async function checkPairs(context: ActContext, { clusters }: Observation): Promise<void> {
  const { inventory, runtime, state } = context;
  const members = Object.values(inventory.clusters).filter(isPaired);
  await Promise.all(
    members.map(async (cluster) => {
      const { peer } = cluster.pair;
      const view = clusters[cluster.name];
      const key = memberKey(cluster);
      if (view === undefined || !apiResponds(clusters[peer.cluster], peer.node)) return;
      if (!isDue(cluster, view, state.read().pairChecks?.[key], runtime.clock.now())) return;
      const check = await checkPairMember({ ...context, state: state.read() }, cluster, view);
      if (check !== null) await state.update((s) => void ((s.pairChecks ??= {})[key] = check));
    }),
  );
}

function isDue(cluster: PairedCluster, view: ClusterView, last: PairCheck | undefined, now: number): boolean {
  if (last?.plugs.join() !== plugFingerprints(cluster).join()) return true;
  // An old address would always give "no route".
  if (last.url !== witnessUrl(cluster, view.nodes[0]?.ip)) return true;
  const hasPassed =
    last.witness.result === 'online' &&
    plugProblem(cluster, last) === null &&
    (last.onbootDelay ?? 0) >= ONBOOT_DELAY_SECONDS;
  return Math.abs(now - last.at) >= (hasPassed ? CHECK_INTERVAL_MS : RETRY_MS);
}
