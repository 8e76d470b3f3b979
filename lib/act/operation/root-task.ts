/** Finds the Proxmox task that a command in a root shell has started. */

import type { TaskRecord } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { pollUntil } from '../../util/poll.ts';
import type { ActContext } from './context.ts';

/** The user to whom a root shell's tasks belong. */
export const ROOT_USER = 'root@pam';
/** The task is listed by then, since the command forks its worker within a second or two. */
const TASK_LISTED_WITHIN_MS = 15_000;
const POLL_INTERVAL_MS = 500;

/** Returns its UPID; undefined: none has appeared. `before`: the tasks that already existed. Throws PveError. */
export async function findRootTask(
  { runtime, signal }: ActContext,
  api: PveApi,
  {
    node,
    vmid,
    type,
    before,
  }: Pick<TaskRecord, 'node' | 'vmid' | 'type'> & { readonly before: readonly string[] },
  limitMs = TASK_LISTED_WITHIN_MS,
): Promise<string | undefined> {
  const [first] = await pollUntil(runtime.clock, signal, {
    what: `${node} to list the ${type === 'vzdump' ? 'backup' : 'restore'}`,
    everyMs: POLL_INTERVAL_MS,
    limitMs,
    read: async () =>
      (await api.tasks(node, { vmid, since: 0, type }, { signal }))
        .filter((task) => task.user === ROOT_USER && !before.includes(task.upid))
        .toSorted((a, b) => a.startedAt - b.startedAt),
    isDone: (tasks) => tasks.length > 0,
  });
  return first?.upid;
}
