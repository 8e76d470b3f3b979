/** Finds the ZFS storages that reserve the full size of a VM's disk. The cluster's list does not include this. */
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { NODE_DEADLINE_MS, type ViewDeps } from './view.ts';

/** Marks those storages in the view, if one of `configs` is a VM's. */
export async function addZfsReservations(
  view: ClusterView,
  configs: readonly ArchivedConfig[],
  { api, signal }: ViewDeps,
): Promise<void> {
  const pools = view.storages.filter(({ type }) => type === 'zfspool');
  if (pools.length === 0 || configs.every(({ vm }) => vm === undefined)) return;
  try {
    const definitions = await api.inspect.storages({ signal, timeoutMs: NODE_DEADLINE_MS });
    for (const pool of pools)
      if (definitions.some(({ storage, sparse }) => storage === pool.storage && !sparse))
        pool.reservesVmDisks = true;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    // ZFS itself refuses a reservation that does not fit, so the restore may still be tried.
    view.problems.push(`cannot read the storage configuration: ${messageOf(error)}`);
  }
}
