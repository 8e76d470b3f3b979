/** Checks that each guest has a usable backup, and a job that keeps creating new ones. Pure. */

import { backupListProblem } from '../../../../decide/backups/fresh-backup.ts';
import {
  findUncoveredCopies,
  hasStorageOn,
  type UncoveredCopy,
  writesToBackupStorage,
} from '../../../../decide/backups/job-coverage.ts';
import { jobIntervalMs } from '../../../../decide/backups/job-interval.ts';
import { keeperOf } from '../../../../decide/backups/keepers.ts';
import { isNightly, protectingJobs } from '../../../../decide/backups/nightly.ts';
import { longestScheduleGap } from '../../../../decide/backups/schedule.ts';
import { isFrequentStorage } from '../../../../model/cluster/frequent-storage.ts';
import { guestLabel } from '../../../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../../../model/cluster/node-online.ts';
import type { BackupJob, Retention } from '../../../../model/cluster/storage.ts';
import {
  backupStoragesIn,
  backupStoragesText,
  storageInCluster,
} from '../../../../model/inventory/backup-storages.ts';
import { proxwarden } from '../../../../model/steps/actions.ts';
import { listed, shellWord } from '../../../../util/text.ts';
import { DAY_MS, formatDuration } from '../../../../util/units.ts';
import { finding, type ClusterContext, type GuestContext, type DoctorContext } from '../context.ts';
import type { DoctorFacts, DoctorFinding, Subject } from '../facts.ts';
import { checkCopiedBackup } from './copied.ts';
import { noBackupsAdvice } from './empty-list-advice.ts';
import { checkFuse } from './fuse.ts';
import { passthroughDisks } from './passthrough-disks.ts';
import { checkBackupPlacement } from './placement.ts';
import { isExposedOn } from './space-budget.ts';

export function checkBackups(context: DoctorContext): DoctorFinding[] {
  const guests = context.clusters.flatMap(({ containers }) =>
    containers.filter(({ isProtected }) => isProtected),
  );
  // The jobs and storages that matter are those of the cluster that the guest is in now.
  return context.clusters.flatMap((cluster) => {
    if (cluster.view === null) return [];
    const inCluster = guests.filter(({ at }) => at?.cluster === cluster.name);
    const copies = inCluster.flatMap(({ guest, at }) => (at === null ? [] : [{ guest, copy: at }]));
    const gaps = findUncoveredCopies(copies, cluster.facts.jobs ?? []);
    const isHandWritten = context.facts.runner.handWritten?.includes(cluster.name) === true;
    return inCluster.flatMap((guestContext) => {
      const { guest, at } = guestContext;
      const { name } = guest;
      const about: Subject = { cluster: guest.cluster, kind: 'container', name };
      // A guest without space has its own finding, and another backup or job would only take the space of the others.
      if (guest.backup.copy?.keep === 0 && at !== null && isExposedOn(context, guestContext, at.node))
        return [];
      // A local storage is listed on one node only, and its problems are reported for the storage.
      const local = backupStoragesIn(guest, cluster.name).every((id) =>
        cluster.view?.storages.some((s) => s.storage === id && s.node === at?.node && !s.shared),
      );
      // A keeper that is down has its own finding, and its backups are not missing.
      const keeper = at === null ? null : keeperOf(guest, cluster.view ?? undefined, at.node);
      const isKeeperDown = keeper !== null && !apiResponds(cluster.view ?? undefined, keeper.node);
      const passed = checkPassthroughDisks(guestContext, about);
      const isListed = backupListProblem(context.facts.observation, guest, at ?? guest) === null;
      // The usual advice, to back up the guest, would copy the passthrough disks.
      if (passed.length > 0 && guestContext.backups.length === 0 && isListed)
        return passed.map((found) => ({
          ...found,
          level: 'fail' as const,
          text: `the guest has no backup, and ${found.text}`,
        }));
      return [
        ...passed,
        ...checkFuse(context, guestContext),
        ...(local || isKeeperDown ? [] : checkNewestBackup(guestContext, context.facts, about)),
        ...checkCopiedBackup(context, guestContext, about),
        ...checkDamagedBackups(guestContext, about),
        ...(checkNightly(cluster, guestContext, about) ??
          checkBackupJobs(cluster, guestContext, about, { gap: gaps.get(name), isHandWritten })),
        ...checkBackupPlacement(context, guestContext, about),
      ];
    });
  });
}

function checkPassthroughDisks({ at, detail }: GuestContext, about: Subject): DoctorFinding[] {
  const disks = at === null || detail === null ? null : passthroughDisks(at.vmid, detail.config.mounts);
  if (disks === null) return [];
  const text = `a backup would include the full contents of its passed-through disks: ${disks.names}`;
  return [
    finding(
      'backup-passed-disk',
      about,
      text,
      `exclude the disks; on ${at?.node ?? ''}, run:`,
      disks.commands,
    ),
  ];
}

