/** Recognizes a start whose task has failed although its container runs. */

import { isTask } from '../../model/cluster/guest-kind.ts';
import type { Copy } from '../../model/decision.ts';
import type { StepRecord } from '../../model/operation.ts';
import { hasFailedAfterStart } from '../../pve/replies/never-ran.ts';
import { TaskEndedError } from '../../pve/task.ts';
import { orUnknown } from '../../util/errors.ts';
import { quorateApi, type OperationContext } from './steps.ts';

/** By then, the container's process exists, or has ended for good. */
const SETTLE_MS = 5_000;

/** `error`: that of the step's task. Journals that the guest may have run, even if it does not run now. */
export async function hasStartedAnyway(
  context: OperationContext,
  { task }: StepRecord,
  { cluster, node, vmid }: Pick<Copy, 'cluster' | 'node' | 'vmid'>,
  error: unknown,
): Promise<boolean> {
  const { op, operations, runtime, reporter, signal } = context;
  if (task === null || !isTask(task, 'start')) return false;
  if (!(error instanceof TaskEndedError) || !hasFailedAfterStart(error.message)) return false;
  task.ran = true;
  operations.save(op);
  await runtime.clock.sleep(SETTLE_MS, signal);
  const api = await quorateApi(context, cluster);
  if ((await orUnknown(api.guestDetail(node, vmid, { signal }), signal))?.status !== 'running') return false;
  task.endedAt = runtime.clock.now();
  const text = `${error.message}, but the container is running`;
  reporter.report({ kind: 'note', level: 'warn', container: op.container, text });
  return true;
}
