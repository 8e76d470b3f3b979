/**
 * Runs a drill (test restore): restores the backup that a failover would use, on the node that it would choose, without
 * network access; then starts the copy and deletes it. If a failover would start a standby, the drill starts and stops
 * that instead. The original is not touched, and a test copy never counts as one that may serve.
 */

import { DamagedBackupError, restoreWithRetry } from '../../../act/backup/restore-with-retry.ts';
import { remainsText } from '../../../act/copy/remove.ts';
import { MIN_UPTIME_MS } from '../../../act/copy/start/verify.ts';
import { withCleanupSignal } from '../../../act/operation/cleanup-signal.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { drillJournals } from '../../../act/operation/journals.ts';
import { beginManualOperation } from '../../../act/operation/manual-operation.ts';
import { CancelledError } from '../../../act/operation/outcome.ts';
import { progressOf } from '../../../act/operation/progress.ts';
import { failoverUnderWay } from '../../../act/operation/running.ts';
import { runStep, type OperationContext, type Step } from '../../../act/operation/steps.ts';
import { yieldingToFailover } from '../../../act/operation/yield-to-failover.ts';
import { guestLabel, storedKind } from '../../../model/cluster/guest-kind.ts';
import { testCopyText, type DrillResult } from '../../../model/copies/drill.ts';
import { type Operation, type StepRecord, ownDataOf } from '../../../model/operation.ts';
import {
  BlockedError,
  FailedError,
  messageOf,
  ProxwardenError,
  PveError,
  rethrowIfResumable,
} from '../../../util/errors.ts';
import { formatAgo } from '../../../util/units.ts';
import { cleanUpDrill, endDrill } from './cleanup.ts';
import { keepForInspection, INSPECTION_STEP } from './keep-for-inspection.ts';
import type { DrillPlan } from './plan.ts';
import { restoreTestCopy, startTestCopy } from './test-copy.ts';
import { waitForDrillChecks, DrillFailedError, type DrillCheckResult } from './wait-for-checks.ts';

const POLL_INTERVAL_MS = 1_000;

/**
 * Tests one guest, and always deletes the copy or stops the standby afterwards. Throws if there is no result:
 * BlockedError if a failover has started, FailedError after an interruption, LockedError if the guest is already being
 * tested. `keepMs`: how long the copy is kept for inspection first.
 */
export async function runDrill(
  context: ActContext,
  plan: DrillPlan,
  { keepMs }: { readonly keepMs: number },
): Promise<DrillResult> {
  const { guest, copy } = plan;
  const { runtime, signal } = context;
  const yieldIfNeeded = (): void => yieldToFailover(context);
  let answer: DrillCheckResult | null = null;
  const checkStep: Step = {
    name: 'first answer',
    run: async (c, r) => (answer = await waitForDrillChecks(c, r, plan, yieldIfNeeded)).note,
  };
  const what = testCopyText(guest.name, keepMs > 0 ? runtime.clock.now() + keepMs : null);
  const restore = (c: OperationContext, r: StepRecord): Promise<string> =>
    yieldingToFailover(
      c,
      r,
      copy.cluster,
      () => failoverUnderWay(context),
      () => restoreTestCopy(c, r, plan, what),
    );
  const steps: Step[] = [
    ...(plan.standby === undefined
      ? [
          {
            name: 'restore',
            run: (c: OperationContext, r: StepRecord) =>
              restoreWithRetry(c, r, { ...copy, volid: plan.volid }, () => restore(c, r)),
          },
        ]
      : []),
    { name: 'start', run: (c, r) => startTestCopy(c, r, plan) },
    ...(copy.type !== 'qemu' && context.inventory.clusters[copy.cluster]?.shell == null ? [] : [checkStep]),
    { name: 'stays up', run: (c, r) => verifyStaysUp(c, r, plan, yieldIfNeeded) },
  ];
  const own = begin(context, plan, [...steps, ...(keepMs > 0 ? [INSPECTION_STEP] : [])]);
  const { op, operations } = own;
  const data = ownDataOf(op, 'drill');
  let stopped: unknown = null;
  try {
    for (const step of steps) {
      yieldIfNeeded();
      await runStep(own, step);
    }
    data.drill = resultOf(op, plan, { answer, failure: null }, runtime.clock.now());
  } catch (error) {
    rethrowIfResumable(error, undefined);
    if (isGuestFailure(error, op))
      data.drill = resultOf(op, plan, { answer, failure: messageOf(error) }, runtime.clock.now());
    else stopped = error;
  }
  operations.save(op);
  const isUp = op.steps.some(({ name, status }) => name === 'start' && status === 'done');
  if (keepMs > 0 && isUp && signal?.aborted !== true)
    await keepForInspection(own, copy, keepMs, () => failoverUnderWay(context) !== null);
  const left = await withCleanupSignal(own, cleanUpDrill);
  const why = signal?.aborted === true ? 'interrupted' : messageOf(stopped);
  const rest =
    left ??
    remainsText(op.data) ??
    (plan.standby === undefined
      ? 'no test copy remains'
      : (op.steps.find(({ name }) => name === 'stop')?.note ?? 'nothing was changed'));
  if (left === null) endDrill(own, `${why}; ${rest}`);
  if (data.drill !== undefined) {
    if (left !== null)
      own.reporter.report({ kind: 'note', level: 'warn', container: op.container, text: left });
    return data.drill;
  }
  const hint = stopped instanceof ProxwardenError ? stopped.hint : undefined;
  const text = `the test restore of ${guest.name} ended without a result: ${why}; ${rest}`;
  throw stopped instanceof CancelledError
    ? new BlockedError(text, { hint: 'repeat the test later' })
    : new FailedError(text, { hint, cause: stopped });
}

