/** Restores a copy, with other backups if one can't be read. */
import type { FailoverAction } from '../../model/decision.ts';
import { PveError } from '../../util/errors.ts';
import type { StepRecord } from '../../model/operation.ts';
import { prepareRestoreRetry } from '../backup/damaged.ts';
import { quorateApi, runStep, type OperationContext } from '../operation/steps.ts';
import { readCopy, restoreOnce, type AttemptCopy } from './restore-once.ts';
import { isInterruptedRestore } from './interrupted-restore.ts';
import { keepPartialAsPlaceholder } from './placeholder.ts';
import { hasOwnVmid, removePartialVm } from './remove.ts';

/**
 * Restores the chosen backup as `copy`, or the next usable one if it turns out to be damaged; with onboot=0 and the lineage
 * line in the same call. After a cut it recognises its own copy by that line. Throws BlockedError when the vmid belongs to
 * somebody else: PVE's refusal is the mutex that all runners share.
 */
export async function restoreCopy(
  context: OperationContext,
  record: StepRecord,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<string> {
  for (;;)
    try {
      return await restoreOnce(context, record, copy, action);
    } catch (error) {
      if (error instanceof PveError) await clearPartialVm(context, copy);
      if (!(await prepareRestoreRetry(context, record, action, error))) throw error;
    }
}

const CLEAR_RESTORE_STEP = 'clear restore';

/**
 * Deletes the remains of a virtual machine, which would keep the vmid from the next attempt. A container's restore that breaks
 * off removes its own remains. Under the guest's own vmid they are kept, and the next attempt replaces them.
 */
async function clearPartialVm(context: OperationContext, copy: AttemptCopy): Promise<void> {
  const { op } = context;
  if (copy.type !== 'qemu') return;
  const steps = op.steps.filter(({ name }) => name.startsWith(CLEAR_RESTORE_STEP));
  // A deletion that was cut off has to end first. Otherwise its task would be taken for the deletion of later remains.
  const open = steps.find(({ status }) => status === 'started');
  if (open === undefined) {
    const there = await readCopy(context, await quorateApi(context, copy.cluster), copy);
    if (there?.lock !== null || !(await isInterruptedRestore(context, copy, there))) return;
  }
  const name = open?.name ?? `${CLEAR_RESTORE_STEP} #${steps.length + 1}`;
  await runStep(context, {
    name,
    run: (c, r) => (hasOwnVmid(c, copy) ? keepPartialAsPlaceholder(c, copy) : removePartialVm(c, r, copy)),
  });
}
