/**
 * Continues an attempt whose target node has booted in the middle of it, as after a power cut. That is no fault of the
 * copy or of the backup, so the step that the boot has undone runs again.
 */

import { isBareVm } from '../../decide/copies/half-restored.ts';
import { isStopTask } from '../../decide/nodes/shutdown.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { isUnread, knownTask } from '../../model/cluster/last-task.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import { isRetired } from '../../model/copies/lineage.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { StepRecord } from '../../model/operation.ts';
import { hasCopy, phaseOf, stepsAt } from '../../model/phase.ts';
import { parseUpid } from '../../pve/replies/upid.ts';
import { rethrowUnlessStepFailed } from '../../util/errors.ts';
import { hasAnotherNode } from '../backup/damaged.ts';
import { runDiscardCommand } from '../copy/partial-copy.ts';
import { removePartialVm } from '../copy/remove.ts';
import { isInterruptedRestore } from '../copy/restore/interrupted-restore.ts';
import { LIST_DISKS_STEP, reportLeftoverDisks } from '../copy/restore/leftover-disks.ts';
import { isCopyOfOperation, readCopy } from '../copy/restore/restore-once.ts';
import { startCopy } from '../copy/start/start.ts';
import { verifyCopy } from '../copy/start/verify.ts';
import { hasRejoined } from '../operation/rejoined.ts';
import { quorateApi, runStep, type OperationContext } from '../operation/steps.ts';

/** The restore or the guest itself may be what crashes the node. */
const REPEATS_MAX = 3;
const BEFORE_BOOT = 'before boot';
const AFTER_BOOT = 'after boot';

/**
 * Returns whether the attempt's restore or start has to run again, and journals that. False if its node has not booted
 * since, or if that cannot be read.
 */
