/** Finds the backups that jobs for all guests have made of idle standbys. A job never prunes a vmid that it excludes. */

import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { BackupJob } from '../../../model/cluster/storage.ts';
import { parseStandby, standbyVmids } from '../../../model/copies/standby.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { nodesWithStorage } from '../../../observe/backups/backups.ts';
import type { PveReads } from '../../../pve/api.ts';
import { orUnknown } from '../../../util/errors.ts';
import type { ClusterFacts, DoctorFacts } from '../decide/facts.ts';

/** Each archive costs a request. The others are found once these are deleted. */
const MAX_PER_STORAGE = 20;

type StandbyArchive = NonNullable<ClusterFacts['standbyArchives']>[number];

interface Input extends Pick<DoctorFacts, 'standbys'> {
  readonly inventory: Inventory;
  readonly signal?: AbortSignal | undefined;
}

/** Omits what cannot be read. Reads nothing unless a guest has a standby, or has had one. */
export async function readStandbyArchives(
  { inventory, standbys, signal }: Input,
  api: PveReads,
  view: ClusterView,
  jobs: readonly BackupJob[],
): Promise<StandbyArchive[]> {
  const vmids = Object.values(inventory.guests)
    .filter(({ name, standby }) => standby !== undefined || standbys?.writes?.[name] !== undefined)
    .flatMap(({ vmid }) => standbyVmids(vmid))
    .filter((vmid) => !view.guests.some((guest) => guest.vmid === vmid && guest.status === 'running'));
  if (vmids.length === 0) return [];
  const places = view.storages.filter(
    ({ node, storage, shared }) =>
      jobs.some((job) => !job.byVmid && job.storage === storage) &&
      nodesWithStorage(view, storage)
        .nodes.slice(0, shared ? 1 : undefined)
        .includes(node),
  );
  const found: StandbyArchive[] = [];
  for (const { node, storage } of places) {
    const listed = (await orUnknown(api.backups(node, storage, { signal }), signal)) ?? [];
    const candidates = listed.filter((backup) => vmids.includes(backup.vmid) && !backup.protected);
    for (const backup of candidates.slice(0, MAX_PER_STORAGE)) {
      // A standby keeps its vmid when it takes over, and its backups have unique data from then on.
      const archived = await orUnknown(api.archivedConfig(node, backup.volid, { signal }), signal);
      if (archived?.lineage === null && parseStandby(archived.description)?.vmid === backup.vmid)
        found.push({ ...backup, node });
    }
  }
  return found;
}
