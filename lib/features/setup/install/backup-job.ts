/**
 * Plans the backup job that a cluster lacks: more guests for an existing job that suits them, or else a new one. Pure.
 */

import { bytesPerRun, type SizedGuest } from '../../../decide/backups/backup-size.ts';
import { extendJob } from '../../../decide/backups/job-coverage.ts';
import { parseBackupNotes } from '../../../decide/backups/notes.ts';
import { longestScheduleGap } from '../../../decide/backups/schedule.ts';
import { freeSpaces } from '../../../decide/space/account.ts';
import type {
  BackupJob,
  BackupView,
  JobChange,
  Retention,
  StorageDefinition,
  StorageView,
} from '../../../model/cluster/storage.ts';
import type { ProtectedGuest, RetentionPolicy } from '../../../model/inventory/inventory.ts';
import { maxRetainedCount, retentionPolicyOf, retentionText } from '../../doctor/decide/backups/retention.ts';

/** 00:30 avoids both the hour that daylight saving time skips and the usual hours of test restores. */
export const JOB_SCHEDULE = '00:30';
const JOB_NAME = 'proxwarden';
const EMPTY_POLICY: RetentionPolicy = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };
/**
 * The retention policies for a new job, best first. With fewer than two backups, a bad one replaces the last good one.
 */
const POLICIES: readonly RetentionPolicy[] = [
  ...[4, 2, 0].map((weekly) => ({ ...EMPTY_POLICY, daily: 7, weekly })),
  ...[5, 3, 2].map((daily) => ({ ...EMPTY_POLICY, daily })),
];
/** The share of the free space that a job may take. The rest is for growth, and for the backups of a failover. */
const MAX_FREE_SPACE_SHARE = 0.8;
/** A job that never prunes is extended only if this many runs fit. */
const UNPRUNED_RUNS = 30;
/** The default limit of protected backups per guest for a token, and how many of them outages and failovers need. */
const [DEFAULT_MAX_PROTECTED, RESERVED_PROTECTIONS] = [5, 3];

export interface BackupJobGuest extends SizedGuest {
  readonly name: string;
  readonly backups: readonly BackupView[];
  /** Why the guest's config could not be read; null: it was. */
  readonly problem: string | null;
  /** The inventory's requirements for the guest's backups; undefined: the guest is not in the inventory. */
  readonly wants?: Pick<ProtectedGuest['backup'], 'maxAgeMs' | 'mode'> | undefined;
}

export interface BackupJobFacts {
  /** The candidates for a job: inventory guests without one, or all guests if the cluster has no enabled job. */
  readonly guests: readonly BackupJobGuest[];
  readonly jobs: readonly BackupJob[];
  /** The storage on which failovers look for backups. */
  readonly storage: StorageDefinition;
  readonly storages: readonly StorageView[];
  /** The guest that serves a backup storage; undefined: none is known. */
  readonly serverVmid?: number | undefined;
  /** The node has no protected guest, but takes those of another. */
  readonly isForCopies?: boolean;
}

export interface PlannedBackupJob {
  readonly change: JobChange;
  readonly schedule: string;
  readonly guests: readonly BackupJobGuest[];
  /** Those of `guests` that an existing job excludes, possibly on purpose. */
  readonly excluded: readonly BackupJobGuest[];
  /** Null: the job itself prunes nothing. */
  readonly keep: RetentionPolicy | null;
  /** Estimated bytes: for one run, and the job's maximum total. */
  readonly perRun: number;
  readonly total: number;
  /**
   * Existing backups that the job would eventually prune: those to protect first, and those over the protection limit.
   */
  readonly protect: readonly string[];
  readonly prune: readonly string[];
}

export interface BackupJobPlan {
  /** Null: every guest is left out. */
  readonly job: PlannedBackupJob | null;
  /** Bytes; null: unknown. */
  readonly free: number | null;
  readonly leftOut: readonly {
    readonly guest: BackupJobGuest;
    readonly why: 'backup-server' | 'unread' | 'passed-disk' | 'too-large';
  }[];
}

/** A disabled job counts too, since it was disabled on purpose. */
export function hasBackupJob(vmid: number, jobs: readonly BackupJob[]): boolean {
  return jobs.some((job) => job.guests.includes(vmid));
}

export function hasNoEnabledJob(jobs: readonly BackupJob[]): boolean {
  return !jobs.some(({ enabled }) => enabled);
}

export function planBackupJob(facts: BackupJobFacts): BackupJobPlan {
  const { storage, storages } = facts;
  const spaces = freeSpaces(storages.filter((each) => each.storage === storage.storage));
  const free = spaces.length === 0 ? null : Math.min(...spaces);
  const fits = ({ total }: PlannedBackupJob): boolean =>
    free === null || total <= free * MAX_FREE_SPACE_SHARE;
  const obstacleOf = (guest: BackupJobGuest): BackupJobPlan['leftOut'][number]['why'] | null => {
    if (guest.vmid === facts.serverVmid) return 'backup-server';
    if (guest.problem !== null) return 'unread';
    return guest.mounts.some(({ dumped }) => dumped) ? 'passed-disk' : null;
  };
  const bySize = facts.guests
    .filter((guest) => obstacleOf(guest) === null)
    .toSorted((a, b) => bytesPerRun([a], storages) - bytesPerRun([b], storages));
  // Guests of the inventory get the space first, and small ones before large ones.
  const ranked = [...bySize.filter(({ wants }) => wants), ...bySize.filter(({ wants }) => !wants)];
  const allFit = (guests: readonly BackupJobGuest[]): boolean => candidateJobs(guests, facts).some(fits);
  const chosen = allFit(ranked) ? ranked : [];
  for (const guest of ranked) if (!chosen.includes(guest) && allFit([...chosen, guest])) chosen.push(guest);
  const guests = facts.guests.filter((guest) => chosen.includes(guest));
  return {
    job:
      facts.isForCopies === true || guests.some(({ wants }) => wants)
        ? (candidateJobs(guests, facts).find(fits) ?? null)
        : null,
    free,
    leftOut: facts.guests
      .filter((guest) => !chosen.includes(guest))
      .map((guest) => ({
        guest,
        why: obstacleOf(guest) ?? 'too-large',
      })),
  };
}

