/**
 * Recognises a restore that was cut short: its node rebooted in the middle of it, or its worker was killed. Its remains are
 * locked (`lock: create`) and have no lineage line, which a restore writes at its end. They look like another runner's copy in
 * the making. A virtual machine leaves remains after any restore that breaks off, and without a lock, so that somebody could
 * start them.
 */
import { isHalfRestored } from '../../decide/copies/half-restored.ts';
import { isTask } from '../../model/cluster/guest-kind.ts';
import type { Copy } from '../../model/decision.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { StepRecord } from '../../model/operation.ts';
import type { PveApi, TaskListEntry } from '../../pve/api.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

type CopyLocation = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;

/** The step that has requested the restore of that very copy, even if the response was lost; null: there is none. */
export function requestedRestoreStep(
  { op }: OperationContext,
  { node, vmid }: CopyLocation,
): StepRecord | null {
  const isRestoreOfCopy = ({ task }: StepRecord): boolean =>
    isTask(task, 'restore') && task.node === node && task.vmid === vmid;
  return op.steps.findLast(isRestoreOfCopy) ?? null;
}

/** The step in which PVE has begun to restore that very copy for us; null: there is none. */
export function startedRestoreStep(context: OperationContext, copy: CopyLocation): StepRecord | null {
  const made = requestedRestoreStep(context, copy);
  return made?.task?.upid == null ? null : made;
}

/** Whether a task runs by its own status. For some seconds after a boot the task list still shows dead tasks as running. */
export async function isTaskRunning(
  { signal }: OperationContext,
  api: PveApi,
  { upid, endedAt }: TaskListEntry,
): Promise<boolean> {
  return endedAt === null && (await api.taskStatus(upid, { signal })).running;
}

/**
 * What became of the operation's own restore, if `there` is half-restored. `interrupted`: the journaled task has ended, and is
 * the newest of that vmid. `unproven`: nobody is restoring it, but the task list does not show that. null: the copy is complete,
 * or another host's.
 */
export async function ownRestoreStatus(
  context: OperationContext,
  copy: CopyLocation,
  there: GuestDetail | null,
): Promise<'running' | 'interrupted' | 'unproven' | null> {
  const task = requestedRestoreStep(context, copy)?.task;
  if (task == null || there === null || !isHalfRestored(there) || there.node !== copy.node) return null;
  const api = await quorateApi(context, copy.cluster);
  const listed = await api.tasks(copy.node, { vmid: copy.vmid, since: 0 }, { signal: context.signal });
  // A deletion of ours that has failed changes nothing about the remains.
  const tasks = listed
    .filter(
      (taskListEntry) =>
        !(taskListEntry.ours && isTask(taskListEntry, 'destroy') && taskListEntry.exitstatus !== 'OK'),
    )
    .toSorted((a, b) => b.startedAt - a.startedAt);
  const isOwn = (taskListEntry: TaskListEntry): boolean =>
    task.upid === null
      ? taskListEntry.ours && !task.before.includes(taskListEntry.upid)
      : taskListEntry.upid === task.upid;
  const restores = tasks.filter((taskListEntry) => isTask(taskListEntry, 'restore'));
  for (const taskListEntry of restores)
    if (await isTaskRunning(context, api, taskListEntry)) return isOwn(taskListEntry) ? 'running' : null;
  const [newest] = restores;
  // A reinstalled node inherits the configs of the old one, but not its tasks.
  if (newest === undefined) return 'unproven';
  if (!isOwn(newest)) return null;
  return tasks[0]?.upid === task.upid ? 'interrupted' : 'unproven';
}

/** Whether a copy is proven to be only the remains of the operation's own restore. */
export async function isInterruptedRestore(
  context: OperationContext,
  copy: CopyLocation,
  there: GuestDetail | null,
): Promise<boolean> {
  return (await ownRestoreStatus(context, copy, there)) === 'interrupted';
}
