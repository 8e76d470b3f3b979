/** Finds a way to a guest's backups while its own cluster has no quorate node. Read-only. */

import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { viewThrough } from '../cluster/view.ts';
import type { ObserveInput } from '../input.ts';

/**
 * The view of a node of `cluster` that responds without quorum, else that of another cluster among the guest's targets.
 * Null: there is neither. Its configs may be outdated, so use it only to read storages.
 */
export async function viewForBackups(
  { inventory, apis, runtime, signal }: Pick<ObserveInput, 'inventory' | 'apis' | 'runtime' | 'signal'>,
  { clusters }: Observation,
  guest: ProtectedGuest,
  cluster: string,
): Promise<ClusterView | null> {
  const [api, settings] = [apis.get(cluster), inventory.clusters[cluster]];
  const responding = clusters[cluster]?.endpoints.find(({ ok }) => ok);
  if (responding !== undefined && api !== undefined && settings !== undefined) {
    api.useEndpoint(responding.endpoint);
    const endpoint = await api.endpointView(responding.endpoint, { signal });
    const view = endpoint.ok
      ? await viewThrough({ api, cluster: settings, runtime, signal }, endpoint)
      : null;
    if (view?.via != null) return view;
  }
  const others = [guest.cluster, ...guest.nodes.map((target) => target.cluster)];
  return others.map((name) => clusters[name]).find((view) => view?.via != null) ?? null;
}
