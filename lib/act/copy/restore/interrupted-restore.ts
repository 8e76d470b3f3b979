/**
 * Recognizes a restore that was interrupted by a node reboot or a killed worker. The partial copy is locked (`lock:
 * create`) and has no lineage line, which a restore writes last, so it looks like another host's restore in progress. A
 * VM leaves a partial copy after any failed restore, and without a lock, so someone could start it.
 */

import { isHalfRestored } from '../../../decide/copies/half-restored.ts';
import { isTask } from '../../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../../model/cluster/observation.ts';
import type { Copy } from '../../../model/decision.ts';
import type { StepRecord } from '../../../model/operation.ts';
import type { PveApi } from '../../../pve/api.ts';
import type { TaskListEntry } from '../../../pve/replies/guest.ts';
import { quorateApi, type OperationContext } from '../../operation/steps.ts';

type CopyLocation = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;

/** The step that requested the restore of this copy, even if the response was lost; null if there is none. */
export function requestedRestoreStep(
  { op }: OperationContext,
  { node, vmid }: CopyLocation,
): StepRecord | null {
  const isRestoreOfCopy = ({ task }: StepRecord): boolean =>
    isTask(task, 'restore') && task.node === node && task.vmid === vmid;
  return op.steps.findLast(isRestoreOfCopy) ?? null;
}

/** The step for which PVE started a restore task for this copy; null if there is none. */
export function startedRestoreStep(context: OperationContext, copy: CopyLocation): StepRecord | null {
  const made = requestedRestoreStep(context, copy);
  return made?.task?.upid == null ? null : made;
}

/** Checks the task's own status, because for some seconds after a boot the task list shows dead tasks as running. */
export async function isTaskRunning(
  { signal }: OperationContext,
  api: PveApi,
  { upid, endedAt }: TaskListEntry,
): Promise<boolean> {
  return endedAt === null && (await api.taskStatus(upid, { signal })).running;
}

/**
 * The status of the operation's own restore, if `there` is a partial copy. `interrupted`: the journaled task has ended
 * and is the newest task of that vmid. `unproven`: no restore is running, but the task list does not prove that the
 * partial copy is ours. null: the copy is complete, or belongs to another host.
 */
export async function ownRestoreStatus(
  context: OperationContext,
  copy: CopyLocation,
  detail: GuestDetail | null,
): Promise<'running' | 'interrupted' | 'unproven' | null> {
  const task = requestedRestoreStep(context, copy)?.task;
  if (task == null || detail === null || !isHalfRestored(detail) || detail.node !== copy.node) return null;
  const api = await quorateApi(context, copy.cluster);
  const listed = await api.tasks(copy.node, { vmid: copy.vmid, since: 0 }, { signal: context.signal });
  // A failed deletion of ours leaves the partial copy unchanged.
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

/** Whether a copy is proven to be only what the operation's own interrupted restore left behind. */
export async function isInterruptedRestore(
  context: OperationContext,
  copy: CopyLocation,
  detail: GuestDetail | null,
): Promise<boolean> {
  return (await ownRestoreStatus(context, copy, detail)) === 'interrupted';
}
