/** The memory and the disk space that a copy takes on its target. Pure. */
import type { Takes } from '../../model/decision.ts';
import type { Target } from '../../model/inventory.ts';
import { detailOfCopy, diskUsedBy, memoryUsedBy } from '../../model/lookup.ts';
import type { StorageView } from '../../model/storage.ts';
import { containerIn } from '../copies/clusters-and-vmids.ts';
import { diskNeed, type Content } from './disk-space.ts';
import { storageFor } from './mounts.ts';
import type { PlacementInput } from './placement.ts';
import { needKey } from './reservations.ts';

/** The room that a copy will take on its target: memory up to its limit, and disks up to their size, not the archive's. */
export function takesOf(input: PlacementInput, { cluster, node }: Target): Takes {
  const { container, current, memory, config, observation, reserved } = input;
  const { failover } = containerIn(container, cluster);
  const disks: Record<string, number> = {};
  for (const { kind, key, bytes } of config?.mounts ?? []) {
    if (kind !== 'volume') continue;
    const storage = storageFor(failover, key);
    disks[storage] = (disks[storage] ?? 0) + (bytes ?? 0);
  }
  const needs: Takes['needs'] = {};
  for (const storage of observation.clusters[cluster]?.storages ?? []) {
    if (storage.node !== node || disks[storage.storage] === undefined) continue;
    const usedBefore = (storage.used ?? 0) + (reserved.get(needKey(cluster, storage)) ?? 0);
    needs[storage.storage] = { bytes: needOn(cluster, storage, input), node, usedBefore };
  }
  const memoryUsed = usedMemory(input);
  return {
    memory,
    ...(memoryUsed === null ? {} : { memoryUsed }),
    disks,
    needs,
    backups: containerIn(container, current.cluster).backup.storage,
  };
}

export function usedMemory({ current, observation, memoryUsed }: PlacementInput): number | null {
  return memoryUsedBy(observation.clusters[current.cluster], current) ?? memoryUsed ?? null;
}

/** What is known about the data that the copy will get. */
export function contentOf({ backup, current, observation, diskUsed }: PlacementInput): Content {
  return { backup, rootUsed: diskUsedBy(observation.clusters[current.cluster], current) ?? diskUsed ?? null };
}

/** The space that the copy is known to need on a storage. An old copy that it replaces frees up to the size of its disks. */
export function needOn(cluster: string, storage: StorageView, input: PlacementInput): number {
  const { container, config, observation, over = null } = input;
  const need = diskNeed(storage, containerIn(container, cluster).failover, config, contentOf(input));
  const old = over?.node === storage.node ? detailOfCopy(observation, over) : undefined;
  // On LVM, a container's new disks are created before the old ones are deleted.
  if (old === undefined || (storage.type === 'lvm' && old.type !== 'qemu')) return need;
  const freed = old.config.mounts.filter(({ source }) => source.startsWith(`${storage.storage}:`));
  return Math.max(
    freed.reduce((rest, { bytes }) => rest - (bytes || Infinity), need),
    0,
  );
}
