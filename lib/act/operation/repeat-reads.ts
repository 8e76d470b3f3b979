/**
 * Repeats the steps that fail for a stale or failed read. A confirmed failover does so for long, since nothing would
 * repeat an operator's request. Other operations are decided again by a later run, and only protect their restore.
 */

import { confirmationStatus } from '../../decide/nodes/confirmed-off.ts';
import type { StandingRequest } from '../../decide/proof/failed-reads.ts';
import { confirmAgain } from '../../decide/remedies/lost-node.ts';
import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasRequestedStart, phaseOf } from '../../model/phase.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { isInconclusiveRead } from '../../pve/http/failure.ts';
import { advice, stepsOf, type Advice } from '../../util/advice.ts';
import { BlockedError, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { recoveryOf } from './extend-confirmation.ts';
import { StoppedForSpaceError } from './free-space-watch.ts';
import type { OperationOutcome } from './outcome.ts';
import {
  deleteConfirmation,
  ReadWatch,
  REPEAT_LIMIT_MS,
  RequestEndedError,
  slowClusterError,
  waitToRepeat,
  MissingEvidenceError,
} from './read-watch.ts';
import { NoQuorumError, type OperationContext, type Step, nodeResponds } from './steps.ts';

/** A target that is silent for this long has failed or hangs, so the next one is tried. */
const SILENT_TARGET_MS = 60_000;
/** Without a confirmation, a target that responds but cannot be read is given up after this time. */
const UNREADABLE_TARGET_MS = 90_000;

/** Whether an operator has requested this failover from a failed node. With `same-vmid`, an operation is deferred instead. */
export function isConfirmedFailover(op: Operation): op is Operation & { readonly action: FailoverAction } {
  const { action } = op;
  return action?.mode === 'by-hand' && !action.sourceAlive && action.retire !== 'config-moved';
}

interface RepeatOptions {
  /** The node that the work needs. */
  readonly target?: Target | undefined;
  /** Whether the original still takes precedence. Default: until the start is requested or a rollback begins. */
  readonly isVoidable?: boolean | undefined;
}

/**
 * Runs `work`, which must be safe to repeat, until it succeeds or fails on complete reads. Throws RequestEndedError after
 * 30 minutes, if the request becomes void, or if its confirmation has expired.
 */
export async function repeatFailedReads<T>(
  context: OperationContext,
  work: (context: OperationContext) => Promise<T>,
  { target, isVoidable }: RepeatOptions = {},
): Promise<T> {
  const { op, runtime, signal } = context;
  if (!isConfirmedFailover(op)) return repeatBriefly(context, work, target);
  const request = { ...op.action.from, since: op.createdAt };
  let failedAt: number | null = null;
  let targetSeenAt: number | null = null;
  for (;;) {
    const watch = new ReadWatch(context);
    const mayVoid = (): boolean => isVoidable ?? (!hasRequestedStart(op) && phaseOf(op) !== 'rolling-back');
    if (failedAt !== null && mayVoid()) await watch.assertStands(request);
    try {
      return await work(watch.context);
    } catch (error) {
      rethrowUnlessStepFailed(error, signal);
      if (error instanceof RequestEndedError || error instanceof StoppedForSpaceError) throw error;
      if (!isDueToReads(error, watch)) {
        throw error instanceof BlockedError && mayVoid()
          ? await causeOfRefusal(watch, request, error)
          : error;
      }
      if (mayVoid()) await watch.assertStands(request);
      const now = runtime.clock.now();
      const isClusterSilent = target !== undefined && silencesAllTargets(error, context, op.action);
      if (
        targetSeenAt === null ||
        target === undefined ||
        isClusterSilent ||
        (await nodeResponds(context, target))
      )
        targetSeenAt = now;
      if (now - targetSeenAt >= SILENT_TARGET_MS) throw error;
      // If the clock is set back, the wait still ends. Without its cluster, the failover then waits for a later run.
      if (Math.abs(now - (failedAt ?? now)) >= REPEAT_LIMIT_MS)
        throw isClusterSilent ? error : slowClusterError(error.reason, REPEAT_LIMIT_MS, [op.container]);
      const first = { container: op.container, obstacle: error.reason, limitMs: REPEAT_LIMIT_MS };
      await waitToRepeat(context, failedAt === null ? first : null);
      failedAt ??= now;
    }
  }
}

/** Whether a slow or failed read may have caused the error. */
function isDueToReads(error: unknown, watch: ReadWatch<OperationContext>): boolean {
  const isUnanswered =
    error instanceof NoQuorumError ? error.isUnanswered : isInconclusiveRead(error) && error.status === 500;
  // A start that lacks its proof has its own wait, which alerts and outlasts this request.
  return isUnanswered || (error instanceof MissingEvidenceError ? watch.isSlow : watch.isIncomplete);
}

/** Whether no endpoint of the guest's only cluster responds, so that no other target could be tried. */
function silencesAllTargets(
  error: unknown,
  { guest }: OperationContext,
  { from, target }: FailoverAction,
): boolean {
  const isOneCluster = [target, ...guest.nodes].every(({ cluster }) => cluster === from.cluster);
  return error instanceof NoQuorumError && error.isUnanswered && isOneCluster;
}

async function repeatBriefly<T>(
  context: OperationContext,
  work: (context: OperationContext) => Promise<T>,
  target: Target | undefined,
): Promise<T> {
  const { clock } = context.runtime;
  let failedAt: number | undefined;
  for (;;)
    try {
      return await work(context);
    } catch (error) {
      if (!isInconclusiveRead(error) || target === undefined) throw error;
      failedAt ??= clock.now();
      const isOver = Math.abs(clock.now() - failedAt) >= UNREADABLE_TARGET_MS;
      if (isOver || !(await nodeResponds(context, target))) throw error;
      await waitToRepeat(context, null);
    }
}

/** Why complete reads lack a proof. A void or expired confirmation ends the request, since waiting would not help. */
async function causeOfRefusal(
  watch: ReadWatch<OperationContext>,
  request: StandingRequest,
  error: BlockedError,
): Promise<BlockedError> {
  if (watch.responseFrom(request) !== null) {
    // The error itself describes the response.
    await deleteConfirmation(watch.context, request);
    return error;
  }
  await watch.assertStands(request);
  return expiredConfirmationError(watch, request) ?? error;
}

export function repeating({ name, run }: Step, target?: Target): Step {
  return { name, run: (context, record) => repeatFailedReads(context, (c) => run(c, record), { target }) };
}

/** Null unless a confirmation has expired during this operation. A rollback keeps the restored copy for the next one. */
function expiredConfirmationError(
  watch: ReadWatch<OperationContext>,
  from: Target,
): RequestEndedError | null {
  const { context } = watch;
  const { op, inventory, state, runtime } = context;
  const leftMsAt = (at: number): number | undefined =>
    confirmationStatus(nodeKey(from), fencesOf(inventory, from), state.read(), at)?.leftMs;
  const recovery = recoveryOf(context, op);
  const wasValid = recovery !== undefined || (leftMsAt(op.createdAt) ?? 0) > 0;
  const now = runtime.clock.now();
  if (!wasValid || leftMsAt(now) !== 0 || watch.showsConfirmation(from)) return null;
  return new RequestEndedError(`the confirmation that ${from.node} is powered off has expired`, {
    hint: confirmAgain({ inventory, state: state.read(), target: from, since: op.createdAt }),
  });
}

/** Advice that ends with a command, so that a request never ends without one. */
export function withRetryCommand(
  given: Advice | null | undefined,
  guest: string,
  condition = `${guest} is still down`,
): Advice {
  if (given != null && stepsOf(given).some((step) => 'action' in step || step.harm === 'confirm-off'))
    return given;
  const retry = advice`if ${condition}, run ${proxwarden('failover', guest)}`;
  return given == null || given === '' ? retry : advice`${given}; ${retry}`;
}

/** Adds the next step to a confirmed failover that has not moved its guest. An error state has its own advice. */
export function withNextStep(op: Operation, outcome: OperationOutcome): OperationOutcome {
  if (!isConfirmedFailover(op) || (outcome.status !== 'cancelled' && outcome.status !== 'failed'))
    return outcome;
  // The return of a node cancels failovers while its guests, which have the newer data, are still booting.
  const condition = outcome.status === 'cancelled' ? 'the outage lasts another 5 min' : undefined;
  return { ...outcome, next: withRetryCommand(outcome.next, op.container, condition) };
}
