/**
 * Tests whether nodes can reach the backup storages. The cluster keeps reporting `available` for minutes after a node
 * has lost a storage, whereas a listing through that node fails as a restore there would.
 */
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { PveApi } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';

/**
 * Marks storages in the view as inactive where they can't be listed, or where a shared one lacks the backups that another
 * node lists: that node sees a directory of its own, such as an unmounted mount point. Only the backups of one vmid are listed, to keep
 * responses small.
 */
export async function verifyStorageAccess(
  view: ClusterView,
  wanted: ReadonlyMap<string, number>,
  api: Pick<PveApi, 'backups'>,
  options: CallOptions,
): Promise<void> {
  const responding = new Set(view.nodes.filter((n) => n.online && n.apiAnswers === true).map((n) => n.name));
  const lists = await Promise.all(
    view.storages
      .filter((s) => s.active && s.content.includes('backup') && responding.has(s.node))
      .map(async (storage) => {
        const vmid = wanted.get(storage.storage);
        if (vmid === undefined) return [];
        try {
          return [
            { storage, backups: await api.backups(storage.node, storage.storage, { ...options, vmid }) },
          ];
        } catch (error) {
          rethrowUnlessRequestFailed(error, options.signal);
          storage.active = false;
          return [];
        }
      }),
  ).then((all) => all.flat());
  for (const { storage, backups } of lists)
    if (storage.shared && backups.length === 0)
      storage.active = !lists.some(
        (other) => other.storage.storage === storage.storage && other.backups.length > 0,
      );
}
