/**
 * Finds out whether a guest runs in a virtual machine: Proxmox VE calls the machine running as long as there is a QEMU
 * (PROXMOX.md, “Virtual machines”).
 */
import type * as z from 'zod';
import { rethrowUnlessRequestFailed } from '../util/errors.ts';
import { MAX_CLOCK_SKEW_MS } from '../model/state/clock-skew.ts';
import { isTask } from '../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../model/cluster/observation.ts';
import type { PveReads, TaskListEntry } from './api.ts';
import { isSuccessStatus } from './replies/guest.ts';
import type { GuestStatusReply } from './replies/schemas.ts';
import type { CallOptions } from './http/transport.ts';

/** How long a backup job may take. */
const MAX_JOB_MS = 86_400_000;
const BACKUP_ENDED = /^(?:INFO: Finished|ERROR:) Backup of VM /;

type Reads = Pick<PveReads, 'runningTasks' | 'taskLog'> & {
  /** Whether the QEMU still has no guest. */
  readonly isEmpty: () => Promise<boolean>;
};

/** Why a guest stands still although its QEMU runs; undefined: it runs, as far as anybody can tell. */
export function standstillOf({
  status,
  qmpstatus,
  'running-qemu': version,
}: z.infer<typeof GuestStatusReply>): GuestDetail['standstill'] {
  if (status !== 'running' || qmpstatus === undefined) return undefined;
  if (qmpstatus === 'io-error') return 'no-room';
  // Proxmox VE calls a silent QEMU `running`, and says nothing more about it.
  return qmpstatus === 'running' && version === undefined ? 'silent' : undefined;
}

/** Undefined: its QEMU does not say. */
export function diskBytesOf({
  'running-qemu': version,
  diskread,
  diskwrite,
}: z.infer<typeof GuestStatusReply>): number | undefined {
  return version === undefined || diskread === undefined || diskwrite === undefined
    ? undefined
    : diskread + diskwrite;
}

/**
 * Whether a QEMU that a backup has started has no guest. To save a stopped machine, a backup starts such a QEMU (`prelaunch`);
 * a killed backup leaves it behind for good. There is no guest if the backup's log says that the machine was stopped, or if the
 * backup has ended, so that nobody starts the guest any more. False if this can't be read.
 */
export async function isBackupOnlyQemu(
  {
    node,
    vmid,
    lock,
    lastTask,
    startedAt = 0,
  }: Pick<GuestDetail, 'node' | 'vmid' | 'lock' | 'lastTask' | 'startedAt'>,
  { runningTasks, taskLog, isEmpty }: Reads,
  callOptions?: CallOptions,
): Promise<boolean> {
  // Somebody has removed the lock. The QEMU has no guest if no start of the machine has made it.
  if (lock === null)
    return (
      lastTask === null ||
      (lastTask.ok && isTask(lastTask, 'stop', 'shutdown')) ||
      lastTask.endedAt + MAX_CLOCK_SKEW_MS < startedAt
    );
  if (lock !== 'backup') return false;
  try {
    for (const task of await runningTasks(node, 'vzdump', callOptions)) {
      if (!mayCoverVmid(task, vmid)) continue;
      const own = logSectionOf(await taskLog(task.upid, callOptions), vmid);
      if (own.length > 0 && !own.some((line) => BACKUP_ENDED.test(line)))
        return own.includes('INFO: status = stopped');
    }
    return await isEmpty();
  } catch (error) {
    rethrowUnlessRequestFailed(error, callOptions?.signal);
    return false;
  }
}

/**
 * Whether a backup in mode `stop` has shut the machine down, and nobody has stopped it since. The backup does it by a task of
 * root's like a person's, and starts the guest again without one. If the backup is killed, or can't start the guest, it stays off.
 * False if this can't be read. `own`: the machine's tasks; `last`: the newest that has started or stopped it.
 */
export async function isStoppedForBackup(
  {
    node,
    vmid,
    last,
  }: { readonly node: string; readonly vmid: number; readonly last: GuestDetail['lastTask'] },
  own: readonly TaskListEntry[],
  { tasks, taskLog }: Pick<PveReads, 'tasks' | 'taskLog'>,
  callOptions?: CallOptions,
): Promise<boolean> {
  if (last?.type !== 'qmshutdown' || last.user !== 'root@pam' || !last.ok) return false;
  const { startedAt: at = last.endedAt } = last;
  try {
    for (const task of await tasks(node, { type: 'vzdump', since: at - MAX_JOB_MS }, callOptions)) {
      const { startedAt, endedAt, upid } = task;
      if (!mayCoverVmid(task, vmid) || at < startedAt || at > (endedAt ?? at)) continue;
      // A second stop since the job began is a person's: the backup had started the guest again.
      const before = own
        .filter(
          (taskListEntry) =>
            isSuccessStatus(taskListEntry.exitstatus) &&
            taskListEntry.startedAt >= startedAt &&
            taskListEntry.startedAt < at,
        )
        .find((taskListEntry) => isTask(taskListEntry, 'start', 'stop', 'shutdown', 'reboot'));
      if (isTask(before, 'stop', 'shutdown')) continue;
      if (logSectionOf(await taskLog(upid, callOptions), vmid).includes('INFO: stopping virtual guest'))
        return true;
    }
    return false;
  } catch (error) {
    rethrowUnlessRequestFailed(error, callOptions?.signal);
    return false;
  }
}

/** A job with several guests names none. */
function mayCoverVmid({ id }: TaskListEntry, vmid: number): boolean {
  return id === '' || id === String(vmid);
}

/** The machine's own part of a backup's log; empty: there is none. */
function logSectionOf(log: readonly string[], vmid: number): readonly string[] {
  const startIndex = log.findLastIndex((line) => line.includes(`Starting Backup of VM ${vmid} (qemu)`));
  const end = log.findIndex((line, at) => at > startIndex && line.includes('Starting Backup of VM '));
  return startIndex < 0 ? [] : log.slice(startIndex, end < 0 ? undefined : end);
}
