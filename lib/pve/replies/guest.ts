/** Reads a guest's config, status, tasks and archives from API responses. */

import type * as z from 'zod';
import { GuestKind, isTask, storedKind, isEffectiveRestore } from '../../model/cluster/guest-kind.ts';
import type { LastTask, UnfinishedShutdown } from '../../model/cluster/last-task.ts';
import { firstConnectedNet } from '../../model/cluster/nets.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { isPbsSnapshot, guestKindOfVolid, vmidOfVolid } from '../../model/cluster/volid.ts';
import { parseLineage } from '../../model/copies/lineage.ts';
import { parseStandby, type ObservedStandby } from '../../model/copies/standby.ts';
import { configFacts, configFromText, netLines, type ConfigFacts } from './parse.ts';
import type { GuestConfig } from './raw-config.ts';
import type { ContentReply, TasksReply } from './schemas.ts';
import { parseUpid } from './upid.ts';

/** Tasks that start or stop a guest. */
const POWER_TASKS = ['start', 'stop', 'shutdown', 'reboot', 'suspend', 'resume'] as const;

/** The errors with which a restore's task ends before it touches the guest (Proxmox's source). */
const REFUSED_RESTORE = /backup belongs to another guest| - (?:protection mode enabled|vm is running)/;

/** The errors with which a power task ends before it reaches the guest. */
const REFUSED_POWER = /can't lock file|is locked|already running/;

export function guestDetailFrom(input: {
  node: string;
  vmid: number;
  type: GuestKind;
  readAt: number;
  facts: ConfigFacts;
  digest: string | undefined;
  status: string | null;
  startedAt: number | undefined;
  lastTask: GuestDetail['lastTask'];
  starting: string | undefined;
  standby: ObservedStandby | undefined;
  savedStopped: boolean;
  standstill: GuestDetail['standstill'];
  diskCounters: Pick<GuestDetail, 'diskBytes' | 'writtenBytes'> | undefined;
}): GuestDetail {
  const { node, vmid, type, readAt, facts, status, startedAt, lastTask, starting, standby } = input;
  const { savedStopped, standstill, diskCounters, digest } = input;
  return {
    vmid,
    ...storedKind({ type }),
    node,
    readAt,
    status,
    ...(startedAt === undefined ? {} : { startedAt }),
    onboot: facts.onboot,
    lock: facts.lock,
    protection: facts.protection,
    template: facts.template,
    hostname: facts.hostname,
    macs: [...facts.macs],
    ...(facts.uuid === undefined ? {} : { uuid: facts.uuid }),
    ips: [...facts.ips],
    description: facts.description,
    ...(digest === undefined ? {} : { digest }),
    tags: [...facts.tags],
    memMax: facts.memMax,
    storages: [...facts.storages],
    config: facts.config,
    lastTask,
    ...(starting === undefined ? {} : { starting }),
    ...(savedStopped ? { savedStopped } : {}),
    ...(standstill === undefined ? {} : { standstill }),
    ...diskCounters,
    ...(standby === undefined ? {} : { standby }),
  };
}

/** The guest as a standby; undefined: it is not one, or its notes were restored from the backup of one. */
export function standbyFrom(
  {
    cluster,
    node,
    vmid,
    type,
    readAt,
  }: Pick<ObservedStandby, 'cluster' | 'node' | 'vmid' | 'type' | 'readAt'>,
  guest: GuestConfig,
  { description, onboot, lock }: ConfigFacts,
  { status, tasks }: { readonly status: string | null; readonly tasks: readonly TaskListEntry[] },
): ObservedStandby | undefined {
  const line = parseStandby(description);
  if (line === null || line.cluster !== cluster || line.vmid !== vmid) return undefined;
  const isRestoreKnown = tasks.some((task) => isEffectiveRestore(task) || task.upid === line.tested);
  const isStarted = status === 'running' || startedSinceRestore(tasks, line.tested) !== undefined;
  return {
    ...line,
    // After a migration the new node has no record of the restore, so only an operator may delete the standby.
    node,
    ...storedKind({ type }),
    readAt,
    status,
    onboot,
    lock,
    cutOff: firstConnectedNet(netLines(guest)) === null,
    digest: guest.values['digest'] ?? '',
    startedSinceRestore: isStarted || (isRestoreKnown ? false : null),
  };
}

