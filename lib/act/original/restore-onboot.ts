/** After a failed failover, restores the onboot that was cleared on the original's failed node (onboot-by-shell.ts). */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { parseOnbootNote, withOnbootNote, type OnbootNote } from '../../model/copies/onboot-note.ts';
import type { Copy, FailoverAction } from '../../model/decision.ts';
import type { StepRecord } from '../../model/operation.ts';
import type { StepNote } from '../../model/step-note.ts';
import type { PveApi } from '../../pve/api.ts';
import { readQuorateView } from '../../pve/quorate.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { BLOCKED_BY_SHELL, readOnbootConfig, writeOnbootConfig } from '../copy/onboot-by-shell.ts';
import { setConfig } from '../operation/read-back.ts';
import { hasRejoined } from '../operation/rejoined.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { removeGuard } from './ha-guard.ts';
import { startCurrentCopy } from './source.ts';

/** Removes this operation's autostart block, and starts an original that has missed its start for it. Idempotent. */
export async function unblockOriginal(
  context: OperationContext,
  record: StepRecord,
  { from, sourceAlive }: FailoverAction,
): Promise<StepNote> {
  const api = await quorateApi(context, from.cluster);
  const isRemoved = await removeGuard(context, api, from, context.op.id);
  const message = await restoreOnbootByShell(context, record, api, from);
  if (message !== null) return message;
  // Start the source even if no autostart block was left to remove: the process that removed it may have been killed
  // before the start.
  const started = sourceAlive ? null : await startUnguarded(context, record, api, from);
  const note = isRemoved ? 'autostart block removed' : 'no autostart block to remove';
  if (started !== null) return `${note}; ${started}`;
  return isRemoved ? note : { note, result: 'skipped' };
}

/**
 * Removes this operation from the onboot note of an original that it kept stopped. If no other operation relies on the
 * note, restores onboot, and starts the guest immediately if its node responds. Returns a message, or null if there is
 * no note of ours. Idempotent.
 */
export async function restoreOnbootByShell(
  context: OperationContext,
  record: StepRecord,
  api: PveApi,
  original: Copy,
): Promise<string | null> {
  const { op, signal } = context;
  const { node } = original;
  if (op.data.guard?.group !== BLOCKED_BY_SHELL) return null;
  if (await hasRejoined(context, original, { signal }))
    return restoreOnbootByApi(context, record, api, original, { operation: op.id, isCurrent: true });
  try {
    const before = await readOnbootConfig(context, api, original);
    if (before.note?.by.includes(op.id) !== true) return null;
    const after = noteWithoutOperation(before.note, op.id);
    await writeOnbootConfig(context, api, original, before, {
      onboot: after === null && before.note.was,
      note: after,
    });
    return after === null
      ? `${guestLabel(original)} on ${node} has onboot=${Number(before.note.was)} again`
      : `${guestLabel(original)} on ${node} keeps onboot=0 because of ${after.by.join(', ')}`;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    // `reconcile` finds the note later (leftover-blocks.ts).
    return `the onboot setting of ${guestLabel(original)} will be restored, and the guest started, when ${node} is back online (${messageOf(error)})`;
  }
}

/**
 * Like `restoreOnbootByShell`, through the API of the original's node, which responds. `operation`: the one to remove
 * from the note; undefined: all, because none relies on it any more. Only the current copy is started. Idempotent.
 */
export async function restoreOnbootByApi(
  context: OperationContext,
  record: StepRecord,
  api: PveApi,
  current: Copy,
  { operation, isCurrent }: { readonly operation?: string; readonly isCurrent: boolean },
): Promise<string | null> {
  const { node, vmid } = current;
  const detail = await api.guestDetail(node, vmid, { signal: context.signal });
  const note = parseOnbootNote(detail.description);
  if (record.task === null) {
    if (note === null || (operation !== undefined && !note.by.includes(operation))) return null;
    const after = operation === undefined ? null : noteWithoutOperation(note, operation);
    const description = withOnbootNote(detail.description, after);
    if (after !== null) {
      await setConfig(context, api, current, { description });
      return `${guestLabel(current)} on ${node} keeps onboot=0 because of ${after.by.join(', ')}`;
    }
    await setConfig(context, api, current, { description, onboot: note.was });
    if (!note.was) return `${guestLabel(current)} on ${node} had onboot=0 before, and keeps it`;
  }
  const message = `${guestLabel(current)} on ${node} has onboot=1 again`;
  if (!isCurrent) return message;
  try {
    return `${message}; ${await startCurrentCopy(context, record, api, { copy: current, ranHere: false })}`;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    return `${message}; a later run will start it (${messageOf(error)})`;
  }
}

/**
 * Starts an original that its guard has kept stopped since its node booted; null if there is none to start. Idempotent.
 */
async function startUnguarded(
  context: OperationContext,
  record: StepRecord,
  api: PveApi,
  original: Copy,
): Promise<string | null> {
  const { node, vmid } = original;
  const { signal } = context;
  try {
    // Query the cluster, because a request to a failed node would wait for a timeout.
    const view = await readQuorateView(api, signal);
    if (view?.online.includes(node) !== true) return null;
    const { onboot, status } = await api.guestDetail(node, vmid, { signal });
    if (!onboot || status !== 'stopped') return null;
    return await startCurrentCopy(context, record, api, { copy: original, ranHere: false });
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    return `a later run will start ${guestLabel(original)} (${messageOf(error)})`;
  }
}

/** The note without this operation; null: no other operation relies on it. */
function noteWithoutOperation({ was, by }: OnbootNote, operation: string): OnbootNote | null {
  const others = by.filter((id) => id !== operation);
  return others.length === 0 ? null : { was, by: others };
}
