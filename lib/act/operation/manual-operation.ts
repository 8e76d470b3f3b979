/**
 * Handles manual operations (backup, restore) and their interruption. PVE continues a task even if no client waits for
 * it. The task is stopped if that is safe. Otherwise the journal records it as running, and the next run waits for it.
 */

import { guestForCluster } from '../../decide/copies/clusters-and-vmids.ts';
import { unlockAdvice } from '../../model/cluster/backup-lock.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { taskName, type StepRecord, type TaskRecord, dataOf } from '../../model/operation.ts';
import { endOperation } from '../../model/phase.ts';
import { operationLabel } from '../../model/step-names.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { shellStep } from '../../model/steps/steps.ts';
import { createdArchive } from '../../pve/task.ts';
import { advice, textOf } from '../../util/advice.ts';
import { FailedError, messageOf, ProxwardenError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { shellWord } from '../../util/text.ts';
import { withCleanupSignal } from './cleanup-signal.ts';
import type { ActContext } from './context.ts';
import { createOperation } from './create.ts';
import type { OperationOutcome } from './outcome.ts';
import { recordNightlyFailure } from './routine-backup.ts';
import { quorateApi, runStep, type OperationContext, type Step } from './steps.ts';
import { stopTask } from './stop-task.ts';
import { adoptTask, awaitTask } from './task.ts';

/**
 * Journals a manual operation and reports its steps. Throws LockedError or BlockedError if the guest already has one.
 */
export function beginManualOperation(
  context: ActContext,
  guest: ProtectedGuest,
  given: Parameters<typeof createOperation>[2],
  { what, steps }: { readonly what: string; readonly steps: readonly string[] },
): OperationContext {
  const op = createOperation(context, guest, given);
  context.reporter.report({
    kind: 'operation-started',
    operation: op.id,
    of: op.kind,
    container: guest.name,
    what,
    steps,
  });
  return { ...context, op, guest };
}

/** Records and reports the outcome of a manual operation. */
export function endManualOperation(
  { op, operations, runtime, reporter }: OperationContext,
  status: OperationOutcome['status'],
  text: string,
): void {
  endOperation(op, status, runtime.clock.now());
  operations.save(op);
  reporter.report({
    kind: 'operation-ended',
    operation: op.id,
    of: op.kind,
    container: op.container,
    status,
    text,
  });
}

/** The interrupted step, and its PVE task, which may still be running. */
function interruptedStep({ op }: OperationContext): { record: StepRecord; task: TaskRecord } | null {
  const record = op.steps.findLast((s) => s.status === 'started');
  const task = record?.task ?? null;
  return record === undefined || task === null || task.exitstatus !== null ? null : { record, task };
}

/** Describes the PVE task that is still running for an interrupted operation; null if there is none. */
export function runningTaskText(context: OperationContext): string | null {
  const cut = interruptedStep(context);
  return cut === null ? null : `the ${taskName(cut.task)} is still running`;
}

/**
 * After an interruption, leaves the task for the next run to adopt. Throws a FailedError that names the task and
 * explains how to stop it.
 */
export function leaveToNextRun(context: OperationContext): never {
  const { op, operations } = context;
  const cut = interruptedStep(context);
  if (cut === null) {
    const text = `${op.id} (${op.container}) was interrupted; none of its tasks is running`;
    endManualOperation(context, 'cancelled', text);
    throw new FailedError(text);
  }
  operations.save(op);
  const { node, upid } = cut.task;
  throw new FailedError(
    `${op.id} (${op.container}) was interrupted; the ${taskName(cut.task)} is still running`,
    {
      hint: advice`the next ${proxwarden('check-and-failover')} waits for the task to finish${upid === null ? '' : advice`; to stop it, run ${shellStep(`pvesh delete ${shellWord(`/nodes/${node}/tasks/${upid}`)}`, 'none')}`}`,
    },
  );
}

/**
 * Stops the task of an interrupted step and waits for it to end. Use only for a vzdump that leaves its guest running:
 * its worker releases the lock and removes the partial archive (recorded for `suspend`, not measured for `snapshot`).
 * After mode `stop` the guest would have to be restarted, which a worker that is being killed cannot be trusted to do.
 * Returns the step's result if the task had already succeeded. Otherwise throws FailedError.
 */
export async function cancelInterruptedTask(
  context: OperationContext,
  step: Step,
  cluster: string,
): Promise<string> {
  const cut = interruptedStep(context);
  if (cut === null) return leaveToNextRun(context);
  const { op, reporter } = context;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: op.container,
    text: `interrupted, stopping the ${taskName(cut.task)}; press Ctrl-C again to leave it running`,
  });
  return withCleanupSignal(context, (own) => stopInterruptedTask(own, cut, { step, cluster }));
}

