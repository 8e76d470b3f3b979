/** Stops a running task. That is idempotent. */

import { taskName, type TaskRecord } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { runShellCommand, shellOf } from './shell.ts';
import type { OperationContext } from './steps.ts';

/** A token may stop only its own tasks, so the root shell stops those that it has started. */
export async function stopTask(
  context: OperationContext,
  api: PveApi,
  { cluster, task, upid }: { readonly cluster: string; readonly task: TaskRecord; readonly upid: string },
): Promise<void> {
  if (task.owner === undefined) return api.stopTask(upid, { signal: context.signal });
  await runShellCommand(context, api, {
    shell: shellOf(context, cluster),
    nodes: [task.node],
    what: `stopping the ${taskName(task)}`,
    order: { kind: 'stop-task', upid },
  });
}
