/** Reads where a cluster's guests are backed up, to compare that with other clusters. */

import { roleOf } from '../../../model/copies/guest-role.ts';
import { hasSeveralStorages } from '../../../model/inventory/backup-storages.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { PveReads } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import type { BackupDirectory } from '../decide/backups/shared-backup-directory.ts';

/**
 * The active storages to which the inventory or an enabled job sends backups of the cluster's guests. Throws PveError.
 */
export async function backupDirectories(
  cluster: string,
  api: PveReads,
  { guests }: Pick<Inventory, 'guests'>,
  options: CallOptions,
): Promise<BackupDirectory[]> {
  const [resources, allJobs] = await Promise.all([api.resources(options), api.inspect.backupJobs(options)]);
  const listed = Object.values(guests).filter((guest) => guest.cluster === cluster);
  const definitions = await api.inspect.storages({
    ...options,
    settings: ['shared', 'location', 'encryptionKey'],
    isNeeded: (id) =>
      allJobs.some(({ enabled, storage }) => enabled && storage === id) ||
      listed.some(({ backup }) => backup.storage === id),
  });
  // A copy from another cluster may keep its vmid. It is the same guest, and belongs in the same directory.
  const ownGuests = resources.guests.filter(
    (guest) => roleOf(guest) !== 'copy' || listed.some((candidate) => candidate.vmid === guest.vmid),
  );
  const found = await Promise.all(
    definitions.map(async (storage): Promise<BackupDirectory[]> => {
      const id = storage.storage;
      const jobs = allJobs.filter((job) => job.enabled && job.storage === id);
      const listedGuests = ownGuests.filter(
        ({ vmid }) =>
          jobs.some((job) => job.guests.includes(vmid)) ||
          // With several storages, ProxWarden avoids those on which another guest uses the vmid.
          listed.some(
            (guest) => guest.vmid === vmid && guest.backup.storage === id && !hasSeveralStorages(guest),
          ),
      );
      const node = resources.storages.find((candidate) => candidate.storage === id && candidate.active)?.node;
      if (listedGuests.length === 0 || node === undefined) return [];
      const backups = await api.backups(node, id, options);
      return [{ cluster, storage, guests: listedGuests, jobs: jobs.map((job) => job.id), backups }];
    }),
  );
  return found.flat();
}