/** The newest backup, as a failover would choose it. */
function checkNewestBackup(
  { guest, at, backups, choice }: GuestContext,
  { at: now, observation }: DoctorFacts,
  about: Subject,
): DoctorFinding[] {
  if (choice === null || choice.chosen !== null) return [];
  const { name, backup } = guest;
  const make = [proxwarden('backup', name)];
  const cluster = at?.cluster ?? guest.cluster;
  const storages = backupStoragesText(guest, cluster);
  const unread = at === null ? null : backupListProblem(observation, guest, at);
  if (unread !== null)
    return [
      finding(
        'backup-unusable',
        about,
        `cannot list the backups: ${unread}`,
        `check storage ${storages}; without the list, no guest can be restored after a node failure`,
      ),
    ];
  if (choice.tooOld !== null)
    return [
      finding(
        'backup-old',
        about,
        `the newest usable backup is ${formatDuration(now - choice.tooOld.at)} old, and backup.maxAge is ${formatDuration(backup.maxAgeMs)}`,
        isNightly(guest) ? 'create a backup now:' : 'check the backup job, and create a backup now:',
        make,
      ),
    ];
  if (backups.length === 0)
    return [
      finding(
        'backup-missing',
        about,
        `there is no backup of ${guestLabel(at ?? guest)} on ${storages}`,
        noBackupsAdvice(observation.clusters[cluster], storageInCluster(guest, cluster, backup.storage)),
        make,
      ),
    ];
  const reasons = choice.rejected.slice(0, 3).map((r) => `${r.what}: ${r.why}`);
  return [
    finding(
      'backup-unusable',
      about,
      `no backup on ${storages} is usable (${backups.length} found): ${reasons.join('; ')}`,
      'fix the cause, then create a new backup:',
      make,
    ),
  ];
}

/** Reports backups with problems that the backup list does not show. */
function checkDamagedBackups(
  { guest: { name }, backups, choice }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  const broken = backups.filter((b) => b.damaged !== null).map((b) => b.volid);
  return [
    ...(broken.length === 0
      ? []
      : [
          finding(
            'backup-damaged',
            about,
            `restores from ${listed(broken)} failed partway, so failovers no longer use ${broken.length === 1 ? 'this backup' : 'these backups'}`,
            'check the backup storage, then delete the damaged backups:',
            broken.map((volid) => `pvesm free ${shellWord(volid)}`),
          ),
        ]),
    ...(choice?.chosen == null || choice.doubt === null
      ? []
      : [
          finding(
            'backup-small',
            about,
            `a failover would use ${choice.chosen.volid}, but ${choice.doubt}`,
            'read the log of the job that created this backup, and create a new one:',
            [proxwarden('backup', name)],
          ),
        ]),
  ];
}

/** Null: the guest depends on jobs. With nightly backups it needs none, and neither do its copies. */
function checkNightly(
  { facts, view }: ClusterContext,
  { guest, at }: GuestContext,
  about: Subject,
): DoctorFinding[] | null {
  if (!isNightly(guest) || at?.cluster !== guest.cluster || view === null) return null;
  const { maxAgeMs } = guest.backup;
  if (maxAgeMs >= DAY_MS || facts.jobs === null || protectingJobs(guest, at, facts.jobs, view).length > 0)
    return [];
  const text = `the guest is backed up once a night; a failover would be blocked whenever that backup is older than backup.maxAge (${formatDuration(maxAgeMs)})`;
  return [finding('backup-job-rare', about, text, 'set backup.maxAge to 26h in the inventory')];
}

function checkBackupJobs(
  { facts, view }: ClusterContext,
  { guest, at }: GuestContext,
  about: Subject,
  { gap, isHandWritten }: { readonly gap: UncoveredCopy | undefined; readonly isHandWritten: boolean },
): DoctorFinding[] {
  if (facts.jobs === null || at === null) return [];
  const { backup } = guest;
  const storages = backupStoragesText(guest, at.cluster);
  const including = facts.jobs.filter((job) => job.guests.includes(at.vmid));
  const covering = including.filter((job) => hasStorageOn(job, at.node));
  const failing = including.find((job) => job.enabled && !covering.includes(job));
  const enabled = covering.filter((job) => job.enabled);
  const fix = 'Datacenter → Backup';
  if (gap !== undefined && (enabled.length > 0 || covering.length === 0))
    return [
      finding('backup-job-missing', about, gap.what, `add the guest to that job (${fix}), or run:`, [
        gap.command,
      ]),
    ];
  if (enabled.length === 0)
    return covering.length > 0
      ? [
          finding(
            'backup-job-disabled',
            about,
            `the guest's backup job (${listed(jobIds(covering))}) is disabled`,
            `enable the job (${fix})`,
          ),
        ]
      : [
          finding(
            'backup-job-missing',
            about,
            failing === undefined
              ? 'no backup job includes the guest'
              : `the backup job (${failing.id}) fails on ${at.node}, which does not have the storage ${failing.storage ?? ''}`,
            `add the guest to a job that writes to ${storages} (${fix}), or create a job with:`,
            // Only `init` sets up the jobs of nodes that keep each other's backups.
            [
              isHandWritten && backup.copy === undefined
                ? createJobCommand(guest, at.cluster)
                : 'proxwarden init',
            ],
          ),
        ];
  const onStorage = enabled.filter((job) => writesToBackupStorage(job, guest, at.cluster));
  const intervalMs = Math.min(...onStorage.map(jobIntervalMs));
  // The token usually cannot see `local`, which every node has.
  const isLocal = ({ storage }: BackupJob): boolean =>
    storage === null ||
    storage === 'local' ||
    view?.storages.some((s) => s.storage === storage && !s.shared) === true;
  // A more frequent job has newer backups, unless they fail together with the node.
  const unread = enabled.filter(
    (job) => onStorage.length === 0 || (jobIntervalMs(job) < intervalMs && !isLocal(job)),
  );
  if (unread.length > 0) {
    const ids = [...new Set(unread.filter((job) => !isLocal(job)).flatMap(({ storage }) => storage ?? []))];
    const add = `add ${listed(ids)} to backup.storage and run \`proxwarden init --rights\`, or `;
    return [
      finding(
        'backup-job-elsewhere',
        about,
        `the backup job (${listed(unread.map((j) => `${j.id} to ${j.storage ?? 'a directory'}`))}) does not write to ${storages}, the storage that a failover restores from`,
        `${ids.length === 0 ? '' : add}change the job to write to ${storages}`,
      ),
    ];
  }
  return [
    ...checkFrequency(onStorage, backup.maxAgeMs, about),
    // The keeper has the history, and more archives may not fit.
    ...checkRetention(
      facts.storages ?? [],
      onStorage.filter(({ storage }) => storage !== backup.copy?.from),
      about,
    ),
    // The five-minute job follows copies, but keeps their backups for a week only.
    ...checkJobSelection(
      onStorage.filter(({ storage }) => !isFrequentStorage(storage)),
      about,
    ),
  ];
}

