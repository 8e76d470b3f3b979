/**
 * Scheduled backup jobs, as operators and `init` configure them; storage/scheduler.ts runs them. Measured on 9.1: the
 * null responses, and who may change a job. Measured on 9.2.11: the lists. The rest follows the schema and the
 * source (unmeasured).
 */

import { parseConfig, parseProperties } from '../../guests/config.ts';
import { nameOf } from '../../guests/kind.ts';
import { isCdrom, isDrive } from '../../guests/vm/vm-disks.ts';
import type { BackupJobSpec } from '../../spec.ts';
import { isScheduled, localTime } from '../../storage/calendar.ts';
import { parseRetention } from '../../storage/retention.ts';
import type { World } from '../../world.ts';
import { ApiError, parameterError } from '../http.ts';
import { splitList, type Params } from '../params.ts';
import type { Call, Route } from '../route.ts';

const CHANGE = ['/', 'Sys.Modify'] as const;

export const backupJobRoutes: readonly Route[] = [
  { endpoint: 'GET /cluster/backup', answer: list },
  { endpoint: 'POST /cluster/backup', demands: CHANGE, answer: create },
  { endpoint: 'PUT /cluster/backup/{id}', demands: CHANGE, answer: update },
  {
    endpoint: 'GET /cluster/backup/{id}/included_volumes',
    demands: ['/', 'Sys.Audit'],
    answer: includedVolumes,
  },
];

const jobsOf = new WeakMap<World, BackupJobSpec[]>();

/** The jobs of the world's specification, with all later additions and changes. */
export function backupJobs(world: World): BackupJobSpec[] {
  const jobs = jobsOf.get(world) ?? [...(world.spec.jobs ?? [])];
  jobsOf.set(world, jobs);
  return jobs;
}

/** Lists the backup jobs. Any caller may read them: the schema requires no privilege. */
function list({ world }: Call): unknown {
  return backupJobs(world).map((job) => ({
    id: job.id,
    type: 'vzdump',
    enabled: job.enabled === false ? 0 : 1,
    schedule: job.schedule,
    ...nextRunField(world, job),
    storage: job.storage,
    mode: 'snapshot',
    ...(job.vmids === undefined ? { all: 1 } : { vmid: job.vmids.join(',') }),
    ...(job.exclude === undefined ? {} : { exclude: job.exclude.join(',') }),
    ...(job.node === undefined ? {} : { node: job.node }),
    ...(job.prune === undefined ? {} : { 'prune-backups': retentionReply(job.prune) }),
    ...job.options,
    ...(job.options?.['exclude-path'] === undefined ? {} : { 'exclude-path': [job.options['exclude-path']] }),
  }));
}

/** Proxmox VE reports the next run of every job (its source). The lab does so only if it will run the job within a day. */
function nextRunField({ core, spec }: World, { schedule }: BackupJobSpec): { 'next-run'?: number } {
  if ((spec.scheduler ?? false) === false) return {};
  const first = Math.floor(core.seconds() / 60) + 1;
  for (let minute = first; minute < first + 24 * 60; minute += 1)
    if (isScheduled(schedule, localTime(minute * 60_000, spec.zone))) return { 'next-run': minute * 60 };
  return {};
}

/** The counts are strings, since Perl parsed them from the config; only the flag `keep-all` is a number. */
function retentionReply(rules: Readonly<Record<string, number>>): Record<string, string | number> {
  return Object.fromEntries(
    Object.entries(rules).map(([rule, count]) => [rule, rule === 'keep-all' ? count : String(count)]),
  );
}

function create(call: Call): unknown {
  const { world, params } = call;
  const id = params.must('id');
  demandStorage(call, params.text('storage'));
  if (params.flag('all') && params.has('vmid'))
    throw parameterError({ all: "option conflicts with option 'vmid'" });
  if (!params.flag('all') && !params.has('vmid') && !params.has('exclude'))
    throw parameterError({ vmid: 'property is missing' });
  const jobs = backupJobs(world);
  if (jobs.some((job) => job.id === id)) throw new ApiError(500, `Job '${id}' already exists`);
  jobs.push(changed({ id, storage: 'local', schedule: '' }, params));
  return null;
}

function update(call: Call): unknown {
  const { world, params } = call;
  const jobs = backupJobs(world);
  const at = jobs.findIndex(({ id }) => id === params.must('id'));
  const job = jobs[at];
  if (job === undefined) throw new ApiError(500, 'no such vzdump job');
  demandStorage(call, params.text('storage') ?? job.storage);
  jobs[at] = changed(job, params);
  return null;
}

