/** Checks that each guest has a usable backup, and a job that keeps creating new ones. Pure. */
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import type { BackupJob, Retention } from '../../../model/cluster/storage.ts';
import { noBackupsAdvice } from './empty-list-advice.ts';
import { excludedDataPaths, backupListProblem } from '../../../decide/backups/fresh-backup.ts';
import { findUncoveredCopies, type UncoveredCopy } from '../../../decide/backups/job-coverage.ts';
import { passthroughDisks } from './passthrough-disks.ts';
import { formatDuration } from '../../../util/units.ts';
import type { DoctorFacts, DoctorFinding, Subject } from './facts.ts';
import { finding, type ClusterContext, type GuestContext, type DoctorContext } from './context.ts';
import { longestScheduleGap } from './schedule.ts';
import { listed } from '../../../util/text.ts';

export function checkBackups(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) => {
    if (cluster.view === null) return [];
    const there = cluster.containers.filter((c) => c.isProtected && c.at !== null);
    const copies = there.flatMap(({ guest, at }) => (at === null ? [] : [{ guest, copy: at }]));
    const gaps = findUncoveredCopies(copies, cluster.facts.jobs ?? []);
    return there.flatMap((guestContext) => {
      const { name, backup } = guestContext.guest;
      const about: Subject = { cluster: cluster.name, kind: 'container', name };
      // A local storage is listed on one node only, and its problems are reported for the storage.
      const local = cluster.view?.storages.some(
        (s) => s.storage === backup.storage && s.node === guestContext.at?.node && !s.shared,
      );
      const passed = checkPassthroughDisks(guestContext, about);
      // The usual advice, to back up the guest, would copy the passthrough disks.
      if (passed.length > 0 && guestContext.backups.length === 0)
        return passed.map((found) => ({
          ...found,
          level: 'fail' as const,
          text: `it has no backup, and ${found.text}`,
        }));
      return [
        ...passed,
        ...(local === true ? [] : checkNewestBackup(guestContext, context.facts, about)),
        ...checkDamagedBackups(guestContext, about),
        ...checkExcludedPaths(cluster, guestContext, about),
        ...checkBackupJobs(cluster, guestContext, about, gaps.get(name)),
      ];
    });
  });
}

function checkPassthroughDisks({ at, detail }: GuestContext, about: Subject): DoctorFinding[] {
  const disks = at === null || detail === null ? null : passthroughDisks(at.vmid, detail.config.mounts);
  if (disks === null) return [];
  const text = `a backup copies all of its passed-through disks: ${disks.names}`;
  return [finding('backup-passed-disk', about, text, `exclude them, on ${at?.node ?? ''}`, disks.commands)];
}

/** The newest backup, as a failover would choose it. */
function checkNewestBackup(
  { guest, at, backups, choice }: GuestContext,
  { at: now, observation }: DoctorFacts,
  about: Subject,
): DoctorFinding[] {
  if (choice === null || choice.chosen !== null) return [];
  const { name, backup } = guest;
  const make = [`proxwarden backup ${name}`];
  const unread = at === null ? null : backupListProblem(observation, guest, at);
  if (unread !== null)
    return [
      finding(
        'backup-unusable',
        about,
        `the list of backups can't be read: ${unread}`,
        `see to ${backup.storage}: without its list nothing comes back from a dead node`,
      ),
    ];
  if (choice.tooOld !== null)
    return [
      finding(
        'backup-old',
        about,
        `its newest usable backup is ${formatDuration(now - choice.tooOld.at)} old, and backup.maxAge is ${formatDuration(backup.maxAgeMs)}`,
        'make one now, and see to its scheduled job',
        make,
      ),
    ];
  if (backups.length === 0)
    return [
      finding(
        'backup-missing',
        about,
        `there is no backup of ${guestLabel(at ?? guest)} on ${backup.storage}`,
        noBackupsAdvice(observation.clusters[at?.cluster ?? guest.cluster], backup.storage),
        make,
      ),
    ];
  const reasons = choice.rejected.slice(0, 3).map((r) => `${r.what}: ${r.why}`);
  return [
    finding(
      'backup-unusable',
      about,
      `none of its ${backups.length} backups on ${backup.storage} may be used: ${reasons.join('; ')}`,
      'make a new one; whatever makes them unusable has to be mended as well',
      make,
    ),
  ];
}