/** A job for all guests also includes the copies, which have other vmids. It sets no retention, which could delete backups. */
function createJobCommand(guest: GuestContext['guest'], cluster: string): string {
  const [storage = guest.backup.storage] = backupStoragesIn(guest, cluster);
  return `pvesh create /cluster/backup --all 1 --storage ${storage} --schedule 21:00 --compress zstd`;
}

function jobIds(jobs: readonly BackupJob[]): string[] {
  return jobs.map((job) => job.id);
}

/** If there are several jobs, the most frequent one counts. */
function checkFrequency(jobs: readonly BackupJob[], maxAgeMs: number, about: Subject): DoctorFinding[] {
  const gaps = jobs.map((job) => (job.schedule === null ? null : longestScheduleGap(job.schedule)));
  const known = gaps.filter((gap) => gap !== null);
  if (known.length < gaps.length || known.length === 0) return [];
  const best = Math.min(...known);
  return best <= maxAgeMs
    ? []
    : [
        finding(
          'backup-job-rare',
          about,
          `the backup job (${listed(jobs.map((j) => `${j.id}, ${j.schedule ?? ''}`))}) leaves up to ${formatDuration(best)} between backups; a failover would be blocked whenever the newest is older than backup.maxAge (${formatDuration(maxAgeMs)})`,
          'schedule the backup job more often, or raise backup.maxAge in the inventory',
        ),
      ];
}

function checkRetention(
  storages: readonly { readonly storage: string; readonly retention?: Retention }[],
  jobs: readonly BackupJob[],
  about: Subject,
): DoctorFinding[] {
  const strict = jobs.filter((job) => {
    const rules = job.retention ?? storages.find((s) => s.storage === job.storage)?.retention ?? {};
    return retainedCount(rules) === 1;
  });
  if (strict.length === 0) return [];
  return [
    finding(
      'backup-job-prunes',
      about,
      `the backup job (${listed(jobIds(strict))}) keeps only one backup, so a bad backup would replace the last good one`,
      'set the retention of the job or its storage to at least two backups',
    ),
  ];
}

/** The minimum number of backups retained; null: all are retained, or no rule is set. */
function retainedCount(rules: Retention): number | null {
  if (rules['keep-all'] === 1) return null;
  const counts = Object.entries(rules).flatMap(([name, count]) => (name === 'keep-all' ? [] : [count]));
  const sum = counts.reduce((total, count) => total + count, 0);
  return sum === 0 ? null : sum;
}

function checkJobSelection(jobs: readonly BackupJob[], about: Subject): DoctorFinding[] {
  const limited = jobs.find((job) => job.node !== undefined);
  if (limited !== undefined && jobs.every((job) => job.byVmid || job.node !== undefined))
    return [
      finding(
        'backup-job-not-copies',
        about,
        `the backup job (${limited.id}) runs only on ${limited.node ?? ''}, so it would not back up a copy on another node`,
        'use a job for all guests on all nodes, or run the command that ProxWarden reports after the failover',
      ),
    ];
  return jobs.length > 0 && jobs.every((job) => job.byVmid)
    ? [
        finding(
          'backup-job-not-copies',
          about,
          `the backup job (${listed(jobIds(jobs))}) selects guests by vmid, so it would not back up a copy with a new vmid`,
          'use a job for all guests, or a job for a pool and add the copy to that pool after a failover',
        ),
      ]
    : [];
}
