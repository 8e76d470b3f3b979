/** A standby's refresh yields to a failover. If its process has ended with the failed node, the failover stops its task. */

import { isTask } from '../../model/cluster/guest-kind.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { standbyJournals } from '../operation/journals.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

/** A later run deletes what the task leaves, as after any interrupted refresh. */
export async function stopAbandonedRefreshes(
  context: OperationContext,
  { cluster, node }: Target,
): Promise<void> {
  const { op, reporter, signal } = context;
  const journals = standbyJournals(context);
  const abandoned = journals
    .running()
    .filter((refresh) => refresh.data.target?.cluster === cluster && !journals.hasOwner(refresh));
  for (const { task } of abandoned.flatMap(({ steps }) => steps)) {
    if (!isTask(task, 'restore') || task.node !== node || task.upid === null || task.exitstatus !== null)
      continue;
    try {
      await (await quorateApi(context, cluster)).stopTask(task.upid, { signal });
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      const text = `the refresh of a standby could not be stopped, and may slow the restore: ${messageOf(error)}`;
      reporter.report({ kind: 'note', level: 'warn', container: op.container, text });
    }
  }
}
