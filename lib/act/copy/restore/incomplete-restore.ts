/**
 * Handles a container's restore that ends with OK although its `tar` was killed. The copy is complete in its config,
 * and lacks files. Only the task's log shows that (docs/dev/proxmox.md, “Incomplete restores”).
 */

import { whyUnstartedIsKept } from '../../../decide/leftovers/unique-data.ts';
import { guestLabel, isTask } from '../../../model/cluster/guest-kind.ts';
import type { TaskRecord } from '../../../model/operation.ts';
import { forNode, shellStep } from '../../../model/steps/steps.ts';
import type { PveApi } from '../../../pve/api.ts';
import { isInconclusiveRead } from '../../../pve/http/failure.ts';
import { type TaskListEntry, isSuccessStatus, tasksSinceRestore } from '../../../pve/replies/guest.ts';
import { isExtractionCutShort } from '../../../pve/replies/task-log.ts';
import { advice } from '../../../util/advice.ts';
import { BlockedError, FailedError, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { setConfig } from '../../operation/read-back.ts';
import type { OperationContext } from '../../operation/steps.ts';

/** A cause that persists, such as too little memory on the node, would kill every `tar`. */
const RESTORES_MAX = 3;

interface Place {
  readonly node: string;
  readonly vmid: number;
}

/** Whether the operation's last finished restore of that copy was incomplete. */
export function isIncomplete({ op }: Pick<OperationContext, 'op'>, { node, vmid }: Place): boolean {
  return op.data.incomplete?.node === node && op.data.incomplete.vmid === vmid;
}

/**
 * Reads the log of a restore that has succeeded, and returns whether to restore again. The caller saves the journal.
 * Throws FailedError if too many restores were incomplete.
 */
export async function mustRestoreAgain(
  context: OperationContext,
  api: PveApi,
  task: TaskRecord & { readonly upid: string },
): Promise<boolean> {
  const { op, reporter, signal } = context;
  const { node, vmid, upid } = task;
  if (!isExtractionCutShort(await api.taskLog(upid, { signal }))) {
    delete op.data.incomplete;
    return false;
  }
  const upids = [
    ...new Set([...(isIncomplete(context, task) ? (op.data.incomplete?.upids ?? []) : []), upid]),
  ];
  op.data.incomplete = { node, vmid, upids };
  const what = `the restore of ${guestLabel({ vmid })} on ${node} ended with OK, but its tar was killed and files are missing`;
  if (upids.length >= RESTORES_MAX)
    throw new FailedError(`${what}, ${upids.length} times in a row`, {
      hint: advice`on ${node}, run ${forNode(node, shellStep(`journalctl -k -g 'Killed process'`, 'none'))} to see whether it is out of memory`,
    });
  reporter.report({ kind: 'note', level: 'warn', container: op.container, text: `${what}; restoring again` });
  return true;
}

/**
 * Prepares the replacement of the operation's incomplete copy, and returns whether there is one. Throws BlockedError if
 * the guest with that vmid may contain anything else than a part of the backup.
 */
export async function replacesIncompleteCopy(
  context: OperationContext,
  api: PveApi,
  place: Place,
): Promise<boolean> {
  const { op, signal } = context;
  if (!isIncomplete(context, place)) return false;
  const { node, vmid } = place;
  // A restore over the copy that has failed has also removed it.
  if (!(await api.resources({ signal })).guests.some((guest) => guest.vmid === vmid)) return false;
  const detail = await api.guestDetail(node, vmid, { signal });
  const tasks = await api.tasks(node, { vmid, since: 0 }, { signal });
  const isOwn = op.data.incomplete?.upids.includes(lastRestoreIn(tasks)?.upid ?? '') === true;
  if (!isOwn || detail.status !== 'stopped' || whyUnstartedIsKept(detail, tasksSinceRestore(tasks)) !== null)
    throw new BlockedError(
      `${guestLabel(detail)} on ${node} was used after its incomplete restore, so it is not restored again`,
      { hint: 'destroy it manually if you do not need its data' },
    );
  // The protection flag was restored from the archive.
  if (detail.protection) await setConfig(context, api, detail, { protection: false });
  return true;
}

/** Whether a container that an earlier operation restored lacks files. False if its node no longer has that log. */
export async function wasRestoredIncompletely(
  { signal }: OperationContext,
  api: PveApi,
  { node, vmid }: Place,
): Promise<boolean> {
  try {
    const last = lastRestoreIn(await api.tasks(node, { vmid, since: 0, type: 'vzrestore' }, { signal }));
    return last !== undefined && isExtractionCutShort(await api.taskLog(last.upid, { signal }));
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    if (isInconclusiveRead(error)) throw error;
    // The copy's verification after its start is the next test.
    return false;
  }
}

function lastRestoreIn(tasks: readonly TaskListEntry[]): TaskListEntry | undefined {
  return tasks
    .filter((task) => isTask(task, 'restore') && isSuccessStatus(task.exitstatus))
    .toSorted((a, b) => b.startedAt - a.startedAt)[0];
}
