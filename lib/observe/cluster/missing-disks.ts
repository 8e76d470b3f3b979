/** Compares a guest's config with the volumes that its node lists. */

import type { GuestDetail } from '../../model/cluster/observation.ts';
import { ownerOfVolume, storageOf } from '../../model/cluster/volid.ts';
import type { PveReads } from '../../pve/api.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { areDisksHidden } from './old-disks.ts';

/** The guest's own volumes that are not listed; null: that is unknown, because a read has failed or is not allowed. */
export async function readMissingDisks(
  api: PveReads,
  { node, vmid, config }: Pick<GuestDetail, 'node' | 'vmid'> & Partial<Pick<GuestDetail, 'config'>>,
  signal: AbortSignal | undefined,
): Promise<string[] | null> {
  try {
    const { mounts } = config ?? (await api.guestDetail(node, vmid, { signal })).config;
    const own = mounts.flatMap(({ kind, source }) =>
      kind === 'volume' && ownerOfVolume(source) === vmid ? [source] : [],
    );
    const storages = [...new Set(own.map(storageOf))];
    const lists = await Promise.all(storages.map((storage) => api.volumes(node, storage, vmid, { signal })));
    const present = new Set(lists.flat().map(({ volid }) => withoutBase(volid)));
    const missing = own.filter((volid) => !present.has(withoutBase(volid)));
    if (missing.length === 0) return [];
    const privileges = await api.inspect.privileges({ signal });
    return missing.some((volid) => areDisksHidden(privileges, storageOf(volid), vmid)) ? null : missing;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return null;
  }
}

/** The volid of a linked clone may or may not name its template. */
function withoutBase(volid: string): string {
  return volid.replace(/:.*\//, ':');
}
