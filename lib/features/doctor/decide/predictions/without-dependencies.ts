/** Simulates the failure of a node together with the dependencies that it provides. Pure. */

import type { HostPath } from '../../../../model/cluster/host-settings.ts';
import type { ClusterView, Observation } from '../../../../model/cluster/observation.ts';
import { fenceName } from '../../../../model/inventory/fence.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
import { probeHost } from '../../../../model/inventory/probe.ts';
import { hostsOfFence, type Dependency } from '../dependencies/dependencies.ts';
import type { DoctorFacts } from '../facts.ts';
import { asUnresponsive, simulateNodeFailure, type Simulation } from './simulate.ts';
import { viewWithoutQuorum } from './without-node.ts';

const NO_RESPONSE = 'no response';

/** The returned `inventory` omits lost fences: `decide` relies on every configured fence, and fencing would fail. */
export function simulateLosses(
  inventory: Inventory,
  facts: DoctorFacts,
  { cluster, node }: { readonly cluster: string; readonly node: string },
  lost: readonly Dependency[],
): Simulation & { readonly inventory: Inventory } {
  const reduced = {
    ...inventory,
    clusters: mapValues(inventory.clusters, (own) => withoutFences(own, lost)),
  };
  const clusters = mapValues(facts.clusters, (own, name) =>
    has(lost, 'qdevice', name, '') ? { ...own, qdevice: { state: NO_RESPONSE, host: '' } } : own,
  );
  const { observation, state } = simulateNodeFailure(reduced, { ...facts, clusters }, cluster, node);
  return { inventory: reduced, state, observation: observationWithout(observation, reduced, lost) };
}

function observationWithout(
  observation: Observation,
  inventory: Inventory,
  lost: readonly Dependency[],
): Observation {
  const storages = lost.flatMap(({ kind, cluster, name }) =>
    kind === 'storage' && cluster !== null
      ? [{ cluster, storage: name, why: `${name}: ${NO_RESPONSE}` }]
      : [],
  );
  return {
    ...observation,
    canaries: observation.canaries.map((result) =>
      lost.some(({ kind, name }) => kind === 'canary' && name === result.probe)
        ? asUnresponsive(result)
        : result,
    ),
    probes: { ...observation.probes, ...unresolvedChecks(observation, inventory, lost) },
    clusters: mapValues(observation.clusters, (view) => viewWithout(view, inventory, lost)),
    backups: observation.backups.filter(({ cluster, storage }) => !has(lost, 'storage', cluster, storage)),
    unlisted: [...(observation.unlisted ?? []), ...storages],
  };
}

/** A check whose name cannot be resolved does not show that its address is silent. */
function unresolvedChecks(
  { probes }: Observation,
  { guests }: Inventory,
  lost: readonly Dependency[],
): Observation['probes'] {
  const checks = lost.filter(({ kind }) => kind === 'check');
  const hosts = new Set(checks.map(({ host }) => host));
  return Object.fromEntries(
    checks.map(({ name }) => [
      name,
      (probes[name] ?? []).map((result) =>
        guests[name]?.checks.some((check) => check.label === result.probe && hosts.has(probeHost(check))) ===
        true
          ? { ...asUnresponsive(result), unknown: true }
          : result,
      ),
    ]),
  );
}

function viewWithout(view: ClusterView, inventory: Inventory, lost: readonly Dependency[]): ClusterView {
  const { cluster } = view;
  // Without the ProxWarden host, no endpoint is queried.
  const isGone = (endpoint: string): boolean =>
    has(lost, 'host', null, '') || has(lost, 'endpoint', cluster, endpoint);
  const responding = view.endpoints.filter(({ ok }) => ok);
  if (responding.length > 0 && responding.every(({ endpoint }) => isGone(endpoint)))
    return viewWithoutQuorum(view, NO_RESPONSE, isGone);
  const isLostFence = ({ node, driver }: ClusterView['fences'][number]): boolean =>
    has(lost, 'fence', cluster, node) &&
    inventory.clusters[cluster]?.nodes[node]?.fence.some((fence) => fenceName(fence) === driver) !== true;
  const afterLoss = (path: HostPath): HostPath =>
    lost.some(({ kind, name }) => kind === 'share' && name === path.share) ? { state: 'unresponsive' } : path;
  return {
    ...view,
    nodes: view.nodes.map((node) =>
      node.paths == null ? node : { ...node, paths: mapValues(node.paths, afterLoss) },
    ),
    storages: view.storages.map((storage) =>
      has(lost, 'storage', cluster, storage.storage) ? { ...storage, active: false } : storage,
    ),
    fences: view.fences.filter((reading) => !isLostFence(reading)),
  };
}

function withoutFences(cluster: Cluster, lost: readonly Dependency[]): Cluster {
  const hosts = new Set(lost.flatMap(({ kind, host }) => (kind === 'fence' ? [host] : [])));
  return {
    ...cluster,
    nodes: mapValues(cluster.nodes, (node) => ({
      ...node,
      // A list that becomes empty must not get the default.
      hasNoFence: node.fence.length > 0 ? (true as const) : node.hasNoFence,
      fence: node.fence.filter((fence) => !hostsOfFence(fence).some((host) => hosts.has(host))),
    })),
  };
}

function has(
  lost: readonly Dependency[],
  kind: Dependency['kind'],
  cluster: string | null,
  name: string,
): boolean {
  return lost.some((loss) => loss.kind === kind && loss.cluster === cluster && loss.name === name);
}

function mapValues<T>(
  record: Readonly<Record<string, T>>,
  change: (value: T, key: string) => T,
): Record<string, T> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value, key)]));
}
