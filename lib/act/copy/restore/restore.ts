/** Restores a copy, falling back to other backups if one is unreadable. */

import type { AttemptCopy } from '../../../model/copies/attempt-copy.ts';
import type { FailoverAction } from '../../../model/decision.ts';
import type { StepRecord } from '../../../model/operation.ts';
import { PveError } from '../../../util/errors.ts';
import { prepareRestoreRetry } from '../../backup/damaged.ts';
import { quorateApi, runStep, type OperationContext } from '../../operation/steps.ts';
import { keepPartialAsPlaceholder } from '../placeholder.ts';
import { hasOwnVmid, removePartialVm } from '../remove.ts';
import { isInterruptedRestore } from './interrupted-restore.ts';
import { readCopy, restoreOnce } from './restore-once.ts';

/**
 * Restores the chosen backup as `copy`, or the next usable one if it is damaged. The same call sets onboot=0 and the
 * lineage line, by which a resumed operation recognizes its copy. Throws BlockedError if another guest has the vmid:
 * PVE's refusal is the mutex that all ProxWarden hosts share.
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
 * Deletes a partial VM, which would block the vmid for the next attempt. A failed container restore cleans up after
 * itself. A partial VM with the guest's own vmid is kept, and the next attempt replaces it.
 */
async function clearPartialVm(context: OperationContext, copy: AttemptCopy): Promise<void> {
  const { op } = context;
  if (copy.type !== 'qemu') return;
  const steps = op.steps.filter(({ name }) => name.startsWith(CLEAR_RESTORE_STEP));
  // Finish an interrupted deletion first. Otherwise its task would be mistaken for the deletion of a later partial VM.
  const open = steps.find(({ status }) => status === 'started');
  if (open === undefined) {
    const detail = await readCopy(context, await quorateApi(context, copy.cluster), copy);
    if (detail?.lock !== null || !(await isInterruptedRestore(context, copy, detail))) return;
  }
  const name = open?.name ?? `${CLEAR_RESTORE_STEP} #${steps.length + 1}`;
  await runStep(context, {
    name,
    run: (c, r) => (hasOwnVmid(c, copy) ? keepPartialAsPlaceholder(c, copy) : removePartialVm(c, r, copy)),
  });
}