/**
 * Requires the privilege to set retention on the storage, as Proxmox VE does, because a job includes retention
 * settings.
 */
function demandStorage({ caller }: Call, storage = 'local'): void {
  if (!caller.may(`/storage/${storage}`, 'Datastore.Allocate'))
    throw new ApiError(500, `403 Permission check failed (/storage/${storage}, Datastore.Allocate)`);
}

/** Returns the changed job. A list of guests replaces `all`, and vice versa. */
function changed(job: BackupJobSpec, params: Params): BackupJobSpec {
  const { vmids, exclude, ...rest } = job;
  const [named, left] = [params.text('vmid'), params.text('exclude')];
  const gone = splitList(params.text('delete') ?? '');
  const numbers = (text: string): number[] => splitList(text).map(Number);
  const prune = params.text('prune-backups');
  const keptOut = left === undefined ? exclude : numbers(left);
  const isAll = named === undefined && (params.flag('all') || vmids === undefined || left !== undefined);
  const known = [
    'id',
    'vmid',
    'all',
    'exclude',
    'delete',
    'prune-backups',
    'storage',
    'schedule',
    'enabled',
    'node',
  ];
  return {
    ...rest,
    ...(isAll ? {} : { vmids: named === undefined ? (vmids ?? []) : numbers(named) }),
    ...(isAll && keptOut !== undefined && !gone.includes('exclude') ? { exclude: keptOut } : {}),
    storage: params.text('storage') ?? job.storage,
    schedule: params.text('schedule') ?? job.schedule,
    ...(params.has('node') ? { node: params.must('node') } : {}),
    ...(params.has('enabled') ? { enabled: params.flag('enabled') } : {}),
    ...(prune === undefined ? {} : { prune: parseRetention(prune) }),
    options: {
      ...Object.fromEntries(Object.entries(job.options ?? {}).filter(([key]) => !gone.includes(key))),
      ...Object.fromEntries(params.entries().filter(([key]) => !known.includes(key))),
    },
  };
}

function includedVolumes({ world, params }: Call): unknown {
  const id = params.must('id');
  const job = backupJobs(world).find((candidate) => candidate.id === id);
  if (job === undefined) throw parameterError({ id: `No such job '${id}'` });
  const deleted = (job.vmids ?? []).filter((vmid) => !world.cfs.all().some((guest) => guest.vmid === vmid));
  return {
    children: [
      ...deleted.map((vmid) => ({ id: vmid, type: 'unknown', leaf: 1 })),
      ...coveredBy(world, job).map(({ vmid, node }) => guestEntry(world, vmid, node)),
    ],
  };
}

export function coveredBy(world: World, job: BackupJobSpec): { vmid: number; node: string }[] {
  return world.cfs
    .all()
    .filter(({ vmid }) => job.vmids?.includes(vmid) ?? !(job.exclude ?? []).includes(vmid))
    .filter(({ node }) => job.node === undefined || job.node === node)
    .toSorted((a, b) => a.vmid - b.vmid);
}

function guestEntry(world: World, vmid: number, node: string): unknown {
  const kind = world.guests.kindOf(vmid);
  const { values } = parseConfig(world.cfs.read(node, vmid) ?? '');
  const volumes = [...values].filter(
    ([key, value]) => /^(?:rootfs|mp\d+)$/.test(key) || (isDrive(key) && !isCdrom(value)),
  );
  return {
    id: vmid,
    name: nameOf(kind, vmid, values),
    type: kind,
    children: volumes.map(([key, value]) => ({
      id: `${vmid}:${key}`,
      name: value.split(',')[0] ?? '',
      ...inclusion(key, value),
    })),
  };
}

function inclusion(key: string, value: string): { included: 0 | 1; reason: string } {
  if (key === 'rootfs') return { included: 1, reason: 'rootfs' };
  if (!isDrive(key) && value.startsWith('/')) return { included: 0, reason: 'not a volume' };
  // A backup includes all disks of a VM, passed-through ones too, except those marked `backup=0`, but only those mount
  // points of a container that are marked `backup=1`.
  const backup = parseProperties(value).get('backup');
  const included = isDrive(key) ? backup !== '0' : backup === '1';
  return { included: included ? 1 : 0, reason: included ? 'enabled' : 'disabled' };
}