/**
 * The newest start, stop, shutdown or reboot that has ended. `alone`: nobody else uses our token or user. Our own stop
 * of a stopped guest doesn't count: for a VM it ends with OK, and changes nothing. A restore leaves a stopped guest.
 */
export function lastPowerTask(
  tasks: readonly TaskListEntry[],
  { alone }: { readonly alone: boolean },
): LastTask | null {
  const ended = tasks
    .filter((task) => isTask(task, 'restore', ...POWER_TASKS) && task.endedAt !== null)
    // A slow shutdown holds the lock, so a second request fails before the first one succeeds.
    .filter((task) => !(isTask(task, 'stop', 'shutdown') && /can't lock file/.test(task.exitstatus ?? '')))
    .toSorted((a, b) => b.startedAt - a.startedAt);
  const stopped = (task: TaskListEntry | undefined): boolean =>
    isTask(task, 'restore', 'stop', 'shutdown', 'suspend') && isSuccessStatus(task.exitstatus);
  const newest = ended.find(
    (task, at) =>
      !isTask(task, 'restore') && !(alone && task.ours && stopped(task) && stopped(ended[at + 1])),
  );
  if (newest === undefined || newest.endedAt === null) return null;
  const { type, user, startedAt, endedAt, exitstatus, ours } = newest;
  return {
    type,
    user,
    startedAt,
    endedAt,
    ok: isSuccessStatus(exitstatus),
    ...(isSuccessStatus(exitstatus) || exitstatus === null ? {} : { error: exitstatus }),
    ...(ours && alone ? { ours } : {}),
  };
}

/** Null unless the newest power task that may have reached the guest is such a shutdown, and not with our own token. */
export function unfinishedShutdown(
  tasks: readonly TaskListEntry[],
  { alone }: { readonly alone: boolean },
): UnfinishedShutdown | null {
  const [newest] = tasks
    .filter((task) => isTask(task, 'restore', ...POWER_TASKS) && !REFUSED_POWER.test(task.exitstatus ?? ''))
    // Another task that is still running may only be waiting for the shutdown's lock.
    .filter((task) => task.endedAt !== null || isTask(task, 'shutdown', 'reboot', 'suspend'))
    .toSorted((a, b) => b.startedAt - a.startedAt);
  if (newest === undefined || isSuccessStatus(newest.exitstatus) || (newest.ours && alone)) return null;
  const { user, startedAt, endedAt } = newest;
  if (isTask(newest, 'shutdown')) return { user, startedAt, endedAt };
  if (isTask(newest, 'reboot')) return { user, startedAt, endedAt, isReboot: true };
  // A VM runs again if its hibernation fails.
  return endedAt === null ? { user, startedAt, endedAt, isHibernation: true } : null;
}

/**
 * Whether a task starts a guest: `status/current` reports `stopped` until such a task has finished. `hastart` (HA) is
 * unmeasured.
 */
function isStartTask(task: { readonly type: string }): boolean {
  return isTask(task, 'start', 'reboot', 'resume') || task.type === 'hastart';
}

/** The type of a task that is starting the guest now, or undefined. */
export function runningStartTask(tasks: readonly TaskListEntry[]): string | undefined {
  return tasks.find((task) => isStartTask(task) && task.endedAt === null)?.type;
}

/**
 * The tasks in the node's list since the guest's last restore. `tested`: the start (a UPID) of its last test as a
 * standby. That start doesn't count, nor do earlier tasks, since only an unused standby is tested.
 */
export function tasksSinceRestore(tasks: readonly TaskListEntry[], tested?: string): TaskListEntry[] {
  const known = tasks.filter((task) => isEffectiveRestore(task) || task.upid === tested);
  const restoredAt = Math.max(0, ...known.map(({ startedAt }) => startedAt));
  return tasks.filter(({ startedAt, upid }) => startedAt >= restoredAt && upid !== tested);
}

/** The task that has started the guest since then, if there is one. */
export function startedSinceRestore(
  ...given: Parameters<typeof tasksSinceRestore>
): TaskListEntry | undefined {
  return tasksSinceRestore(...given).find(isStartTask);
}

/** Whether a task succeeded: `OK`, or `WARNINGS: 1` if its log contains warnings. */
export function isSuccessStatus(exitstatus: string | null): boolean {
  return exitstatus !== null && /^(OK|WARNINGS: \d+)$/.test(exitstatus);
}

/** `self`: the reading token or user, as UPIDs name it. */
export function taskEntries(reply: z.infer<typeof TasksReply>, self: string): TaskListEntry[] {
  const seen = new Set<string>();
  return reply.flatMap((task): TaskListEntry[] => {
    const parsed = parseUpid(task.upid);
    // With source=all, a task that ends in between is listed twice.
    if (parsed === null || seen.has(task.upid)) return [];
    seen.add(task.upid);
    const { node, type, id, user } = parsed;
    const startedAt = task.starttime === undefined ? parsed.startedAt : task.starttime * 1000;
    // An exit status proves the end, even if its time is missing.
    const { endtime = /^running$/i.test(task.status ?? 'running') ? undefined : 0 } = task;
    return [
      {
        upid: task.upid,
        node,
        type,
        id,
        user,
        ours: user === self,
        startedAt,
        endedAt: endtime === undefined ? null : Math.max(endtime * 1000, startedAt),
        exitstatus: endtime === undefined ? null : (task.status ?? null),
        ...(isTask(parsed, 'restore') && REFUSED_RESTORE.test(task.status ?? '') ? { isRefused: true } : {}),
      },
    ];
  });
}

export function backupViews(
  place: { cluster: string; storage: string },
  reply: z.infer<typeof ContentReply>,
): BackupView[] {
  return reply.flatMap((entry): BackupView[] => {
    const fromName = vmidOfVolid(entry.volid);
    const vmid = entry.vmid ?? fromName;
    const type = GuestKind.safeParse(
      entry.subtype ?? (fromName === null ? null : guestKindOfVolid(entry.volid)),
    ).data;
    const { volid, ctime, size } = entry;
    // Times in names are not read: a file's is the node's local time, a snapshot's on a Proxmox Backup Server is UTC.
    if (type === undefined || vmid === null || ctime === undefined || size === undefined) return [];
    return [
      {
        cluster: place.cluster,
        storage: place.storage,
        volid,
        vmid,
        ...storedKind({ type }),
        at: ctime * 1000,
        size,
        notes: entry.notes,
        protected: entry.protected,
        verification: entry.verification?.state ?? null,
        encrypted: entry.encrypted ?? null,
        unfinished: withoutManifest({ volid, size }),
        damaged: null,
        archived: null,
        problem: null,
      },
    ];
  });
}

/**
 * Why a backup counts as unfinished. A file gets its name when it is complete (recording 15: an interrupted backup is
 * not listed). A Proxmox Backup Server lists a snapshot from the start, but writes its manifest last; without one PVE
 * reports a size of 1 (PVE's source; unmeasured).
 */
function withoutManifest({ volid, size }: { volid: string; size: number }): string | null {
  return isPbsSnapshot(volid) && size <= 1
    ? 'the backup has no manifest, because it is still being written or was interrupted'
    : null;
}

/** Reads the config inside an archive. */
export function parseArchivedConfig(
  text: string,
  type: GuestKind = 'lxc',
): NonNullable<BackupView['archived']> {
  const facts = configFacts(configFromText(text), type);
  return {
    macs: [...facts.macs],
    hostname: facts.hostname,
    onboot: facts.onboot,
    lineage: parseLineage(facts.description),
    description: facts.description,
    tags: [...facts.tags],
    bridges: [...facts.bridges],
    ips: [...facts.ips],
    config: facts.config,
  };
}

export interface TaskListEntry {
  readonly upid: string;
  readonly node: string;
  readonly type: string;
  readonly id: string;
  readonly user: string;
  /** Epoch ms. */
  readonly startedAt: number;
  readonly endedAt: number | null;
  /** null while running. */
  readonly exitstatus: string | null;
  /** A restore that has left the guest as it was. */
  readonly isRefused?: true;
  /** The task was requested by the token (or user) that reads the list. */
  readonly ours: boolean;
}
