/** Estimates how much space backups take. Pure. */

import type { Mount } from '../../model/cluster/guest-config.ts';
import type { GuestView } from '../../model/cluster/observation.ts';
import type { BackupView, StorageView } from '../../model/cluster/storage.ts';
import { isPbsSnapshot, storageOf } from '../../model/cluster/volid.ts';
import { groupBy, sum } from '../../util/lists.ts';

export interface SizedGuest extends Pick<GuestView, 'vmid' | 'type' | 'node' | 'diskUsed'> {
  readonly mounts: readonly Mount[];
  /** The guest's backups on the target storage, newest first. */
  readonly backups: readonly Pick<BackupView, 'volid' | 'size'>[];
}

/**
 * The bytes of one backup of all these guests. A guest's last archive is the best evidence. Without one the estimate is
 * an upper bound, before compression: the size of its disks, but no more than their storage contains.
 */
export function bytesPerRun(guests: readonly SizedGuest[], storages: readonly StorageView[]): number {
  // A backup server lists the nominal size of a VM's disks.
  const lastArchiveSize = ({ backups: [last] }: SizedGuest): number | null =>
    last === undefined || isPbsSnapshot(last.volid) ? null : last.size;
  const volumes = guests
    .filter((guest) => lastArchiveSize(guest) === null)
    .flatMap(({ type, node, diskUsed, mounts }) =>
      mounts
        .filter(({ backup }) => backup)
        .map(({ key, source, bytes }) => ({
          storage: storages.find((storage) => storage.storage === storageOf(source) && storage.node === node),
          // Only a running container reports its use, and only that of its root disk. Size 0 means no limit.
          bytes: (type === 'lxc' && key === 'rootfs' && diskUsed) || bytes || Infinity,
        })),
    );
  const perStorage = [...groupBy(volumes, ({ storage }) => storage)].map(([storage, group]) =>
    Math.min(sum(group.map(({ bytes }) => bytes)), storage?.used ?? Infinity),
  );
  return sum([...guests.map((guest) => lastArchiveSize(guest) ?? 0), ...perStorage]);
}
