/** Returns the original's vmid to it, when a failover that kept the vmid is rolled back. */

import { copyName } from '../../decide/copies/names.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { StepNote } from '../../model/step-note.ts';
import { BlockedError, PveError, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { setCopyAside } from '../copy/config-aside.ts';
import { isCopyOfOperation, readCopy } from '../copy/restore/restore-once.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { moveConfigBack } from '../original/move-config.ts';
import { pauseWithoutQuorum } from './quorum.ts';
import { vmidInUseError } from './rollback-deferral.ts';
import { isUnreachableError } from './unreachable-target.ts';

/** Frees the original's vmid from a copy that was started, and has been stopped again. */
export async function setStartedCopyAside(
  context: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<StepNote> {
  try {
    const detail = await readCopy(context, await quorateApi(context, copy.cluster), copy);
    if (detail?.node !== copy.node || !isCopyOfOperation(context, detail, copy))
      return { note: `${guestLabel(copy)} is not on ${copy.node}`, result: 'skipped' };
    if (detail.status === null)
      throw new PveError(`the state of ${guestLabel(copy)} is unknown`, { outcome: 'unknown' });
    if (detail.status !== 'stopped') throw new BlockedError(`${copyName(copy)} was started again`);
    return await setCopyAside(context, copy.cluster, detail);
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    await pauseWithoutQuorum(context, action, error);
    throw isUnreachableError(error) ? vmidInUseError(context, action, copy, error) : error;
  }
}

/**
 * Moves the source's config back. After a failed start or a crash, LXC's post-stop hook outlasts the task by seconds, and
 * writes the copy's config once more, even if that was moved aside meanwhile (measured on 9.2.11).
 */
export async function returnConfig(
  context: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<StepNote> {
  const { op, runtime, signal } = context;
  try {
    return await moveConfigBack(context, action.from);
  } catch (error) {
    rethrowUnlessStepFailed(error, signal);
    if (op.data.started.length === 0) throw error;
    // A config that is set aside is named after the current second.
    await runtime.clock.sleep(1_000, signal);
    await setStartedCopyAside(context, copy, action);
    return moveConfigBack(context, action.from);
  }
}
