/**
 * Keeps a copy that was restored for a dead node, but may not be started since the original is back. It stays until the
 * container answers (decide/copies/kept.ts). Its line says so to all runners; only those that share this state take it over.
 */
import { ctOrVm } from '../../model/guest-kind.ts';
import type { FailoverAction, Incarnation } from '../../model/decision.ts';
import { parseLineage } from '../../model/lineage.ts';
import type { StepRecord } from '../../model/operation.ts';
import { attemptsOf } from '../../model/attempt.ts';
import { isAttempt } from '../../decide/copies/incarnations.ts';
import { archiveOf } from '../../model/volid.ts';
import { markRestored } from '../../model/phase.ts';
import { rethrowUnlessStepFailed } from '../../errors.ts';
import { samePlace } from '../../decide/copies/clusters-and-vmids.ts';
import { setConfig } from '../operation/read-back.ts';
import { quorateApi, runStep, type OperationContext } from '../operation/steps.ts';
import { wasToStart } from './take-standby.ts';
import { isOurs, readCopy, type Copy } from './copy.ts';
import { removeUnstarted } from './remove.ts';
import { forgetAttemptAt, rememberAttempt } from './left.ts';
import { notesOf } from './notes.ts';

/** Keeps the copy of an operation that is being undone, and says so; null: the copy has to be deleted. Idempotent. */
export async function keepCopy(
  context: OperationContext,
  copy: Copy,
  action: FailoverAction,
): Promise<string | null> {
  const { op, runtime, state } = context;
  const isSecond = attemptsOf(state.read().containers[op.container]).some((one) => !samePlace(one, copy));
  if (!isWorthKeeping(context, copy, action) || isSecond) return null;
  try {
    const api = await quorateApi(context, copy.cluster);
    const there = await readCopy(context, api, copy);
    if (there?.status !== 'stopped' || there.lock !== null || !isOurs(context, there, copy)) return null;
    const attempt: Incarnation = {
      ...copy,
      phase: 'restored',
      since: runtime.clock.now(),
      operation: op.id,
      source: parseLineage(there.description)?.source,
      kept: true,
    };
    await rememberAttempt(context, attempt);
    const description = notesOf(context, copy, action, {
      phase: 'restored',
      kept: true,
      previous: there.description,
    });
    await setConfig(context, api, copy, { description });
    return `${ctOrVm(copy)} stays on ${copy.node}, stopped, until ${op.container} answers: another failover need not restore it`;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    await forgetAttemptAt(context, copy);
    return null;
  }
}

/**
 * Whether the copy is worth keeping: nothing is wrong with it, and its backup may be needed unchanged, since the source was
 * dead and nobody has backed it up since.
 */
function isWorthKeeping({ op }: OperationContext, copy: Copy, action: FailoverAction): boolean {
  const { restored, startAsked, moved, undoing } = op.data;
  return (
    restored &&
    !startAsked &&
    !action.sourceAlive &&
    moved === null &&
    action.ownVmid === undefined &&
    copy.vmid !== action.standby?.vmid &&
    (undoing?.kind === 'blocked' || undoing?.kind === 'cancelled')
  );
}

/**
 * Makes a kept copy the next one, if it holds the very backup that would be restored there; null: it does not. After a cut it
 * recognises its copy by the line.
 */
export async function takeKept(
  context: OperationContext,
  record: StepRecord,
  copy: Copy,
  action: FailoverAction,
): Promise<string | null> {
  const { op, turns } = context;
  const { kept } = action;
  if (kept === undefined || record.task !== null) return null;
  // From now on the copy may be started, or another one takes its place.
  await forgetKept(context, kept);
  if (!fits(context, copy, kept)) return null;
  const api = await quorateApi(context, copy.cluster);
  const there = await readCopy(context, api, copy);
  if (there === null) return null;
  if (!isOurs(context, there, copy)) {
    const isKept = kept.operation !== null && isOurs(context, there, copy, kept.operation);
    if (!isKept || there.status !== 'stopped' || there.lock !== null) return null;
    const description = notesOf(context, copy, action, {
      phase: 'restored',
      previous: there.description,
    });
    await setConfig(context, api, copy, { description });
  }
  op.data.onboot ??= await wasToStart(context, api, copy);
  markRestored(op);
  turns.over();
  return `${ctOrVm(copy)} on ${copy.node} holds ${op.data.volid ?? '?'} already, restored by ${kept.operation ?? '?'}`;
}

/** Deletes a kept copy that can't be used, since it has the vmid and the room of the next one. */
export async function clearKept(
  context: OperationContext,
  copy: Copy,
  { kept }: FailoverAction,
): Promise<void> {
  if (kept === undefined || fits(context, copy, kept)) return;
  await runStep(context, { name: 'remove kept copy', run: (c, r) => dropKept(c, r, kept) });
}

function fits({ op }: OperationContext, copy: Copy, kept: Incarnation): boolean {
  return (
    samePlace(kept, copy) &&
    kept.epoch === copy.epoch &&
    archiveOf(kept.source ?? '') === archiveOf(op.data.volid ?? '?')
  );
}

/** Deletes a kept copy that nobody needs any more. */
export async function dropKept(
  context: OperationContext,
  record: StepRecord,
  kept: Incarnation,
): Promise<string> {
  const said = await removeUnstarted(context, record, kept, kept.operation ?? undefined);
  await forgetKept(context, kept);
  return said;
}

async function forgetKept(context: OperationContext, kept: Incarnation): Promise<void> {
  const { state, op } = context;
  if (isAttempt(kept, state.read().containers[op.container])) await forgetAttemptAt(context, kept);
}
