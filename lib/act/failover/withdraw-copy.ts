/** Withdraws the copy of a failed attempt, before the next attempt or during a rollback. */

import { isBareVm } from '../../decide/copies/half-restored.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { AbandonedCopy } from '../../model/copies/abandoned-copy.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { StepRecord } from '../../model/operation.ts';
import { hasTakenOver } from '../../model/phase.ts';
import type { StepNote } from '../../model/step-note.ts';
import {
  BlockedError,
  messageOf,
  PveError,
  rethrowUnlessRequestFailed,
  rethrowUnlessStepFailed,
} from '../../util/errors.ts';
import { asAttempt, forgetAttemptAt, isAbandoned, recordAttempt } from '../copy/abandoned.ts';
import { setCopyAside } from '../copy/config-aside.ts';
import { hasOwnVmid, removePartialVm, removeUnstarted } from '../copy/remove.ts';
import { ownRestoreStatus } from '../copy/restore/interrupted-restore.ts';
import { readCopy } from '../copy/restore/restore-once.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { stopSource } from '../original/source.ts';
import { pauseWithoutQuorum } from './quorum.ts';
import { deferredError, vmidInUseError } from './rollback-deferral.ts';
import { isUnreachableError } from './unreachable-target.ts';

/**
 * Destroys a copy whose start was never requested; otherwise stops and keeps it. If that is impossible, because its
 * node is not responding or its restore was interrupted, records the copy so that later runs take it into account.
 */
export async function withdrawCopy(
  context: OperationContext,
  record: StepRecord,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<StepNote> {
  const { op } = context;
  const attempt = asAttempt(context, copy, action);
  try {
    const detail = hasTakenOver(op)
      ? null
      : await readCopy(context, await quorateApi(context, copy.cluster), copy);
    const restore = await ownRestoreStatus(context, copy, detail);
    if (detail !== null && restore !== null && attempt !== null) {
      if (op.data.moved !== null) {
        if (restore !== 'running') return await setCopyAside(context, copy.cluster, detail);
        const why = new BlockedError(`${guestLabel(copy)} is still being restored on ${copy.node}`);
        throw deferredError(context, action, why, 'wait for that task to end, or stop it in Proxmox VE');
      }
      if (restore === 'interrupted' && isBareVm(detail) && !hasOwnVmid(context, copy))
        return await removeOrLeavePartialVm(context, record, attempt);
      await recordAttempt(context, { ...attempt, unstarted: true });
      return `${guestLabel(copy)} is left on ${copy.node}${detail.lock === null ? '' : ', locked,'} because its restore was interrupted`;
    }
    if (detail?.status === null)
      throw new PveError(`the state of ${guestLabel(copy)} is unknown`, { outcome: 'unknown' });
    const message = hasTakenOver(op)
      ? await stopSource(context, record, { from: copy, hard: true })
      : await removeUnstarted(context, record, copy);
    if (isAbandoned(context, copy)) await forgetAttemptAt(context, copy);
    return message;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    await pauseWithoutQuorum(context, action, error);
    if (!isUnreachableError(error)) throw error;
    if (attempt === null) return { note: `nothing was restored on ${copy.node}`, result: 'skipped' };
    if (op.data.moved !== null) throw vmidInUseError(context, action, copy, error);
    await recordAttempt(context, attempt);
    return `${guestLabel(copy)} is left on ${copy.node}, which does not respond (${messageOf(error)}); ProxWarden handles it when the node is back online`;
  }
}

/**
 * Deletes the VM that a failed restore has left. If its node refuses, it is recorded instead, because it would otherwise
 * pass for another host's restore, and block every recovery.
 */
async function removeOrLeavePartialVm(
  context: OperationContext,
  record: StepRecord,
  attempt: AbandonedCopy,
): Promise<StepNote> {
  try {
    return await removePartialVm(context, record, attempt);
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    if (error.outcome !== 'refused') throw error;
    await recordAttempt(context, { ...attempt, unstarted: true });
    return `${guestLabel(attempt)} is left on ${attempt.node} for a later run: ${messageOf(error)}`;
  }
}
