/** Queries one node of a pair about the other. Read-only. */

import pLimit from 'p-limit';
import {
  isPaired,
  memberKey,
  pairViewOf,
  plugFingerprints,
  witnessUrl,
  type PairedCluster,
} from '../../decide/nodes/pair.ts';
import { readPowerOnBehavior } from '../../fence/power-on-state.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { PairCheck, WitnessReport } from '../../model/cluster/pair.ts';
import type { Cluster } from '../../model/inventory/inventory.ts';
import { isLoopback } from '../../util/address.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ObserveInput } from '../input.ts';

const PARALLEL_REQUESTS = 8;

type PairInput = Pick<ObserveInput, 'apis' | 'runtime' | 'signal' | 'state'>;

/** Asks the peer whether it reaches `url`. */
export function askWitness(
  { apis, signal }: Pick<PairInput, 'apis' | 'signal'>,
  { pair: { peer } }: PairedCluster,
  url: string,
): Promise<WitnessReport> {
  const api = apis.get(peer.cluster);
  return api === undefined
    ? Promise.resolve({ result: 'unclear', detail: `no connection to ${peer.node}` })
    : api.reachFrom(peer.node, url, { signal });
}

/** Adds `pair` to the view of a pair's unresponsive node. The witness is queried only if an action may follow. */
export async function withPairView(
  pending: Promise<ClusterView>,
  cluster: Cluster,
  input: PairInput & Pick<ObserveInput, 'inventory' | 'focus'>,
): Promise<ClusterView> {
  if (!isPaired(cluster)) return pending;
  const { inventory, state, runtime, focus } = input;
  const known = state.clusters[cluster.name];
  const isDue =
    focus !== undefined ||
    Object.values(inventory.guests).some(({ name, failureThreshold }) => {
      const record = state.containers[name];
      return record?.current?.cluster === cluster.name && record.failures + 1 >= failureThreshold;
    });
  const url = state.pairChecks?.[memberKey(cluster)]?.url ?? witnessUrl(cluster, known?.nodes[0]?.ip);
  const ask = (): Promise<WitnessReport> | undefined => (isDue ? askWitness(input, cluster, url) : undefined);
  // Both requests take seconds; run in sequence, they would make the reads too old for a proof.
  const [view, early] = await Promise.all([pending, known?.silent === undefined ? undefined : ask()]);
  if (view.remembered === undefined || !view.standalone) return view;
  const witness = early ?? (await ask());
  const host = (await runtime.machine?.()) ?? { addresses: [], macs: [] };
  return {
    ...view,
    pair: { ...pairViewOf(cluster, state, host), ...(witness === undefined ? {} : { witness }) },
  };
}

/** The daily check of a node that responds; null: it could not be completed, and is inconclusive. */
export async function checkPairMember(
  input: PairInput,
  cluster: PairedCluster,
  view: ClusterView,
): Promise<PairCheck | null> {
  const { apis, runtime, signal, state } = input;
  const api = apis.get(cluster.name);
  const node = view.nodes.find(({ name }) => name === cluster.pair.node);
  if (api === undefined || node === undefined || view.via === null || !view.standalone) return null;
  const url = witnessUrl(cluster, node.ip);
  const limit = pLimit(PARALLEL_REQUESTS);
  try {
    const [witness, plugs] = await Promise.all([
      askWitness(input, cluster, url),
      readPowerOnBehavior(cluster.nodes[node.name]?.fence ?? [], runtime, signal),
    ]);
    // Checked afterwards, so that a node that has just failed is not mistaken for one that the witness can never reach.
    if (!(await api.nodeAnswers(node.name, { signal }))) return null;
    const [onbootDelay, ...details] = await Promise.all([
      api.inspect.onbootDelay(node.name, { signal }),
      ...view.guests.map(({ vmid }) => limit(() => api.guestDetail(node.name, vmid, { signal }))),
    ]);
    const checked = Object.values(state.containers).flatMap(({ identity }) =>
      identity?.cluster === cluster.name ? (identity.asked ?? []) : [],
    );
    const addresses = [node.ip ?? [], details.flatMap(({ ips }) => ips), checked].flat();
    return {
      at: runtime.clock.now(),
      url,
      witness,
      plugs: plugFingerprints(cluster),
      ...plugs,
      addresses: [...new Set(addresses)].filter((address) => !isLoopback(address)),
      macs: details.flatMap(({ macs }) => macs),
      onbootDelay,
    };
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return null;
  }
}
