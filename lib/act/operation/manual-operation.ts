/**
 * Handles operations that a person begins and interrupts (backup, restore). PVE goes on with a task even if nobody waits for
 * it. The task is stopped if that is safe; else it goes on, the journal says so, and the next run waits for its end.
 */
import { guestLabel, guestCommand } from '../../model/cluster/guest-kind.ts';
import { guestForCluster } from '../../decide/copies/clusters-and-vmids.ts';
import { FailedError, messageOf, ProxwardenError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { createdArchive } from '../../pve/task.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { taskName, type StepRecord, type TaskRecord } from '../../model/operation.ts';
import { endOperation } from '../../model/phase.ts';
import { withCleanupSignal } from './cleanup-signal.ts';
import type { ActContext } from './context.ts';
import { createOperation } from './create.ts';
import { quorateApi, runStep, type OperationContext, type Step } from './steps.ts';
import type { OperationOutcome } from './outcome.ts';
import { adoptTask, awaitTask } from './task.ts';

/** Journals an operation by hand, and tells what it will do. Throws LockedError or BlockedError when the container has one. */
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

/** Notes how an operation by hand has ended, and tells people. */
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

/** The step that was cut, and the task that PVE may still be carrying out for it. */
function interruptedStep({ op }: OperationContext): { record: StepRecord; task: TaskRecord } | null {
  const record = op.steps.findLast((s) => s.status === 'started');
  const task = record?.task ?? null;
  return record === undefined || task === null || task.exitstatus !== null ? null : { record, task };
}

/** Names the task that PVE is still carrying out for an interrupted operation, as a sentence; null: there is none. */
export function runningTaskText(context: OperationContext): string | null {
  const cut = interruptedStep(context);
  return cut === null ? null : `the ${taskName(cut.task)} goes on meanwhile`;
}

/**
 * After an interruption, leaves the task to the next run, which adopts it. Throws FailedError, which names the task and says
 * how to stop it.
 */
export function leaveToNextRun(context: OperationContext): never {
  const { op, operations } = context;
  const cut = interruptedStep(context);
  if (cut === null) {
    const text = `${op.id} (${op.container}) was interrupted; nothing of it goes on`;
    endManualOperation(context, 'cancelled', text);
    throw new FailedError(text);
  }
  operations.save(op);
  const { node, upid } = cut.task;
  throw new FailedError(`${op.id} (${op.container}) was interrupted; the ${taskName(cut.task)} goes on`, {
    hint: `the next \`proxwarden check-and-failover\` waits for its end${upid === null ? '' : `; to stop it: \`pvesh delete /nodes/${node}/tasks/${upid}\``}`,
  });
}

/**
 * After an interruption, stops the task of the cut step and waits for its end. Only for a vzdump that leaves its container
 * running: its worker frees the lock and removes the unfinished archive (recorded for `suspend`; `snapshot` is unmeasured;
 * after mode `stop` the container would have to be started again, which is not left to a worker that is being killed). Returns
 * the step's result when its task had ended well before. Else throws FailedError.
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
    text: `interrupted: the ${taskName(cut.task)} is being stopped; Ctrl-C once more leaves it running`,
  });
  return withCleanupSignal(context, (own) => stopInterruptedTask(own, cut, { step, cluster }));
}

async function stopInterruptedTask(
  context: OperationContext,
  cut: NonNullable<ReturnType<typeof interruptedStep>>,
  { step, cluster }: { readonly step: Step; readonly cluster: string },
): Promise<string> {
  const { op, reporter, signal } = context;
  try {
    const task = await adoptTask(context, cut.record, { cluster });
    if (task !== null) await (await quorateApi(context, cluster)).stopTask(task.upid, { signal });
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
 * Whether the lock is still there. A worker that was killed hard leaves it, and no API call can remove it (PROXMOX.md, “What
 * can cost you data”).
 */
async function leftoverLockText(
  context: OperationContext,
  { node, vmid, guest: type }: TaskRecord,
  cluster: string,
): Promise<string> {
  try {
    const { lock } = await (await quorateApi(context, cluster)).guestDetail(node, vmid);
    return lock === null
      ? ''
      : `, and ${guestLabel({ vmid, type })} is still locked (${lock}): \`${guestCommand({ vmid, type }, 'unlock')}\` on ${node}`;
  } catch (error) {
    if (!(error instanceof ProxwardenError)) throw error;
    return `; whether ${guestLabel({ vmid, type })} is still locked can't be read: ${messageOf(error)}`;
  }
}

/**
 * Ends a cut operation by hand in the next run: waits for the task that PVE is still carrying out, so that the journal says how
 * it ended. It asks for nothing new: the cluster shows the result, and the next look finds the remaining work.
 */
export async function finishInterrupted(context: OperationContext): Promise<OperationOutcome> {
  const { op, operations, guest, signal } = context;
  const cut = interruptedStep(context);
  const notRepeated = `a cut ${op.kind} is not repeated`;
  if (cut === null) return { status: 'cancelled', text: notRepeated };
  const cluster = op.data.target?.cluster ?? op.data.inPlace?.cluster ?? guest.cluster;
  const name = taskName(cut.task);
  try {
    const task = await adoptTask(context, cut.record, { cluster, endsWithNode: true });
    if (task === null) return { status: 'cancelled', text: `no ${name} was begun; ${notRepeated}` };
    await awaitTask(context, cut.record, { cluster, endsWithNode: true });
    const log = await (await quorateApi(context, cluster)).taskLog(task.upid, { signal });
    cut.record.status = 'done';
    cut.record.note =
      createdArchive(log, guestForCluster(guest, cluster).backup.storage) ?? `the ${name} has ended well`;
    operations.save(op);
    const whole = op.kind === 'backup' || (op.kind === 'restore' && op.action === null);
    return whole
      ? { status: 'done', text: cut.record.note }
      : { status: 'cancelled', text: `${cut.record.note}; ${notRepeated}` };
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return { status: 'cancelled', text: messageOf(error) };
  }
}
