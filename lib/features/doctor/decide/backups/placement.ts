/** Checks that backup jobs write where the next failover would find the backups. Pure. */

import { jobsCovering, writesToBackupStorage } from '../../../../decide/backups/job-coverage.ts';
import { keeperOf, nodeStoragesOf, storageOfNode } from '../../../../decide/backups/keepers.ts';
import { isNightly } from '../../../../decide/backups/nightly.ts';
import { clustersOf } from '../../../../decide/copies/clusters-and-vmids.ts';
import { guestLabel } from '../../../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../../../model/cluster/node-key.ts';
import type { BackupJob } from '../../../../model/cluster/storage.ts';
import { backupStoragesIn, hasSeveralStorages } from '../../../../model/inventory/backup-storages.ts';
import type { Inventory, ProtectedGuest, Target } from '../../../../model/inventory/inventory.ts';
import { listed } from '../../../../util/text.ts';
import { finding, type DoctorContext, type GuestContext } from '../context.ts';
import type { DoctorFacts, DoctorFinding, Subject } from '../facts.ts';
import { lossesWithNode } from '../predictions/node-failure.ts';

/** The guest's backup storages that remain if its node fails. An only storage is assessed by the prediction itself. */
export function survivingStorages(
  inventory: Inventory,
  facts: DoctorFacts,
  guest: ProtectedGuest,
  place: Target,
): readonly string[] {
  const all = backupStoragesIn(guest, place.cluster);
  if (!hasSeveralStorages(guest)) return all;
  const isLost = storageFailsWithNode(inventory, facts, place);
  return all.filter((id) => !isLost(id));
}

/** Returns a test for the storages of the node's cluster. */
export function storageFailsWithNode(
  inventory: Inventory,
  facts: DoctorFacts,
  { cluster, node }: Target,
): (storage: string) => boolean {
  const lost = lossesWithNode(inventory, facts, { cluster, node });
  const views = facts.observation.clusters[cluster]?.storages ?? [];
  return (id) =>
    lost.some((loss) => loss.kind === 'storage' && loss.cluster === cluster && loss.name === id) ||
    views.some(
      (s) => s.storage === id && s.node === node && (!s.shared || s.host === nodeKey({ cluster, node })),
    );
}

export function checkBackupPlacement(
  context: DoctorContext,
  guest: GuestContext,
  about: Subject,
): DoctorFinding[] {
  return [
    ...checkSurvivingJob(context, guest, about),
    ...checkJobsOfCopies(context, guest, about),
    ...checkSharedGroup(context, guest, about),
  ];
}

function checkSurvivingJob(
  { inventory, facts }: DoctorContext,
  { guest, at }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  if (at === null || !hasSeveralStorages(guest) || isNightly(guest)) return [];
  const jobs = jobsCovering(at, facts.clusters[at.cluster]?.jobs ?? []).filter((job) =>
    writesToBackupStorage(job, guest, at.cluster),
  );
  const surviving = survivingStorages(inventory, facts, guest, at);
  const [job] = jobs;
  if (job === undefined || jobs.some(({ storage }) => surviving.includes(storage ?? ''))) return [];
  const view = facts.observation.clusters[at.cluster];
  const copied = [guest.backup.copy?.from, storageOfNode(guest, view, at.node)];
  if (keeperOf(guest, view, at.node) !== null && jobs.some(({ storage }) => copied.includes(storage ?? '')))
    return [];
  const [better] = surviving.filter(
    (id) => !nodeStoragesOf(guest, view).some(({ storage }) => storage === id),
  );
  return [
    finding(
      'backup-storage-local',
      about,
      `the backup job (${job.id}) writes to ${job.storage ?? ''}, which would fail together with ${at.node}`,
      better === undefined
        ? guest.backup.copy === undefined
          ? 'add a storage on another machine to backup.storage, and back up the guest there'
          : 'run `proxwarden init`, which lets another node keep its archives'
        : `add a job that runs on ${at.node} and writes to ${better} (Datacenter → Backup)`,
    ),
  ];
}

/** In another cluster, a copy is picked up by the jobs for all guests. */
function checkJobsOfCopies(
  { facts }: DoctorContext,
  { guest, at }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  const others = clustersOf(guest, undefined).filter(
    (name) => name !== at?.cluster && name !== guest.cluster,
  );
  return others.flatMap((cluster) => {
    const jobs = (facts.clusters[cluster]?.jobs ?? []).filter(isForAllGuests);
    const storages = [...new Set(jobs.flatMap(({ storage }) => storage ?? []))];
    if (storages.length === 0 || jobs.some((job) => writesToBackupStorage(job, guest, cluster))) return [];
    const list = [...backupStoragesIn(guest, guest.cluster), ...storages.slice(0, 1)];
    // With other IDs in that cluster, the list can't be derived.
    const hasSameIds = backupStoragesIn(guest, cluster).every((id, position) => id === list[position]);
    const edit = hasSameIds
      ? `set backup.storage to [${list.join(', ')}]`
      : 'add it to backup.storage and backup.storageIn under an ID that no other storage has';
    return [
      finding(
        'backup-job-of-copy',
        about,
        `a copy in ${cluster} would be backed up to ${listed(storages)}, which a failover does not read`,
        `make that storage available in ${guest.cluster}, ${edit}, and run \`proxwarden init --rights\``,
      ),
    ];
  });
}

function isForAllGuests({ enabled, byVmid, pool }: BackupJob): boolean {
  return enabled && !byVmid && pool === null;
}

/** Earlier versions gave a copy in another cluster the vmid of its original. */
function checkSharedGroup(
  { facts }: DoctorContext,
  { guest, at, copies }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  if (at === null) return [];
  const jobsOf = (copy: typeof at): BackupJob[] =>
    jobsCovering(copy, facts.clusters[copy.cluster]?.jobs ?? []).filter((job) =>
      writesToBackupStorage(job, guest, copy.cluster),
    );
  return copies.superseded
    .filter(({ cluster, vmid }) => cluster !== at.cluster && vmid === at.vmid)
    .flatMap((old) =>
      jobsOf(old)
        .slice(0, 1)
        .map((job) =>
          finding(
            'backup-directory-shared',
            about,
            `the job ${job.id} in ${old.cluster} backs up the stopped ${guestLabel(old)} to ${job.storage ?? ''}. The current copy has the same vmid, so Proxmox VE prunes their backups as one`,
            `remove ${guestLabel(old)} from that job (Datacenter → Backup), or delete the older copy:`,
            [`proxwarden cleanup ${guest.name}`],
          ),
        ),
    );
}
