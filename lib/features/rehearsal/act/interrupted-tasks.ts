/** Ends the Proxmox VE tasks of a rehearsal whose process is gone. They must end before teardown starts. */

import { rehearsalDataOf } from '../../../act/operation/journals.ts';
import { endManualOperation } from '../../../act/operation/manual-operation.ts';
import { quorateApi, type OperationContext } from '../../../act/operation/steps.ts';
import { stopTask } from '../../../act/operation/stop-task.ts';
import { adoptTask, awaitTask } from '../../../act/operation/task.ts';
import { isTask } from '../../../model/cluster/guest-kind.ts';
import type { Rehearsal } from '../../../model/rehearsal.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { MINUTE_MS } from '../../../util/units.ts';

/** A task takes some seconds to stop. */
const LIMIT_MS = 5 * MINUTE_MS;

/** Nobody needs the results of these tasks. */
const STOPPABLE_VERBS = ['create', 'restore', 'dump'] as const;

/** Also ends the tasks and journals of the rehearsal guest's failovers. */
export async function endInterruptedTasks(context: OperationContext): Promise<void> {
  const { op, operations } = context;
  const rehearsal = rehearsalDataOf(op);
  await endTasks(context, rehearsal);
  for (const other of operations.list().operations) {
    if (other.status !== 'running' || other.kind === 'rehearsal' || !operations.claim(other)) continue;
    const own = { ...context, op: other };
    await endTasks(own, rehearsal);
    endManualOperation(own, 'cancelled', 'the rehearsal was interrupted');
  }
}

async function endTasks(context: OperationContext, { cluster, vmids }: Rehearsal): Promise<void> {
  const { op, operations, signal } = context;
  const interrupted = op.steps.filter(
    ({ status, task }) =>
      status !== 'done' &&
      task?.exitstatus === null &&
      vmids.includes(task.vmid) &&
      isTask(task, 'start', ...STOPPABLE_VERBS),
  );
  for (const record of interrupted) {
    try {
      const task = await adoptTask(context, record, { cluster, endsWithNode: true });
      if (task === null) continue;
      // A guest that is being started still counts as stopped, but could not be deleted.
      if (!isTask(record.task, 'start'))
        await stopTask(context, await quorateApi(context, cluster), { cluster, task, upid: task.upid });
      await awaitTask(context, record, { cluster, endsWithNode: true, limitMs: LIMIT_MS });
    } catch (error) {
      // Only the status that is read afterwards counts, not this response.
      rethrowUnlessRequestFailed(error, signal);
    }
    record.status = 'done';
    operations.save(op);
  }
}