function begin(
  context: ActContext,
  plan: DrillPlan,
  steps: readonly { readonly name: string }[],
): OperationContext {
  const { guest, backup, copy, standby } = plan;
  const { cluster, node, vmid } = copy;
  const from = formatAgo(backup.at, context.runtime.clock.now());
  return beginManualOperation(
    { ...context, operations: drillJournals(context) },
    guest,
    {
      kind: 'drill',
      reason: 'test restore',
      action: null,
      data: {
        target: { cluster, node },
        vmid,
        ...storedKind(copy),
        volid: backup.volid,
        backupAt: backup.at,
        backupSize: backup.size,
        ...(standby === undefined ? {} : { standbyOf: standby.operation }),
      },
    },
    {
      what:
        standby === undefined
          ? `restore the backup from ${from} on ${node} as ${guestLabel(copy)}, start it without a network, then delete it`
          : `start the standby ${guestLabel(copy)} on ${node} (backup from ${from}) without a network, then stop it`,
      steps: [...steps.map(({ name }) => name), 'stop', ...(standby === undefined ? ['delete'] : [])],
    },
  );
}

/** Throws CancelledError when a real failover needs the time, capacity and storage. */
function yieldToFailover(context: ActContext): void {
  const real = failoverUnderWay(context);
  if (real !== null) throw new CancelledError(real);
}

/** Whether the error is the guest's: its restore or start task ran and failed, or it did not stay up. */
function isGuestFailure(error: unknown, { steps }: Operation): boolean {
  const task = steps.findLast(({ status }) => status === 'failed')?.task ?? null;
  return (
    error instanceof DrillFailedError ||
    error instanceof DamagedBackupError ||
    (error instanceof PveError && error.outcome === 'refused' && task !== null && task.upid !== null)
  );
}

function resultOf(
  op: Operation,
  plan: DrillPlan,
  { answer, failure }: { readonly answer: DrillCheckResult | null; readonly failure: string | null },
  now: number,
): DrillResult {
  const took = (name: string): number | null => {
    const step = op.steps.find((candidate) => candidate.name === name && candidate.status === 'done');
    return step?.endedAt == null ? null : step.endedAt - step.startedAt;
  };
  return {
    operation: op.id,
    at: now,
    failure,
    level: answer?.answers === true ? 'answers' : 'starts',
    cluster: plan.copy.cluster,
    node: plan.copy.node,
    volid: plan.backup.volid,
    backupAt: plan.backup.at,
    ...(plan.standby === undefined ? {} : { standby: true as const }),
    restoreMs: took('restore'),
    startMs: took('start'),
    answerMs: answer?.answers === true ? took('first answer') : null,
    without: [...plan.without],
    unasked: answer?.answers === true ? [...answer.unasked] : [],
  };
}

/** Checks that the copy stays up. A container whose init process exits stops within seconds. */
async function verifyStaysUp(
  context: OperationContext,
  { name: step }: StepRecord,
  { copy }: DrillPlan,
  yieldIfNeeded: () => void,
): Promise<string> {
  const { op, runtime, apis, signal, reporter } = context;
  const { clock } = runtime;
  const begun = clock.now();
  for (;;) {
    yieldIfNeeded();
    const detail = await apis.get(copy.cluster)?.guestDetail(copy.node, copy.vmid, { signal });
    const elapsedMs = clock.now() - begun;
    if (detail?.status !== 'running')
      throw new DrillFailedError(`the copy started, but stopped within ${Math.ceil(elapsedMs / 1000)} s`);
    if (elapsedMs >= MIN_UPTIME_MS) return `${guestLabel(copy)} kept running`;
    reporter.report({
      kind: 'step-progress',
      operation: op.id,
      container: op.container,
      step,
      ...progressOf({ elapsedMs, expectedMs: MIN_UPTIME_MS }),
    });
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}
