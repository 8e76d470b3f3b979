/**
 * Tests whether nodes can reach the backup storages. The cluster keeps reporting `available` for minutes after a node
 * has lost a storage, whereas a listing through that node fails as a restore there would.
 */

import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { Reading, StorageReading } from '../../../model/cluster/reading.ts';
import type { PveApi } from '../../../pve/api.ts';
import { isStorageUnusable } from '../../../pve/http/failure.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { groupBy } from '../../../util/lists.ts';

/**
 * Reports storages as inactive where a node says that it cannot use them, or sees a directory of its own, such as
 * an unmounted mount point. To keep responses small, only the backups of one vmid are listed, except in a directory:
 * Proxmox VE does not verify that one is shared.
 */
export async function readStorageAccess(
  view: ClusterView,
  wanted: ReadonlyMap<string, number>,
  api: Pick<PveApi, 'backups'>,
  options: CallOptions,
): Promise<Reading> {
  const storages: StorageReading[] = [];
  const responding = new Set(view.nodes.filter((n) => n.online && n.apiAnswers === true).map((n) => n.name));
  const lists = await Promise.all(
    view.storages
      .filter((s) => s.active && s.content.includes('backup') && responding.has(s.node))
      .map(async (storage) => {
        const vmid = wanted.get(storage.storage);
        if (vmid === undefined) return [];
        const filter = storage.shared && storage.type === 'dir' ? {} : { vmid };
        try {
          return [
            { storage, backups: await api.backups(storage.node, storage.storage, { ...options, ...filter }) },
          ];
        } catch (error) {
          rethrowUnlessRequestFailed(error, options.signal);
          if (isStorageUnusable(error)) storages.push({ ...storage, active: false });
          return [];
        }
      }),
  ).then((all) => all.flat());
  const shared = lists.filter(({ storage }) => storage.shared);
  for (const [id, all] of groupBy(shared, ({ storage }) => storage.storage)) {
    const filled = all.filter(({ backups }) => backups.length > 0);
    const lone = filled.filter((own) => {
      const volids = new Set(own.backups.map(({ volid }) => volid));
      return filled.every((other) => other === own || !other.backups.some(({ volid }) => volids.has(volid)));
    });
    if (filled.length === 0 || all.length === 1) continue;
    if (lone.length === filled.length && lone[0]?.storage.type === 'dir')
      for (const { name } of view.nodes) storages.push({ node: name, storage: id, shared: false });
    else
      for (const own of all)
        if (!filled.includes(own) || (filled.length > 1 && lone.includes(own)))
          storages.push({ ...own.storage, active: false });
  }
  return { storages };
}
