/** Checks jobs that run every few minutes: for guests that make them costly, and for a retention that ends soon. Pure. */

import { isFrequentJob, jobIntervalMs } from '../../../../decide/backups/job-interval.ts';
import { guestLabel } from '../../../../model/cluster/guest-kind.ts';
import type { GuestView } from '../../../../model/cluster/observation.ts';
import type { BackupJob } from '../../../../model/cluster/storage.ts';
import { listed } from '../../../../util/text.ts';
import { DAY_MS, formatDuration } from '../../../../util/units.ts';
import { finding, type ClusterContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { FREQUENT_RETENTION } from './frequent-plan.ts';
import { jobRetention, maxRetainedCount } from './retention.ts';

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
  const vmids = others.map(({ vmid }) => vmid);
  const exclusion = `pvesh set /cluster/backup/${job.id} --exclude ${[...(job.excluded ?? []), ...vmids].join(',')}`;
  return [
    ...(job.byVmid || job.pool !== null
      ? report(others, 'remove these guests from the job (Datacenter → Backup)', [])
      : report(others, 'exclude these guests; on a node, run:', [exclusion])),
    ...report(
      costly.filter((guest) => ownerOf(guest) !== undefined),
      'move the guest back, or delete its old copy with `cleanup`:',
      owners.map((owner) => `proxwarden failback ${owner}`),
    ),
  ];
}

/** Each job prunes all backups of a guest on its storage, so a nightly `keep-last=7` leaves seven runs of another job. */
function checkHistory({ facts }: ClusterContext, frequent: BackupJob, about: Subject): DoctorFinding[] {
  return (facts.jobs ?? []).flatMap((job) => {
    const keep = jobRetention(job, facts.storages ?? []);
    const isShared =
      job.storage === frequent.storage && job.guests.some((vmid) => frequent.guests.includes(vmid));
    if (!job.enabled || !isShared || keep === null || maxRetainedCount(keep) > keep.last) return [];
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
