/** The load of a guest that is working, for example on an update. The figures are typical, not measured. */

import type { StorageSpec } from '../spec.ts';
import type { World } from '../world.ts';
import type { LabCopy } from './copy.ts';

/** `disk` writes, and `reads` only reads. With `memory`, a guest at its limit reads the same pages again and again. */
export type LoadKind = 'cpu' | 'disk' | 'reads' | 'network' | 'memory';

/** Times are epoch milliseconds. */
export interface Load {
  readonly kind: LoadKind;
  readonly since: number;
  readonly until: number;
}

/** The counters are bytes since the guest's start. */
interface LoadFigures {
  readonly cores: number;
  readonly isOutOfMemory: boolean;
  readonly read: number;
  readonly written: number;
  readonly received: number;
}

/** Bytes per millisecond. */
const RATE = 5_000;
/** A container's boot reads about 30 MB (measured). */
const CONTAINER_BOOT_SECONDS = 6;

/** Keeps the running copies of a guest busy for `ms`, or until they stop. This ends an earlier load of that kind. */
export function addLoad({ core, guests, statd }: World, hostname: string, kind: LoadKind, ms: number): void {
  statd.note();
  const now = core.now();
  const ended = (load: Load): Load =>
    load.kind === kind ? { ...load, until: Math.min(load.until, now) } : load;
  for (const copy of guests.copies())
    if (copy.hostname === hostname)
      copy.loads = [...(copy.loads ?? []).map(ended), { kind, since: now, until: now + ms }];
}

export function loadFigures(world: World, copy: LabCopy | undefined): LoadFigures {
  if (copy === undefined) return { cores: 0, isOutOfMemory: false, read: 0, written: 0, received: 0 };
  const { loads = [], disk, startedAt, bootedAt } = copy;
  const now = world.core.now();
  const ofKind = (kind: LoadKind): Load[] => loads.filter((load) => load.kind === kind);
  const has = (kind: LoadKind): boolean => ofKind(kind).some(({ until }) => now < until);
  const bytes = (kind: LoadKind): number =>
    ofKind(kind).reduce((sum, { since, until }) => sum + (Math.min(now, until) - since) * RATE, 0);
  const bootSeconds = copy.kind === 'lxc' ? CONTAINER_BOOT_SECONDS : (disk?.content.system?.bootSeconds ?? 0);
  const steady = Math.round(((now - startedAt) / 1000) * (disk?.content.writeRate ?? 0));
  return {
    cores: Number(has('cpu') || has('memory')),
    isOutOfMemory: has('memory'),
    read: Math.min(now - bootedAt, bootSeconds * 1000) * RATE + bytes('reads') + bytes('memory'),
    // ZFS writes in its own threads, which belong to no container (from its source).
    written: zfsPoolOf(world, copy) === undefined ? steady + bytes('disk') : 0,
    received: bytes('network'),
  };
}

/** The storage of a container's root disk, if that is a ZFS dataset. */
export function zfsPoolOf({ storages }: World, copy: LabCopy | undefined): StorageSpec | undefined {
  const storage = copy?.kind === 'lxc' && copy.disk !== null ? storages.find(copy.disk.storage) : undefined;
  return storage?.type === 'zfspool' ? storage : undefined;
}
