/** Describes the plan for a backup job, in lines for a terminal. Pure. */

import { bytesPerRun } from '../../../decide/backups/backup-size.ts';
import type { StorageDefinition } from '../../../model/cluster/storage.ts';
import { counted, listed } from '../../../util/text.ts';
import { formatSize } from '../../../util/units.ts';
import { passthroughDisks } from '../../doctor/decide/backups/passthrough-disks.ts';
import { retentionText } from '../../doctor/decide/backups/retention.ts';
import type { PlannedBackupJob, BackupJobFacts, BackupJobPlan } from './backup-job.ts';

const MAX_LISTED_BACKUPS = 20;

export function backupJobPlanText({ job, free, leftOut }: BackupJobPlan, facts: BackupJobFacts): string[] {
  return [
    ...(job === null
      ? []
      : [...jobLines(job, free, facts.storage), ...existingBackupLines(job, facts.storage)]),
    ...leftOut.flatMap((guest) => leftOutLines(guest, free, facts)),
  ];
}

function jobLines(
  job: PlannedBackupJob,
  free: number | null,
  { storage, type }: StorageDefinition,
): string[] {
  const { change, schedule, guests, excluded, keep, perRun, total } = job;
  const names = listed(
    guests.map(({ name }) => name),
    10,
  );
  const isPbs = type === 'pbs';
  const all = `all guests${change.params['exclude'] === undefined ? '' : ' except those below'}, including future ones`;
  const unpruned = isPbs ? 'what the prune jobs of that server keep' : 'every backup';
  const growth = isPbs
    ? 'at first, then only changes'
    : keep === null
      ? 'more with every run'
      : `per run, ${sizeText(total)} in total`;
  const rows = {
    job: `${change.id} (${change.isNew ? 'new, snapshot mode' : 'existing'}), schedule ${schedule}`,
    guests: change.params['all'] === undefined ? names : all,
    storage: `${storage}, ${free === null ? 'free space not verified' : `${formatSize(free)} free`}`,
    keeps: keep === null ? unpruned : retentionText(keep),
    ...(guests.length === 0 ? {} : { estimate: `up to ${sizeText(perRun)} ${growth}` }),
  };
  return [
    ...Object.entries(rows).map(([label, text]) => `  ${label.padEnd(10)}${text}`),
    ...(excluded.length === 0
      ? []
      : [`An existing job excludes ${listed(excluded.map(({ name }) => name))}, perhaps on purpose.`]),
  ];
}

function existingBackupLines({ protect, prune }: PlannedBackupJob, { storage }: StorageDefinition): string[] {
  const listVolids = (volids: readonly string[]): string[] => [
    ...volids.slice(0, MAX_LISTED_BACKUPS).map((volid) => `  ${volid}`),
    ...(volids.length > MAX_LISTED_BACKUPS
      ? [`  and ${volids.length - MAX_LISTED_BACKUPS} more: pvesm list ${storage}`]
      : []),
  ];
  return [
    ...(protect.length === 0
      ? []
      : [
          `${counted(protect.length, 'existing backup')} will be protected from pruning by the job:`,
          ...listVolids(protect),
        ]),
    ...(prune.length === 0
      ? []
      : [
          `Over time the job will DELETE ${counted(prune.length, 'existing backup')}:`,
          ...listVolids(prune),
          'Protecting them all would reach the limit on protected backups, which failovers need too.',
          'Move those that you want to keep to another directory first.',
        ]),
  ];
}

function leftOutLines(
  { guest, why }: BackupJobPlan['leftOut'][number],
  free: number | null,
  { storage, storages }: BackupJobFacts,
): string[] {
  const start = `${guest.name} gets no backup job`;
  const disks = passthroughDisks(guest.vmid, guest.mounts);
  if (why === 'backup-server')
    return [`${start}, because it is a backup server. Back it up to another storage.`];
  if (why === 'unread') return [`${start}, because its size is unknown: ${guest.problem ?? ''}`];
  if (disks !== null)
    return [
      `${start}, because a backup would copy all of its passed-through disks: ${disks.names}. Exclude them on ${guest.node}, then run \`proxwarden init\` again:`,
      ...disks.commands.map((command) => `  \`${command}\``),
    ];
  const measureHint =
    guest.backups.length === 0 && guest.wants !== undefined
      ? ` If it uses less, run \`proxwarden backup ${guest.name}\` to measure it, then \`proxwarden init\`.`
      : '';
  return [
    `${start}, because it does not fit: each backup takes up to ${sizeText(bytesPerRun([guest], storages))}, and ${storage.storage} has ${sizeText(free ?? 0)} free.${measureHint}`,
  ];
}

function sizeText(bytes: number): string {
  return Number.isFinite(bytes) ? formatSize(bytes) : 'an unknown size';
}
