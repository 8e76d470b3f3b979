/** The space that restores have claimed on a storage, beyond its visible use. Pure. */

import type { StorageView } from '../../model/cluster/storage.ts';
import type { Reservations } from '../../model/copies/pending-copy.ts';
import type { ResourceDemand } from '../../model/decision.ts';

/** The part of a restore that goes to one storage. */
export type Need = NonNullable<ResourceDemand['needs']>[string];

/** Bytes of a storage that other restores will take: by their disks' sizes, and by their known need. */
export interface Claims {
  readonly size: number;
  readonly need: number;
}

/** All nodes of a cluster have the same account of a shared storage. */
function keyOf(cluster: string, { node, storage, shared }: StorageView, kind: keyof Claims): string {
  return `${cluster}/${shared ? '' : node}/${storage}${kind === 'need' ? ' need' : ''}`;
}

export function claimsOn(reserved: Reservations, cluster: string, storage: StorageView): Claims {
  const of = (kind: keyof Claims): number => reserved.get(keyOf(cluster, storage, kind)) ?? 0;
  return { size: of('size'), need: of('need') };
}

/** Enters a restore's claim: the `size` of its disks, and the part of its `need` that it has yet to write. */
export function claim(
  reserved: Reservations,
  cluster: string,
  storage: StorageView,
  { size, need }: { readonly size: number; readonly need: Need | undefined },
): void {
  const add = (kind: keyof Claims, bytes: number): void => {
    const key = keyOf(cluster, storage, kind);
    if (bytes > 0) reserved.set(key, (reserved.get(key) ?? 0) + bytes);
  };
  add('size', size);
  if (need !== undefined) add('need', unwrittenBytes(need, storage));
}

/** The part of a restore's need that the storage's use does not include yet. Without that use, all of it counts. */
export function unwrittenBytes(need: Need, { node, used }: Pick<StorageView, 'node' | 'used'>): number {
  // After a failed attempt, the restore goes to a node whose earlier use is not known.
  const written = node === need.node && used !== null ? Math.max(used - need.usedBefore, 0) : 0;
  return Math.max(need.bytes - written, 0);
}