/** Reports paths excluded from backups. A failed node is unreadable, so its containers recover without them. */
function checkExcludedPaths(
  { view }: ClusterContext,
  { guest, at }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  const paths = view === null || at === null ? [] : excludedDataPaths(view, at.node);
  if (paths.length === 0 || guest.failover.acceptLoss.includes('exclude-path')) return [];
  return [
    finding(
      'backup-leaves-out',
      about,
      `/etc/vzdump.conf of ${at?.node ?? ''} leaves ${listed(paths)} out of every backup: no copy has it`,
      'take it out of exclude-path there and make a new backup, or accept it: failover.acceptLoss: [exclude-path]',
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
            `restores have broken off in ${listed(broken)}: no failover uses ${broken.length === 1 ? 'it' : 'them'} again`,
            'look after the storage that wrote it, then remove it',
            broken.map((volid) => `pvesm free ${volid}`),
          ),
        ]),
    ...(choice?.chosen == null || choice.doubt === null
      ? []
      : [
          finding(
            'backup-small',
            about,
            `a failover would use ${choice.chosen.volid}, and ${choice.doubt}`,
            'make a new one, and read the log of the job that made this one',
            [`proxwarden backup ${name}`],
          ),
        ]),
  ];
}

function checkBackupJobs(
  { facts }: ClusterContext,
  { guest, at }: GuestContext,
  about: Subject,
  gap: UncoveredCopy | undefined,
): DoctorFinding[] {
  if (facts.jobs === null || at === null) return [];
  const { backup } = guest;
  const covering = facts.jobs.filter((job) => job.guests.includes(at.vmid));
  const enabled = covering.filter((job) => job.enabled);
  const fix = 'Datacenter → Backup in the web interface';
  if (enabled.length === 0 && covering.length === 0 && gap !== undefined)
    return [
      finding('backup-job-missing', about, gap.what, `let that job cover it, too: ${fix}`, [gap.command]),
    ];
  if (enabled.length === 0)
    return covering.length > 0
      ? [
          finding(
            'backup-job-disabled',
            about,
            `the job that backs it up (${listed(jobIds(covering))}) is disabled: its backups only get older`,
            `enable it: ${fix}`,
          ),
        ]
      : [
          finding(
            'backup-job-missing',
            about,
            'no scheduled job backs it up: its backups only get older',
            `add it to one that writes to ${backup.storage}: ${fix}; or let this command offer one`,
            ['proxwarden init'],
          ),
        ];
  const onStorage = enabled.filter((job) => job.storage === backup.storage);
  if (onStorage.length === 0)
    return [
      finding(
        'backup-job-elsewhere',
        about,
        `its job (${listed(enabled.map((j) => `${j.id} to ${j.storage ?? 'a folder'}`))}) does not write to ${backup.storage}, where a failover looks`,
        'set backup.storage to where they are, or let the job write there',
      ),
    ];
  return [
    ...checkFrequency(onStorage, backup.maxAgeMs, about),
    ...checkRetention(facts.storages ?? [], onStorage, about),
    ...checkJobSelection(onStorage, about),
  ];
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
          `its job (${listed(jobs.map((j) => `${j.id}, ${j.schedule ?? ''}`))}) leaves up to ${formatDuration(best)} between two backups, and backup.maxAge is ${formatDuration(maxAgeMs)}: in between a failover is blocked`,
          'let it run more often, or raise backup.maxAge',
        ),
      ];
}

function checkRetention(
  storages: readonly { readonly storage: string; readonly retention: Retention }[],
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
      `its job (${listed(jobIds(strict))}) keeps one backup: a bad new one replaces the last good one`,
      'keep at least two (retention of the job, or of its storage)',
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
        `its job (${limited.id}) runs on ${limited.node ?? ''} only, so it will not back up a copy on another node`,
        'use a job for all guests on all nodes, or run the command that ProxWarden reports after the failover',
      ),
    ];
  return jobs.every((job) => job.byVmid)
    ? [
        finding(
          'backup-job-not-copies',
          about,
          `its job (${listed(jobIds(jobs))}) names vmids: after a failover its copy, under another vmid, is not backed up by it`,
          'a job of all guests, or of a pool that the copy is then put into, goes on',
        ),
      ]
    : [];
}
