/** Chooses the storage for each disk of a copy, and writes the restore call's parameters for them. Pure. */

import type { ArchivedConfig, Mount } from '../../model/cluster/guest-config.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';

const GIB = 1024 ** 3;

type Failover = ProtectedGuest['failover'];

/** The storage for one disk of the copy: the disk's own setting, or that of the root disk. */
export function storageForDisk(
  { restoreStorage, mountStorage }: Pick<Failover, 'restoreStorage' | 'mountStorage'>,
  key: string,
): string {
  return mountStorage[key] ?? restoreStorage;
}

/**
 * The mount points that the call must name (`rootfs`, `mp0`, …, with their values), or null if Proxmox VE can create
 * all disks as in the archive on one storage. If the call names any, PVE ignores all of the archive's, so the call
 * names them all: volumes are recreated with their size, and host paths are kept only for `restoreVia: shell`.
 * A token must omit them. With `auto` they are added afterward, because a named path is mounted during the extraction.
 */
export function explicitMounts(
  failover: Pick<Failover, 'restoreStorage' | 'mountStorage' | 'restoreVia' | 'runWithout'>,
  { mounts, vm }: Pick<ArchivedConfig, 'mounts' | 'vm'>,
): Readonly<Record<string, string>> | null {
  // A VM's disks are created as in the archive, all on one storage, since the call cannot name them.
  if (vm !== undefined) return null;
  const spread = mounts.some(
    ({ key, kind }) => kind === 'volume' && storageForDisk(failover, key) !== failover.restoreStorage,
  );
  const isDropped = (key: string): boolean =>
    failover.restoreVia === 'api' || failover.runWithout?.includes(key) === true;
  const leftOut = mounts.some(({ key, kind }) => kind !== 'volume' && isDropped(key));
  if (!spread && !leftOut) return null;
  return Object.fromEntries(
    mounts
      .filter(({ key, kind }) => kind === 'volume' || (failover.restoreVia === 'shell' && !isDropped(key)))
      .map((mount) => [mount.key, mountValue(mount, storageForDisk(failover, mount.key))]),
  );
}

/** The value of a mount point, `big:8,mp=/data,backup=1`: `storage:GiB` makes a new volume of that size. */
export function mountValue(
  { key, kind, source, path, bytes, backup, options }: Mount,
  storage: string,
): string {
  const volume = kind === 'volume' ? `${storage}:${formatGib(bytes ?? 0)}` : source;
  const rest = Object.entries(options).map(([name, value]) => `${name}=${value}`);
  return [
    volume,
    ...(key === 'rootfs' ? [] : [`mp=${path}`]),
    ...(backup && key !== 'rootfs' ? ['backup=1'] : []),
    ...rest,
  ].join(',');
}

/** Writes GiB as a decimal number without an exponent. It rounds up, because Proxmox VE rounds down to whole MiB. */
function formatGib(bytes: number): string {
  return (Math.ceil((bytes / GIB) * 1e6) / 1e6).toFixed(6).replace(/\.?0+$/, '');
}