export async function repeatAfterBoot(
  context: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<boolean> {
  const { op, signal } = context;
  const phase = phaseOf(op);
  if (phase !== 'restoring' && phase !== 'restored' && phase !== 'starting') return false;
  const step = stepsAt(op, phase === 'starting' ? 'start' : 'restore').findLast(
    ({ name, task }) => task?.node === copy.node && task.vmid === copy.vmid && !name.includes(BEFORE_BOOT),
  );
  if (step === undefined) return false;
  try {
    const bootedAt = await bootAfterTask(context, copy, step);
    if (bootedAt === null) return false;
    const detail = await readCopy(context, await quorateApi(context, copy.cluster), copy);
    // /etc/pve can lose its last writes in a power cut, but volumes survive.
    if (detail === null)
      await runStep(context, {
        name: `${LIST_DISKS_STEP} #${repeatNumberOf(context)}`,
        run: (c) => reportLeftoverDisks(c, copy),
      });
    if (repeatNumberOf(context) > REPEATS_MAX) return false;
    const repeats =
      phase === 'starting'
        ? isStoppedSince(context, copy, detail, bootedAt)
        : await clearForRestore(context, copy, action, detail);
    if (repeats) setAside(context, step, copy);
    return repeats;
  } catch (error) {
    rethrowUnlessStepFailed(error, signal);
    return false;
  }
}

/**
 * Starts a verified copy again, through the start gate. The boot may have come before the copy had `onboot`, and the
 * backup that follows would keep Proxmox VE from starting it. The copy has served clients, so a failure leaves it as it
 * is, and the operation's result says that it is not running.
 */
export async function restartAfterBoot(
  context: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<void> {
  const start = stepsAt(context.op, 'start').findLast(({ task }) => task?.vmid === copy.vmid);
  if (start === undefined) return;
  try {
    const bootedAt = await bootAfterTask(context, copy, start);
    if (bootedAt === null) return;
    const detail = await readCopy(context, await quorateApi(context, copy.cluster), copy);
    // Another host may have moved the guest again.
    if (detail === null || isRetired(detail) || wasStoppedOnRequest(detail)) return;
    if (!isStoppedSince(context, copy, detail, bootedAt)) return;
    const suffix = `${AFTER_BOOT} #${context.op.steps.filter(isStartAfterBoot).length + 1}`;
    await runStep(context, { name: `start ${suffix}`, run: (c, r) => startCopy(c, r, copy, action) });
    await runStep(context, { name: `verify ${suffix}`, run: (c, r) => verifyCopy(c, r, copy) });
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
  }
}

function isStartAfterBoot({ name }: StepRecord): boolean {
  return name.startsWith(`start ${AFTER_BOOT}`);
}

function wasStoppedOnRequest(detail: GuestDetail): boolean {
  const task = knownTask(detail);
  return task?.ok === true && isStopTask(task);
}

/** Counts from 1. */
function repeatNumberOf({ op }: OperationContext): number {
  return op.steps.filter(({ name }) => name.includes(BEFORE_BOOT)).length + 1;
}

/** When the node booted, by its own clock; null: it has not booted since the step's task began. */
async function bootAfterTask(
  context: OperationContext,
  { cluster, node }: AttemptCopy,
  { task }: StepRecord,
): Promise<number | null> {
  const { signal } = context;
  const startedAt = parseUpid(task?.upid ?? '')?.startedAt;
  if (startedAt === undefined) return null;
  const api = await quorateApi(context, cluster);
  // The cluster's list comes first, because a request for a failed node would block an API worker.
  const { nodes } = await api.resources({ signal });
  if (!nodes.some(({ name, status }) => name === node && status !== 'offline')) return null;
  const bootedAt = await api.inspect.bootedAt(node, { signal });
  return bootedAt > startedAt ? bootedAt : null;
}

/** Whether the copy is intact and stopped, and nobody has started or stopped it since the boot. */
function isStoppedSince(
  context: OperationContext,
  copy: AttemptCopy,
  detail: GuestDetail | null,
  bootedAt: number,
): boolean {
  if (detail?.status !== 'stopped' || !isCopyOfOperation(context, detail, copy)) return false;
  const { lastTask } = detail;
  return !isUnread(lastTask) && (lastTask === null || lastTask.endedAt < bootedAt || !lastTask.ok);
}

/** Deletes what the restore has left, if this node is the guest's last chance. Returns whether the vmid is free. */
async function clearForRestore(
  context: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
  detail: GuestDetail | null,
): Promise<boolean> {
  const { op, guest, inventory, signal } = context;
  // Other disks with the guest's own vmid may contain unique data.
  if (action.sourceAlive || copy.vmid === guest.vmid || hasCopy(op)) return false;
  if (hasAnotherNode(context, action) || (await hasRejoined(context, action.from, { signal }))) return false;
  if (detail === null) return true;
  const shell = inventory.clusters[copy.cluster]?.shell ?? null;
  if (!(await isInterruptedRestore(context, copy, detail)) || (shell === null && !isBareVm(detail)))
    return false;
  await runStep(context, {
    name: `discard restore #${repeatNumberOf(context)}`,
    async run(c, record) {
      if (shell === null) return removePartialVm(c, record, copy);
      await runDiscardCommand(c, await quorateApi(c, copy.cluster), { ...copy, shell });
      return `deleted ${guestLabel(copy)}, the leftover of an interrupted restore`;
    },
  });
  return true;
}

/** The step keeps its task under another name, so that the attempt begins it again, and with it the verification. */
function setAside(context: OperationContext, step: StepRecord, copy: AttemptCopy): void {
  const { op, operations, reporter, runtime } = context;
  const kind = phaseOf(op) === 'starting' ? 'start' : 'restore';
  const verifying = stepsAt(op, 'verify').filter((later) => op.steps.indexOf(later) > op.steps.indexOf(step));
  op.steps = op.steps.filter((other) => !verifying.includes(other));
  const text = `${copy.node} has rebooted, so the ${kind} of ${guestLabel(copy)} is repeated`;
  step.name = `${kind} ${BEFORE_BOOT} #${repeatNumberOf(context)}`;
  if (step.status !== 'done')
    Object.assign(step, { status: 'failed', note: text, endedAt: runtime.clock.now() });
  operations.save(op);
  reporter.report({ kind: 'note', level: 'info', container: op.container, text });
}
