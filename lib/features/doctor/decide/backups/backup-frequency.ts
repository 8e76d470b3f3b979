/**
 * Finds the cheapest way to reduce data loss: running a backup job more often, if that interrupts no guest and the
 * storage has enough free space. Pure.
 */

import { writesToBackupStorage } from '../../../../decide/backups/job-coverage.ts';
import { longestScheduleGap, runsOfWeek } from '../../../../decide/backups/schedule.ts';
import { freeSpaces } from '../../../../decide/space/account.ts';
import type { BackupJob } from '../../../../model/cluster/storage.ts';
import type { LastBackupResult } from '../../../../model/cluster/storage.ts';
import type { RetentionPolicy } from '../../../../model/inventory/inventory.ts';
import { groupBy } from '../../../../util/lists.ts';
import { listed, shellWord } from '../../../../util/text.ts';
import { formatDuration, formatSize, HOUR_MS } from '../../../../util/units.ts';
import { finding, type ClusterContext, type DoctorContext, type GuestContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';
import { offerFrequentBackups } from './frequent-advice.ts';
import { typeOf } from './frequent-cost.ts';
import { hasFrequentJob, planFrequentBackups } from './frequent-plan.ts';
import { exclusionsForJob } from './needless-backups.ts';
import { maxRetainedCount, retentionPolicyOf, retentionFor, retentionText } from './retention.ts';

/** Candidate intervals in hours, best first. Each divides a day evenly. */
const INTERVAL_HOURS = [1, 2, 4, 6, 12];
/** The maximum share of a node's time, and of a storage's free space, that backups may use. */
const [BUSY, ROOM] = [1 / 10, 1 / 4];

/** The five-minute job comes first. Other guests can have their job run more often. */
export function checkBackupFrequency(context: DoctorContext): DoctorFinding[] {
  const plan = planFrequentBackups(context);
  const isServed = (subject: GuestContext): boolean =>
    plan.gaining.includes(subject) || hasFrequentJob(context, subject);
  const moreOften = context.clusters.flatMap((cluster) =>
    (cluster.facts.jobs ?? []).flatMap((job) => {
      const guests = guestsOf(cluster, job);
      const names = guests.filter((subject) => !isServed(subject)).map(({ guest }) => guest.name);
      // Each run would make the five-minute job read the whole disks of its VMs.
      const isHarmful =
        typeOf(cluster, job.storage) === 'pbs' &&
        guests.some((subject) => subject.at?.type === 'qemu' && isServed(subject));
      const step = names.length === 0 || isHarmful ? null : proposeSchedule(cluster, job);
      if (step === null) return [];
      const about = { cluster: cluster.name, kind: 'cluster', name: cluster.name } as const;
      const text = `job ${job.id} leaves up to ${formatDuration(step.gapMs)} between backups of ${listed(names)}, so a node failure could lose that much data`;
      return [
        finding(
          'backup-more-often',
          about,
          text,
          ...advice(job, step, exclusionsForJob(cluster, job)?.all ?? []),
        ),
      ];
    }),
  );
  return [...offerFrequentBackups(plan), ...moreOften];
}

/** The job's guests whose failovers restore from the storage that the job writes to. */
function guestsOf({ containers, name }: ClusterContext, job: BackupJob): GuestContext[] {
  return containers.filter(
    ({ guest, at, isProtected }) =>
      isProtected &&
      at?.cluster === name &&
      job.guests.includes(at.vmid) &&
      writesToBackupStorage(job, guest, name),
  );
}

interface ScheduleProposal {
  /** The current interval between backups. */
  readonly gapMs: number;
  readonly hours: number;
  readonly schedule: string;
  /** The job's new retention; null: a backup server does the pruning, not the job. */
  readonly keep: RetentionPolicy | null;
  readonly isServer: boolean;
  /** How long the nodes are busy in each run. */
  readonly busyMs: number;
  /** The space that the backups will eventually use, and the current free space. */
  readonly bytes: number;
  readonly free: number;
}

/** The most frequent schedule with a low cost; null: there is none, or the cost is unknown. */
function proposeSchedule(cluster: ClusterContext, job: BackupJob): ScheduleProposal | null {
  const { facts, view } = cluster;
  const leftOut = exclusionsForJob(cluster, job)?.all ?? [];
  const guests = job.guests.filter((vmid) => !leftOut.includes(vmid));
  const saved = lastBackupResults(view, facts.saved ?? [], { mode: job.mode, guests });
  const [gapMs, runs] =
    job.schedule === null ? [] : [longestScheduleGap(job.schedule), runsOfWeek(job.schedule)];
  const storage = facts.storages?.find((definition) => definition.storage === job.storage);
  if (!job.enabled || saved === null || gapMs == null || runs == null || storage?.retention === undefined)
    return null;
  const isServer = storage.type === 'pbs';
  const before = retentionPolicyOf(job.retention ?? {});
  // Another job or a manual backup prunes by its own rules, and would keep only the last few hours.
  const isOnlyJob = !(facts.jobs ?? []).some(
    (other) =>
      other !== job && other.storage === job.storage && other.guests.some((g) => job.guests.includes(g)),
  );
  if (!isOnlyJob || retentionPolicyOf(storage.retention) !== null || (before === null && !isServer))
    return null;
  const free = Math.min(...freeSpaces((view?.storages ?? []).filter((each) => each.storage === job.storage)));
  const perNode = [...groupBy(saved, ({ node }) => node).values()];
  const busyMs = Math.max(...perNode.map((those) => those.reduce((sum, { ms }) => sum + ms, 0)));
  // If a guest's last backup went to a backup server, its size is not known here.
  const size = saved.reduce((sum, lastBackupResult) => sum + (lastBackupResult.bytes ?? Infinity), 0);
  for (const hours of INTERVAL_HOURS) {
    const everyMs = hours * HOUR_MS;
    const keep = before === null ? null : retentionFor(before, runs, everyMs);
    // The new schedule must include the current run times, or the retained backups would be from different hours.
    const fits = runs.every((minute) => (minute - (runs[0] ?? 0)) % (hours * 60) === 0);
    if (!fits || everyMs * 2 > gapMs || busyMs > everyMs * BUSY || (before !== null && keep === null))
      continue;
    const bytes =
      isServer || before === null || keep === null
        ? 0
        : size * (maxRetainedCount(keep) - maxRetainedCount(before));
    if (isServer || (Number.isFinite(free) && bytes <= free * ROOM))
      return { gapMs, hours, schedule: scheduleOf(runs, hours), keep, isServer, busyMs, bytes, free };
  }
  return null;
}

/** The last backup of each guest of the job; null: a backup stopped or suspended a guest, or that is unknown. */
function lastBackupResults(
  view: ClusterContext['view'],
  all: readonly LastBackupResult[],
  job: Pick<BackupJob, 'mode' | 'guests'>,
): LastBackupResult[] | null {
  if (view === null || job.mode !== 'snapshot') return null;
  const saved = job.guests.flatMap((vmid) => {
    const guest = view.guests.find((candidate) => candidate.vmid === vmid);
    const last = all.find(
      (lastBackupResult) => lastBackupResult.vmid === vmid && lastBackupResult.node === guest?.node,
    );
    const isQuiet = last?.mode === 'snapshot' || (last?.ran === false && guest?.status === 'stopped');
    return last !== undefined && isQuiet ? [last] : [];
  });
  return saved.length === job.guests.length ? saved : null;
}

/** The new schedule, which includes the current run times. */
function scheduleOf([first = 0]: readonly number[], hours: number): string {
  const minute = String(first % 60).padStart(2, '0');
  return hours === 1 ? `*:${minute}` : `${Math.floor((first % 1440) / 60) % hours}/${hours}:${minute}`;
}

/** `leftOut`: vmids that the job must exclude, or it would also back up standbys and test copies every hour. */
function advice(
  { id, storage }: BackupJob,
  step: ScheduleProposal,
  leftOut: readonly number[],
): [string, string[]] {
  const { hours, schedule, keep, isServer, busyMs, bytes, free } = step;
  const every = hours === 1 ? 'every hour' : `every ${hours} hours`;
  const busy = `${formatDuration(Math.max(busyMs, 1000))} per run`;
  const more = [
    ...(isServer ? ['--pbs-change-detection-mode metadata'] : []),
    ...(leftOut.length === 0 ? [] : [`--exclude ${leftOut.join(',')}`]),
  ];
  const command =
    keep === null
      ? []
      : [
          [
            `pvesh set /cluster/backup/${id} --schedule ${shellWord(schedule)} --prune-backups ${retentionText(keep)}`,
            ...more,
          ].join(' '),
        ];
  const without =
    command.length === 0 || leftOut.length === 0 ? '' : '. The command excludes standbys and test copies';
  if (!isServer)
    return [
      `back up ${every} and keep the current daily backups (${busy}, up to ${formatSize(bytes)} more on ${storage ?? ''}, which has ${formatSize(free)} free)${without}`,
      command,
    ];
  const own = keep === null ? `, then set the job's schedule to \`${schedule}\` (Datacenter → Backup)` : '';
  return [
    `back up ${every}; this is cheap because a backup server stores only changes (at most ${busy}). ProxWarden cannot see the server's prune jobs, so first check that they keep ${keep?.hourly ?? 24 / hours} hourly backups (keep-hourly)${own}${without}`,
    command,
  ];
}
