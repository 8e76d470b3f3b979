/**
 * Determines whether a VM's guest system is running. Proxmox VE reports a VM as running whenever its QEMU process
 * exists (docs/dev/proxmox.md, “Virtual machines”).
 */

import type * as z from 'zod';
import { isTask } from '../model/cluster/guest-kind.ts';
import { type LastTask } from '../model/cluster/last-task.ts';
import type { GuestDetail } from '../model/cluster/observation.ts';
import { MAX_CLOCK_SKEW_MS } from '../model/state/clock-skew.ts';
import { rethrowUnlessRequestFailed } from '../util/errors.ts';
import { DAY_MS } from '../util/units.ts';
import type { PveReads } from './api.ts';
import type { CallOptions } from './http/transport.ts';
import { type TaskListEntry, isSuccessStatus } from './replies/guest.ts';
import type { GuestStatusReply } from './replies/schemas.ts';

/** How long a backup job may take. */
const MAX_JOB_MS = DAY_MS;
const BACKUP_ENDED = /^(?:INFO: Finished|ERROR:) Backup of VM /;

type Reads = Pick<PveReads, 'runningTasks' | 'taskLog'> & {
  /** Whether QEMU still runs no guest system. */
  readonly isEmpty: () => Promise<boolean>;
};

/** Why a guest is stalled although its QEMU runs; undefined: there is no sign of a stall. */
export function standstillOf({
  status,
  qmpstatus,
  'running-qemu': version,
}: z.infer<typeof GuestStatusReply>): GuestDetail['standstill'] {
  if (status !== 'running' || qmpstatus === undefined) return undefined;
  if (qmpstatus === 'io-error') return 'no-room';
  // Proxmox VE reports an unresponsive QEMU as `running`, without further details.
  return qmpstatus === 'running' && version === undefined ? 'silent' : undefined;
}

/** Whether the VM is paused or asleep. A task that pauses it, such as a backup or a migration, holds a lock. */
export function isPausedVm(reported: z.infer<typeof GuestStatusReply> | null, lock: string | null): boolean {
  return lock === null && (reported?.qmpstatus === 'paused' || reported?.qmpstatus === 'suspended');
}

/** Undefined: QEMU does not report it. */
export function diskCountersOf(
  { 'running-qemu': version, diskread, diskwrite }: z.infer<typeof GuestStatusReply>,
  type: GuestDetail['type'],
): Pick<GuestDetail, 'diskBytes' | 'writtenBytes'> | undefined {
  return (type === 'qemu' && version === undefined) || diskread === undefined || diskwrite === undefined
    ? undefined
    : { diskBytes: diskread + diskwrite, writtenBytes: diskwrite };
}

/**
 * Whether QEMU was started only for a backup and runs no guest system. To back up a stopped VM, vzdump starts such a
 * process (`prelaunch`), and a killed backup leaves it behind permanently. True if the backup's log shows that the VM
 * was stopped, or if the backup has ended, so that nothing will start the guest any more. False if this can't be read.
 */
export async function isBackupOnlyQemu(
  {
    node,
    vmid,
    lock,
    lastTask,
    startedAt = 0,
  }: Pick<GuestDetail, 'node' | 'vmid' | 'lock' | 'startedAt'> & { readonly lastTask: LastTask | null },
  { runningTasks, taskLog, isEmpty }: Reads,
  callOptions?: CallOptions,
): Promise<boolean> {
  // The lock was removed. QEMU runs no guest system unless a start task of the VM created the process.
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
    // The VM then counts as running, which blocks the start of another copy.
    rethrowUnlessRequestFailed(error, callOptions?.signal);
    return false;
  }
}

/**
 * Whether a backup in mode `stop` has shut the VM down, and nobody has stopped it since. The backup uses a root task
 * that looks like an operator's, and restarts the guest without a task. If the backup is killed, or can't start the
 * guest, it stays off. Throws if this can't be read. `own`: the VM's tasks; `last`: the newest that has started or
 * stopped it.
 */
export async function isStoppedForBackup(
  { node, vmid, last }: { readonly node: string; readonly vmid: number; readonly last: LastTask | null },
  own: readonly TaskListEntry[],
  { tasks, taskLog }: Pick<PveReads, 'tasks' | 'taskLog'>,
  callOptions?: CallOptions,
): Promise<boolean> {
  if (last?.type !== 'qmshutdown' || last.user !== 'root@pam') return false;
  const { startedAt: at = last.endedAt } = last;
  for (const task of await tasks(node, { type: 'vzdump', since: at - MAX_JOB_MS }, callOptions)) {
    const { startedAt, endedAt, upid } = task;
    if (!mayCoverVmid(task, vmid) || at < startedAt || at > (endedAt ?? at)) continue;
    // A second stop since the job began is an operator's: the backup had started the guest again.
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
}

/** A job with several guests names none. */
function mayCoverVmid({ id }: TaskListEntry, vmid: number): boolean {
  return id === '' || id === String(vmid);
}

/** The VM's own part of a backup log; empty: there is none. */
function logSectionOf(log: readonly string[], vmid: number): readonly string[] {
  const startIndex = log.findLastIndex((line) => line.includes(`Starting Backup of VM ${vmid} (qemu)`));
  const end = log.findIndex((line, at) => at > startIndex && line.includes('Starting Backup of VM '));
  return startIndex < 0 ? [] : log.slice(startIndex, end < 0 ? undefined : end);
}
