/** Finds the backups that jobs have made of deleted copies. A job prunes only the guests that it has just backed up. */

import { isCopiedOrOwn } from '../../decide/backups/notes.ts';
import { mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import type { UnprunedBackups } from '../../decide/leftovers/unpruned-backups.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { BackupJob, BackupView } from '../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { poolSize, vmidOfEpoch } from '../../model/inventory/vmid-pool.ts';
import type { State } from '../../model/state/state.ts';
import type { PveReads } from '../../pve/api.ts';
import { orUnknown } from '../../util/errors.ts';
import { groupBy } from '../../util/lists.ts';
import { nodesWithStorage } from './backups.ts';

interface Search {
  readonly guests: readonly ProtectedGuest[];
  readonly state: Pick<State, 'containers'>;
  readonly api: PveReads;
  readonly view: ClusterView;
  readonly jobs: readonly BackupJob[];
  readonly signal?: AbortSignal | undefined;
}

/**
 * Omits what cannot be read, protected backups, and those of the original's vmid, which a failback uses again. Reads
 * nothing unless an earlier copy may be gone, and the current one has a backup.
 */
export async function readUnprunedBackups(search: Search): Promise<UnprunedBackups[]> {
  const { state, api, view, jobs, signal } = search;
  const { cluster } = view;
  const exists = (vmid: number): boolean => view.guests.some((guest) => guest.vmid === vmid);
  const guests = search.guests.filter((guest) => {
    const { current, owedBackup } = state.containers[guest.name] ?? {};
    const length = Math.min((current?.epoch ?? 0) - 1, poolSize(guest));
    const earlier = Array.from({ length }, (_, index) => vmidOfEpoch(guest, index + 1));
    return owedBackup === undefined && !earlier.every(exists);
  });
  if (guests.length === 0 || !view.quorate) return [];
  const names = new Set([
    ...jobs.flatMap(({ storage }) => storage ?? []),
    ...guests.flatMap((guest) => backupStoragesIn(guest, cluster)),
  ]);
  const places = [...names].flatMap((storage) => {
    const isShared = view.storages.some((each) => each.storage === storage && each.shared);
    const { nodes } = nodesWithStorage(view, storage);
    return nodes.slice(0, isShared ? 1 : undefined).map((node) => ({ node, storage }));
  });
  const found: UnprunedBackups[] = [];
  for (const { node, storage } of places) {
    const listed = (await orUnknown(api.backups(node, storage, { signal }), signal)) ?? [];
    const unpruned = listed.filter((backup) => !backup.protected && !isCopiedOrOwn(backup.notes));
    for (const [vmid, candidates] of groupBy(unpruned, (backup) => backup.vmid)) {
      const guest = guests.find((each) => each.vmid !== vmid && mayHaveVmid(each, cluster, vmid));
      if (guest === undefined || exists(vmid)) continue;
      const backups: BackupView[] = [];
      for (const backup of candidates) {
        // Another cluster may write the same vmid to this storage.
        const line = (await orUnknown(api.archivedConfig(node, backup.volid, { signal }), signal))?.lineage;
        if (line?.container === guest.name && line.cluster === cluster && line.vmid === vmid)
          backups.push(backup);
      }
      if (backups.length > 0) found.push({ container: guest.name, vmid, node, storage, backups });
    }
  }
  return found;
}
