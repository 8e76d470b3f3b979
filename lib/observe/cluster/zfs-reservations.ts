/** Finds the ZFS storages that reserve the full size of a VM's disk. The cluster's list does not include this. */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import { failedReadText, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { NODE_DEADLINE_MS, type ViewDeps } from './view.ts';

/** Reads them only if one of `configs` is a VM's. */
export async function readZfsReservations(
  view: ClusterView,
  configs: readonly ArchivedConfig[],
  { api, signal }: ViewDeps,
): Promise<Reading> {
  const pools = view.storages.filter(({ type }) => type === 'zfspool');
  if (pools.length === 0 || configs.every(({ vm }) => vm === undefined)) return {};
  try {
    const definitions = await api.inspect.storages({
      signal,
      timeoutMs: NODE_DEADLINE_MS,
      settings: ['sparse'],
    });
    const thick = pools.filter((pool) =>
      definitions.some(({ storage, sparse }) => storage === pool.storage && !sparse),
    );
    return { storages: thick.map(({ node, storage }) => ({ node, storage, reservesVmDisks: true })) };
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    // ZFS itself refuses a reservation that does not fit, so the restore may still be tried.
    return { problems: [failedReadText('the storage configuration', error)] };
  }
}
