/** Deletes the test copy of a drill, a rehearsal or a failback. */

import { isBareVm } from '../../decide/copies/half-restored.ts';
import { whyUnstartedIsKept } from '../../decide/leftovers/unique-data.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import { isDrillOf } from '../../model/copies/drill.ts';
import type { StepRecord } from '../../model/operation.ts';
import type { StepNote } from '../../model/step-note.ts';
import { setConfig } from '../operation/read-back.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { discardPartialCopy } from './partial-copy.ts';
import { removeCopy, removePartialVm, type CopyRemoval } from './remove.ts';
import { isInterruptedRestore, startedRestoreStep } from './restore/interrupted-restore.ts';
import { readCopy } from './restore/restore-once.ts';

/** Deletes a stopped copy if the operation created it and nobody has protected it. */
export async function removeTestCopy(
  context: OperationContext,
  record: StepRecord,
  copy: AttemptCopy,
): Promise<StepNote> {
  const { op } = context;
  const isBroken = copy.type === 'qemu' && startedRestoreStep(context, copy)?.status !== 'done';
  const left = isBroken ? await readCopy(context, await quorateApi(context, copy.cluster), copy) : null;
  if (left !== null && isBareVm(left) && (await isInterruptedRestore(context, copy, left)))
    return removePartialVm(context, record, copy, { endsWithNode: true });
  const release: CopyRemoval['release'] = async (detail, api) => {
    if (!isDrillOf(detail.description, op.id))
      return detail.lock === 'create'
        ? discardPartialCopy(context, api, copy)
        : `${guestLabel(copy)} on ${detail.node} is kept because this test did not create it`;
    // What the test itself has written is of no value.
    const why = whyUnstartedIsKept(detail, []);
    if (why !== null)
      return (op.data.remains = `${guestLabel(copy)} on ${detail.node} is kept because ${why}`);
    if (!detail.protection) return null;
    // The archive's own protection is removed before the start.
    if (op.steps.some(({ name, task }) => name === 'start' && task !== null))
      return (op.data.remains = `${guestLabel(copy)} on ${detail.node} is kept because its protection flag was set`);
    await setConfig(context, api, detail, { protection: false });
    return null;
  };
  const instead = await removeCopy(context, record, { copy, release, endsWithNode: true });
  return instead ?? `deleted the test copy ${guestLabel(copy)}`;
}
