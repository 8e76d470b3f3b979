/**
 * Finds containers whose data may not fit into their own disks elsewhere. A ZFS subvolume's size counts compressed
 * bytes, and a restore creates disks of the same size. Pure.
 */

import type { ArchivedConfig, Mount } from '../../model/cluster/guest-config.ts';
import type { StorageView } from '../../model/cluster/storage.ts';
import { isPbsSnapshot } from '../../model/cluster/volid.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { chained, guestStep } from '../../model/steps/steps.ts';
import { advice } from '../../util/advice.ts';
import { formatSize } from '../../util/units.ts';
import { isCompressing, isOnZfs, type RestoreContent } from './disk-space.ts';
import { capacityWarning, issueOfSource, type RestoreIssue } from './issue.ts';
import { storageForDisk } from './mounts.ts';

const GIB = 1024 ** 3;
/** The share of a disk that its file system leaves for data, with a margin. */
const USABLE_SHARE = 0.85;

type Guest = Pick<ProtectedGuest, 'vmid' | 'failover'>;

/**
 * The ZFS subvolumes that one node would restore without compression, and the size of all backed-up volumes together.
 * Null: there are none, or a volume without a size may hold any share of the backup.
 */
export function decompressedVolumes(
  { failover }: Guest,
  config: ArchivedConfig | null,
  storages: readonly StorageView[],
): { readonly volumes: readonly Mount[]; readonly bytes: number; readonly isAll: boolean } | null {
  const saved = (config?.mounts ?? []).filter(({ kind, backup }) => kind === 'volume' && backup);
  const plain = saved.filter(({ key }) =>
    storages.some((storage) => storage.storage === storageForDisk(failover, key) && !isCompressing(storage)),
  );
  const volumes = plain.filter(isOnZfs);
  if (volumes.length === 0 || saved.some(({ bytes }) => !bytes)) return null;
  const bytes = saved.reduce((sum, volume) => sum + (volume.bytes ?? 0), 0);
  return { volumes, bytes, isAll: plain.length === saved.length };
}

/** Blocks a restore that is known not to fit, and warns of one that may not. `storages`: those of the target node. */
export function compressedVolumeIssues(
  guest: Guest,
  config: ArchivedConfig | null,
  storages: readonly StorageView[],
  backup: RestoreContent['backup'],
): RestoreIssue[] {
  const found = decompressedVolumes(guest, config, storages);
  if (found === null || backup === null) return [];
  // A backup server's size includes the holes of sparse files, so it proves nothing.
  const dataBytes = isPbsSnapshot(backup.volid) ? backup.size : backup.unpackedBytes;
  if (dataBytes === undefined || dataBytes <= found.bytes * USABLE_SHARE) return [];
  const growth = `+${Math.ceil((dataBytes / USABLE_SHARE - found.bytes) / GIB)}G`;
  const resize = chained(
    found.volumes.map(({ key }) => guestStep({ vmid: guest.vmid }, 'resize', `${key} ${growth}`)),
  );
  const fix = advice`run ${resize} on its node, then create a new backup`;
  const isProven = found.isAll && (backup.unpackedBytes ?? 0) > found.bytes;
  const what = `its backup contains ${formatSize(dataBytes)}, which ${isProven ? 'does' : 'may'} not fit into its disks of ${formatSize(found.bytes)} without ZFS compression`;
  const issue = issueOfSource(what, fix, 'set failover.restoreStorage to a ZFS storage');
  return [isProven ? issue : capacityWarning(what, issue.fix)];
}