/** The jobs that would back up these guests, the best first. */
function candidateJobs(guests: readonly BackupJobGuest[], facts: BackupJobFacts): PlannedBackupJob[] {
  const { jobs, storage, storages } = facts;
  const vmids = guests.map(({ vmid }) => vmid);
  const isPbs = storage.type === 'pbs';
  const perRun = bytesPerRun(guests, storages);
  const excluded = guests.filter(({ vmid }) =>
    jobs.some((backupJob) => backupJob.excluded?.includes(vmid) === true),
  );
  const job = (
    change: JobChange,
    schedule: string,
    keep: RetentionPolicy | null,
    prunes: boolean,
  ): PlannedBackupJob => {
    // A backup server stores only changes. Elsewhere a new backup is written before an old one is removed.
    const runs = isPbs ? 1 : keep === null ? UNPRUNED_RUNS : maxRetainedCount(keep) + 1;
    const older = classifyExistingBackups(prunes ? guests : [], storage);
    return { change, schedule, guests, excluded, keep, perRun, total: perRun * runs, ...older };
  };
  const extensions = jobs.flatMap((backupJob) => {
    const isSuitable =
      backupJob.storage === storage.storage && guests.every((guest) => jobSuitsGuest(backupJob, guest));
    const change = isSuitable ? extendJob(backupJob, vmids) : null;
    // Without any rule, the nodes' /etc/vzdump.conf may prune.
    const rules: Retention = backupJob.retention ?? storage.retention;
    return change === null
      ? []
      : [job(change, backupJob.schedule ?? '', retentionPolicyOf(rules), rules['keep-all'] !== 1)];
  });
  const ofStorage = retentionPolicyOf(storage.retention);
  const policies = isPbs ? [ofStorage] : [...(ofStorage === null ? [] : [ofStorage]), ...POLICIES];
  const created = policies.map((keep) => {
    const retention = keep === null ? 'keep-all=1' : keep === ofStorage ? null : retentionText(keep);
    return job(newJob(vmids, retention, facts), JOB_SCHEDULE, keep, keep !== null);
  });
  return [...extensions, ...created];
}

/**
 * A job bound to one node misses a guest that moves, an infrequent job blocks failovers, and another mode may stop the
 * guest for each backup.
 */
function jobSuitsGuest({ enabled, node, schedule, mode }: BackupJob, { wants }: BackupJobGuest): boolean {
  const gapMs = schedule === null ? null : longestScheduleGap(schedule);
  if (!enabled || node !== undefined || gapMs === null || wants === undefined) return false;
  return gapMs <= wants.maxAgeMs && mode === (wants.mode === 'auto' ? 'snapshot' : wants.mode);
}

/** A guest's unprotected backups get protection if that leaves the reserve. ProxWarden's own backups may be pruned. */
function classifyExistingBackups(
  guests: readonly BackupJobGuest[],
  storage: StorageDefinition,
): Pick<PlannedBackupJob, 'protect' | 'prune'> {
  const limit = storage.maxProtected ?? DEFAULT_MAX_PROTECTED;
  const each = guests.map(({ backups }) => {
    const older = backups.filter((backup) => !backup.protected && parseBackupNotes(backup.notes) === null);
    const count = older.length + backups.filter((backup) => backup.protected).length;
    return {
      volids: older.map(({ volid }) => volid),
      canProtect: limit < 0 || count + RESERVED_PROTECTIONS <= limit,
    };
  });
  return {
    protect: each.flatMap(({ volids, canProtect }) => (canProtect ? volids : [])),
    prune: each.flatMap(({ volids, canProtect }) => (canProtect ? [] : volids)),
  };
}

/** The first job covers all guests, including future guests and copies. `retention` null: the storage's applies. */
function newJob(
  vmids: readonly number[],
  retention: string | null,
  { guests, jobs, storage }: BackupJobFacts,
): JobChange {
  const excluded = guests.map(({ vmid }) => vmid).filter((vmid) => !vmids.includes(vmid));
  return {
    id: freeJobName(jobs),
    isNew: true,
    params: {
      ...(hasNoEnabledJob(jobs) ? { all: '1' } : { vmid: vmids.join(',') }),
      ...(hasNoEnabledJob(jobs) && excluded.length > 0 ? { exclude: excluded.join(',') } : {}),
      storage: storage.storage,
      schedule: JOB_SCHEDULE,
      mode: 'snapshot',
      ...(storage.type === 'pbs' ? { 'pbs-change-detection-mode': 'metadata' } : { compress: 'zstd' }),
      ...(retention === null ? {} : { 'prune-backups': retention }),
      'notes-template': '{{guestname}}',
      comment: 'created by proxwarden init',
    },
  };
}

function freeJobName(jobs: readonly BackupJob[]): string {
  for (let n = 1; ; n += 1) {
    const name = n === 1 ? JOB_NAME : `${JOB_NAME}-${n}`;
    if (!jobs.some(({ id }) => id === name)) return name;
  }
}
