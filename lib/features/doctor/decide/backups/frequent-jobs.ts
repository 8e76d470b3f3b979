/** Checks jobs that run every few minutes: for guests that make them costly, and for a retention that ends soon. Pure. */

import { isFrequentJob, jobIntervalMs } from '../../../../decide/backups/job-interval.ts';
import { guestLabel } from '../../../../model/cluster/guest-kind.ts';
import type { GuestView } from '../../../../model/cluster/observation.ts';
import type { BackupJob } from '../../../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import { listed } from '../../../../util/text.ts';
import { DAY_MS, formatDuration, HOUR_MS } from '../../../../util/units.ts';
import { finding, type ClusterContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { FREQUENT_RETENTION } from './frequent-plan.ts';
import { jobRetention, maxRetainedCount, retentionPolicyOf, retentionText } from './retention.ts';

export function checkFrequentJobs({ clusters }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap((cluster) => {
    const about: Subject = { cluster: cluster.name, kind: 'cluster', name: cluster.name };
    return (cluster.facts.jobs ?? [])
      .filter((job) => job.enabled && isFrequentJob(job))
      .flatMap((job) => [...checkCostlyGuests(cluster, job, about), ...checkHistory(cluster, job, about)]);
  });
}

/** A job for all guests picks up those that were created or stopped later, and the old copies after a failover. */
function checkCostlyGuests(cluster: ClusterContext, job: BackupJob, about: Subject): DoctorFinding[] {
  const { name, view, facts, containers, incoming } = cluster;
  const costly = (view?.guests ?? []).filter(({ vmid, node, type, status }) => {
    if (!job.guests.includes(vmid)) return false;
    if (type === 'qemu') return status === 'stopped';
    const last = facts.saved?.find((result) => result.vmid === vmid && result.node === node);
    return job.mode === 'snapshot' && last?.mode === 'suspend';
  });
  // A failback may return to the original's vmid, so the job must keep covering that.
  const ownerOf = ({ vmid }: GuestView): string | undefined =>
    [...containers, ...incoming].find(({ copies }) =>
      copies.superseded.some((old) => old.cluster === name && old.vmid === vmid),
    )?.guest.name;
  const owners = [...new Set(costly.flatMap((guest) => ownerOf(guest) ?? []))];
  const others = costly.filter((guest) => ownerOf(guest) === undefined);
  const report = (guests: readonly GuestView[], fix: string, commands: string[]): DoctorFinding[] => {
    const labels = guests.map(
      (guest) => `${guestLabel(guest)} (${guest.type === 'qemu' ? 'stopped' : 'no snapshots'})`,
    );
    const text = `job ${job.id} reads all of ${listed(labels)} in every run, which loads the disks and delays the other backups`;
    return guests.length === 0 ? [] : [finding('backup-job-costly', about, text, fix, commands)];
  };
  return [
    ...report(
      others,
      ...reliefAdvice(
        cluster,
        job,
        others.map(({ vmid }) => vmid),
      ),
    ),
    ...report(
      costly.filter((guest) => ownerOf(guest) !== undefined),
      'move the guest back, or delete its old copy with `cleanup`:',
      owners.map((owner) => `proxwarden failback ${owner}`),
    ),
  ];
}

/** How to take these guests out of the job. A protected guest first needs another job. */
function reliefAdvice(
  cluster: ClusterContext,
  job: BackupJob,
  vmids: readonly number[],
): [fix: string, commands: string[]] {
  const unsaved = cluster.containers.flatMap(({ guest, at }) =>
    at !== null && vmids.includes(at.vmid) && !hasOtherJob(cluster, guest, at.vmid)
      ? [{ vmid: at.vmid, maxAgeMs: guest.backup.maxAgeMs }]
      : [],
  );
  if (unsaved.length === 0)
    return job.byVmid || job.pool !== null
      ? ['remove these guests from the job (Datacenter → Backup)', []]
      : [
          'exclude these guests; on a node, run:',
          [`pvesh set /cluster/backup/${job.id} --exclude ${[...(job.excluded ?? []), ...vmids].join(',')}`],
        ];
  const schedule = slowerSchedule(Math.min(...unsaved.map(({ maxAgeMs }) => maxAgeMs)));
  return schedule === null
    ? [
        'keep the guests in the job, because backup.maxAge needs it; move containers to a storage with snapshots, and start the VMs',
        [],
      ]
    : [
        'create a slower job for the guests that have no other, then run `proxwarden doctor` again; on a node, run:',
        [
          creationCommand(
            job,
            unsaved.map(({ vmid }) => vmid),
            schedule,
          ),
        ],
      ];
}

/** Another frequent job does not count, since it gets the same advice. */
function hasOtherJob({ name, facts }: ClusterContext, guest: ProtectedGuest, vmid: number): boolean {
  const storages = backupStoragesIn(guest, name);
  return (facts.jobs ?? []).some(
    (job) =>
      job.enabled &&
      job.guests.includes(vmid) &&
      storages.includes(job.storage ?? '') &&
      !isFrequentJob(job) &&
      jobIntervalMs(job) <= guest.backup.maxAgeMs,
  );
}

/** Null: only a frequent job keeps a backup that recent. */
function slowerSchedule(maxAgeMs: number): string | null {
  return maxAgeMs > DAY_MS ? '03:00' : maxAgeMs > HOUR_MS ? 'hourly' : null;
}

/** The new job keeps the old one's retention, since it prunes the same backups. */
function creationCommand(
  { storage, retention }: BackupJob,
  vmids: readonly number[],
  schedule: string,
): string {
  const keep = retention === null ? null : retentionPolicyOf(retention);
  const prune =
    retention === null ? '' : ` --prune-backups ${keep === null ? 'keep-all=1' : retentionText(keep)}`;
  return `pvesh create /cluster/backup --vmid ${vmids.join(',')} --storage ${storage ?? 'local'} --schedule ${schedule} --mode snapshot --compress zstd${prune}`;
}

/** Each job prunes all backups of a guest on its storage, so a nightly `keep-last=7` leaves seven runs of another job. */
function checkHistory({ facts }: ClusterContext, frequent: BackupJob, about: Subject): DoctorFinding[] {
  return (facts.jobs ?? []).flatMap((job) => {
    const keep = jobRetention(job, facts.storages ?? []);
    const isShared =
      job.storage === frequent.storage && job.guests.some((vmid) => frequent.guests.includes(vmid));
    if (!job.enabled || !isShared || keep == null || maxRetainedCount(keep) > keep.last) return [];
    const historyMs = keep.last * jobIntervalMs(frequent);
    if (historyMs >= DAY_MS) return [];
    const retention =
      job === frequent
        ? FREQUENT_RETENTION
        : `keep-last=12,keep-hourly=24,keep-daily=${Math.max(keep.last, 7)}`;
    return [
      finding(
        'backup-history-short',
        about,
        `job ${job.id} keeps only the last ${keep.last} backups on ${job.storage ?? ''}, which cover ${formatDuration(historyMs)}${job === frequent ? '' : ` because job ${frequent.id} writes there too`}`,
        'keep backups by hours and days; on a node, run:',
        [`pvesh set /cluster/backup/${job.id} --prune-backups ${retention}`],
      ),
    ];
  });
}
