/** Notices between two daily checks that a frequent job has left out a guest, with one listing per storage. Read-only. */

import { isFrequentStorage } from '../../../model/cluster/frequent-storage.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import { backupStoragesIn } from '../../../model/inventory/backup-storages.ts';
import { nodesWithStorage } from '../../../observe/backups/backups.ts';
import type { ObserveInput } from '../../../observe/input.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { hasJustFallenBehind } from '../decide/backups/backup-gaps.ts';

const FIVE_MINUTES_MS = 5 * MINUTE_MS;

export interface WatchedStorage {
  readonly cluster: string;
  readonly storage: string;
  readonly everyMs: number;
  /** The current copies whose backups go there. */
  readonly vmids: number[];
}

/** The storages of frequent jobs. That of the five-minute job is known by its name, even before the first daily check. */
export function watchedStorages({
  inventory,
  state,
}: Pick<ObserveInput, 'inventory' | 'state'>): WatchedStorage[] {
  const watched = new Map<string, WatchedStorage>();
  for (const guest of Object.values(inventory.guests)) {
    const current = state.containers[guest.name]?.current;
    if (guest.mode !== 'protect' || current == null) continue;
    const { cluster, vmid } = current;
    for (const storage of backupStoragesIn(guest, cluster)) {
      const key = `${cluster}/${storage}`;
      const everyMs = state.frequentJobs?.[key] ?? (isFrequentStorage(storage) ? FIVE_MINUTES_MS : null);
      if (everyMs === null) continue;
      const entry = watched.get(key) ?? { cluster, storage, everyMs, vmids: [] };
      entry.vmids.push(vmid);
      watched.set(key, entry);
    }
  }
  return [...watched.values()];
}

/** Whether a guest's backups have stopped. Null: no node can list the storage. */
export async function hasLateBackups(
  { apis, signal }: Pick<ObserveInput, 'apis' | 'signal'>,
  { clusters, at: now }: Observation,
  { cluster, storage, everyMs, vmids }: WatchedStorage,
): Promise<boolean | null> {
  const view = clusters[cluster];
  const api = apis.get(cluster);
  const [node] = view === undefined ? [] : nodesWithStorage(view, storage).nodes;
  if (api === undefined || node === undefined) return null;
  try {
    const backups = await api.backups(node, storage, { signal, isCostly: true });
    return vmids.some((vmid) => hasJustFallenBehind(backups, { vmid, everyMs, now }));
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return null;
  }
}