async function stopInterruptedTask(
  context: OperationContext,
  cut: NonNullable<ReturnType<typeof interruptedStep>>,
  { step, cluster }: { readonly step: Step; readonly cluster: string },
): Promise<string> {
  const { op, reporter } = context;
  try {
    const task = await adoptTask(context, cut.record, { cluster });
    if (task !== null)
      await stopTask(context, await quorateApi(context, cluster), { cluster, task, upid: task.upid });
    else cut.record.task = null;
  } catch (error) {
    if (!(error instanceof ProxwardenError)) throw error;
    reporter.report({ kind: 'note', level: 'warn', container: op.container, text: messageOf(error) });
    return leaveToNextRun(context);
  }
  if (interruptedStep(context) === null) return leaveToNextRun(context);
  try {
    await runStep(context, step);
  } catch (error) {
    if (!(error instanceof ProxwardenError)) throw error;
    const text = `the ${taskName(cut.task)} was stopped${await leftoverLockText(context, cut.task, cluster)}`;
    endManualOperation(context, 'cancelled', text);
    throw new FailedError(`${op.id} (${op.container}) was interrupted; ${text}`, { cause: error });
  }
  return op.steps.at(-1)?.note ?? '';
}

/**
 * Describes a leftover lock, if any. A worker that was killed forcibly leaves one, and no API call can remove it
 * (docs/dev/proxmox.md, “Data loss hazards”).
 */
async function leftoverLockText(
  context: OperationContext,
  { node, vmid, guest: type }: TaskRecord,
  cluster: string,
): Promise<string> {
  try {
    const { lock, status } = await (await quorateApi(context, cluster)).guestDetail(node, vmid);
    return lock === null
      ? ''
      : `, and ${guestLabel({ vmid, type })} is still locked (${lock}); ${textOf(unlockAdvice({ node, vmid, type }, status))}`;
  } catch (error) {
    if (!(error instanceof ProxwardenError)) throw error;
    return `; cannot check whether ${guestLabel({ vmid, type })} is still locked: ${messageOf(error)}`;
  }
}

/**
 * Ends an interrupted manual operation in the next run. Waits for any PVE task that is still running, so that the
 * journal records its outcome. Requests nothing new: the cluster shows the result, and the next poll finds any
 * remaining work.
 */
export async function finishInterrupted(context: OperationContext): Promise<OperationOutcome> {
  const { op, operations, guest, signal } = context;
  const cut = interruptedStep(context);
  const notRepeated = `an interrupted ${operationLabel(op)} is not repeated`;
  if (cut === null) return { status: 'cancelled', text: notRepeated };
  const cluster = op.data.target?.cluster ?? op.data.inPlace?.cluster ?? guest.cluster;
  const name = taskName(cut.task);
  try {
    const task = await adoptTask(context, cut.record, { cluster, endsWithNode: true });
    if (task === null) return { status: 'cancelled', text: `no ${name} was started; ${notRepeated}` };
    await awaitTask(context, cut.record, { cluster, endsWithNode: true });
    const log = await (await quorateApi(context, cluster)).taskLog(task.upid, { signal });
    cut.record.status = 'done';
    cut.record.note =
      createdArchive(log, task.storage ?? guestForCluster(guest, cluster).backup.storage) ??
      `the ${name} succeeded`;
    operations.save(op);
    const whole = op.kind === 'backup' || (op.kind === 'restore' && op.action === null);
    return whole
      ? { status: 'done', text: cut.record.note }
      : { status: 'cancelled', text: `${cut.record.note}; ${notRepeated}` };
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    if (dataOf(op, 'backup')?.routine !== undefined) await recordNightlyFailure(context, error);
    return { status: 'cancelled', text: messageOf(error) };
  }
}
