/**
 * Corrects the status of a backup storage that has just returned. The cluster's list shows it as inactive until the next
 * round of pvestatd. Read-only.
 */

import { isHostDown } from '../../decide/backups/storages.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { withReadings, withViews, type StorageReading } from '../../model/cluster/reading.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { orUnknown } from '../../util/errors.ts';
import type { ObserveInput } from '../input.ts';

/**
 * Asks the nodes about the backup storages of guests that seem to have no active one. That call is slow while a storage
 * is down, so a poll sends it only after this run has listed the storage.
 */
export async function withReturnedStorages(
  input: ObserveInput,
  observation: Observation,
  guests: readonly ProtectedGuest[],
): Promise<Observation> {
  const views = Object.values(observation.clusters).map(async (view) => {
    const storages = await activatedStorages(input, observation, view, guests);
    return storages.length === 0 ? view : withReadings(view, { storages });
  });
  return withViews(observation, ...(await Promise.all(views)));
}

async function activatedStorages(
  { apis, signal, focus, listedStorages = [] }: ObserveInput,
  { clusters }: Observation,
  view: ClusterView,
  guests: readonly ProtectedGuest[],
): Promise<StorageReading[]> {
  const api = apis.get(view.cluster);
  if (api === undefined) return [];
  const places = view.storages.filter((each) => apiResponds(view, each.node) && !isHostDown(each, clusters));
  const inactive = guests.flatMap((guest) => {
    const own = places.filter(({ storage }) => backupStoragesIn(guest, view.cluster).includes(storage));
    return own.some(({ active }) => active) ? [] : own;
  });
  const readings = [...new Set(inactive)]
    .filter(({ storage }) => focus !== undefined || listedStorages.includes(storage))
    .map(async ({ node, storage }): Promise<StorageReading[]> => {
      const activation = api.activateStorage(node, storage, { signal, isCostly: true }).then(() => true);
      return (await orUnknown(activation, signal)) === true
        ? [{ node, storage, active: true, hasReturned: true }]
        : [];
    });
  return (await Promise.all(readings)).flat();
}
