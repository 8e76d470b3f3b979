/** Lists the archives that take the space of a node's disk, for the advice on freeing it. Read-only. */

import { spareArchives } from '../../decide/backups/archive-space.ts';
import type { NodeStorage } from '../../decide/backups/keepers.ts';
import { sharesSpace } from '../../decide/space/account.ts';
import type { GuestView } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { PveReads } from '../../pve/api.ts';
import { orUnknown } from '../../util/errors.ts';

export interface DiskArchives {
  /** Those on the node, and on the storages of the other nodes. */
  readonly all: readonly BackupView[];
  /** Those on the disk of `place` that a newer one replaces. */
  readonly spare: readonly BackupView[];
  /** The storages on that disk. */
  readonly storages: readonly string[];
  readonly guests: readonly GuestView[];
}

/** Reads the storages of these guests. What cannot be read is left out, so that the advice names less. */
export async function readDiskArchives(
  api: PveReads | undefined,
  protectedGuests: readonly ProtectedGuest[],
  place: NodeStorage,
  signal: AbortSignal | undefined,
): Promise<DiskArchives> {
  const { guests = [], storages = [] } = (api && (await orUnknown(api.resources({ signal }), signal))) ?? {};
  const disk = storages.find(({ node, storage }) => node === place.node && storage === place.storage);
  if (api === undefined || disk === undefined) return { all: [], spare: [], storages: [], guests };
  const listed = protectedGuests.flatMap((guest) => backupStoragesIn(guest, guest.cluster));
  const ofJobs = protectedGuests.flatMap(({ backup }) => backup.copy?.from ?? []);
  const isOnlyOn = (id: string): boolean => storages.filter(({ storage }) => storage === id).length === 1;
  const lists = await Promise.all(
    storages
      .filter(({ active, shared, storage }) => active && !shared && [...listed, ...ofJobs].includes(storage))
      .filter(({ node, storage }) => node === place.node || isOnlyOn(storage))
      .map(async (view) => ({
        view,
        archives: (await orUnknown(api.backups(view.node, view.storage, { signal }), signal)) ?? [],
      })),
  );
  const all = lists.flatMap(({ archives }) => archives);
  const onDisk = lists.filter(({ view }) => view.node === place.node && sharesSpace(disk, view));
  return {
    all,
    // A keeper's archive has to survive the guest's node, so a newer one elsewhere does not replace it.
    spare: onDisk.flatMap(({ view, archives }) =>
      spareArchives(archives, ofJobs.includes(view.storage) ? all : archives),
    ),
    storages: onDisk.map(({ view }) => view.storage),
    guests,
  };
}
