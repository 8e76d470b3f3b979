/** Makes the attempts of a failover, one target after the other, and decides about copies that do not answer. */
import { ctOrVm, isTask, kindOnly } from '../../model/guest-kind.ts';
import { vmidElsewhere } from '../../decide/copies/next-copy.ts';
import { vmidOfEpoch } from '../../model/vmid-pool.ts';
import type { FailoverAction } from '../../model/decision.ts';
import {
  BlockedError,
  FailedError,
  messageOf,
  rethrowUnlessRequestFailed,
  rethrowUnlessStepFailed,
  staysInHand,
} from '../../errors.ts';
import type { Operation } from '../../model/operation.ts';
import { closeAttempt, failAttempt, hasRequestedStart, phaseOf } from '../../model/phase.ts';
import { formatDuration } from '../../units.ts';
import type { Copy } from '../copy/copy.ts';
import { restoreCopy } from '../copy/restore.ts';
import { clearKept, takeKept } from '../copy/kept.ts';
import { startCopy, takeOverStopped } from '../copy/start.ts';
import { verifyCopy } from '../copy/verify.ts';
import { AnswersOtherwise, asCause, Cancelled, causeOf, type Outcome } from '../operation/outcome.ts';
import { quorateApi, runStep, type OperationContext, type Step } from '../operation/steps.ts';
import { asideAt } from '../original/move-config.ts';
import { takesTurnLater, takeTurn } from '../operation/restore-slot.ts';
import { preflight, stillTakes } from './preflight.ts';
import { StandbyGone, startsStandby, takeStandby } from '../copy/take-standby.ts';
import { isLeft, leftBy } from '../copy/left.ts';
import { pauseWithoutQuorum } from './quorum.ts';
import { fenceSilent, mayPowerOff, takeAway, undo } from './undo.ts';

/** The steps of one attempt on one target. */
export function attemptSteps(
  copy: Copy,
  action: FailoverAction,
  { attempt, standby }: { readonly attempt: number; readonly standby: boolean },
): Step[] {
  const suffix = attempt === 0 ? '' : ` #${attempt + 1}`;
  if (action.stopped !== undefined)
    return [
      { name: `restore${suffix}`, run: (c, r) => restoreCopy(c, r, copy, action) },
      { name: `take over${suffix}`, run: (c, r) => takeOverStopped(c, r, copy, action) },
    ];
  return [
    {
      // Both ways have the same step name, so that an earlier version that goes on with this journal finds the copy made.
      name: `restore${suffix}`,
      run: async (c, r) =>
        standby
          ? takeStandby(c, copy, action)
          : ((await takeKept(c, r, copy, action)) ?? restoreCopy(c, r, copy, action)),
    },
    { name: `start${suffix}`, run: (c, r) => startCopy(c, r, copy, action) },
    { name: `verify${suffix}`, run: (c, r) => verifyCopy(c, r, copy) },
  ];
}

/** Checks the next target once more. It was good at the decision, but others may have taken its room since. */
function anotherTarget(copy: Copy, action: FailoverAction, attempt: number): Step {
  return {
    name: `target #${attempt + 1}`,
    async run(context) {
      const { op, apis, signal } = context;
      const { cluster, node } = action.from;
      // The start gate would refuse the copy, but only after another restore.
      const mayReturn = !action.sourceAlive && !hasRequestedStart(op);
      if (mayReturn && (await apis.get(cluster)?.nodeAnswers(node, { signal, timeoutMs: 1_000 })) === true)
        throw new Cancelled(`${node} is back online, with newer data than the backup`);
      return stillTakes(context, action, copy);
    },
  };
}

export function copyOf(action: FailoverAction, attempt: number, vmid: number, epoch: number): Copy {
  const target = [action.target, ...action.alternatives][attempt] ?? action.target;
  return { ...target, vmid, ...kindOnly(action.from), epoch };
}

/** The copy of an operation that has not yet asked any copy to start. An undo removes it. */
export function firstCopy(action: FailoverAction, op: Operation): Copy {
  return copyOf(action, op.attempt, op.data.vmid ?? action.vmid, epochOf(action, op));
}

/**
 * The epoch of the next copy. A standby has a vmid of its own, so Proxmox does not refuse the vmid of a copy that another
 * runner restores from the same container. So the standby's epoch is above that of such a copy: the other runner finds a later
 * copy before its start, and gives way. Later attempts count on from there.
 */
function epochOf(action: FailoverAction, op: Operation): number {
  const { started } = op.data;
  const above = startsStandby(op, action) || started.some((vmid) => vmid === action.standby?.vmid);
  return action.epoch + started.length + (above ? 1 : 0);
}

/**
 * The copy of the present attempt. In another cluster its vmid depends on the free ones, so it is chosen once and journalled; a
 * resumed operation finds the copy by it. Throws FailedError when no vmid is left there.
 */
async function nextCopy(context: OperationContext, action: FailoverAction): Promise<Copy> {
  const { op, container, signal } = context;
  const epoch = epochOf(action, op);
  const { cluster, node } = copyOf(action, op.attempt, action.vmid, epoch);
  const home = cluster === container.cluster;
  let vmid = op.data.vmid ?? (startsStandby(op, action) ? (action.standby?.vmid ?? null) : null);
  vmid ??= op.attempt === 0 || action.retire === 'config-moved' ? action.vmid : null;
  if (vmid === null && home) vmid = vmidOfEpoch(container, epoch);
  if (vmid === null) {
    const api = await quorateApi(context, cluster);
    vmid = vmidElsewhere(container, cluster, (await api.resources({ signal })).guests);
  }
  if (vmid === null)
    throw new FailedError(
      `all vmids that a copy of ${op.container} may take in cluster ${cluster} are taken`,
    );
  op.data.vmid = vmid;
  op.data.target = { cluster, node };
  return { cluster, node, vmid, ...kindOnly(action.from), epoch };
}

/** The copy that is in service from now on. */
export interface Landed {
  readonly copy: Copy;
  /** The copy's answer, if it is not the one that its checks want; null: the checks pass. */
  readonly otherwise: string | null;
}

/**
 * Tries the targets in order. Returns the copy that answers, or how the failover ended. If no copy answers, a source that was
 * stopped is started again; if there is no such source, the last copy is left running.
 */
export async function runAttempts(
  context: OperationContext,
  action: FailoverAction,
): Promise<Landed | Outcome> {
  const { op, container, teller } = context;
  const most = Math.min(1 + action.alternatives.length, container.failover.maxAttempts);
  const mayGoBack = op.data.weStopped && op.data.moved === null;
  while (op.attempt < most) {
    const copy = await nextCopy(context, action);
    const error = await runAttempt(context, copy, action);
    if (error === null) return { copy, otherwise: null };
    if (error instanceof StandbyGone) {
      const text = 'the backup is restored, since its standby could not be taken';
      Object.assign(op.data, { standbyGone: true, vmid: null, turn: !takesTurnLater(action, false) });
      teller.tell({ kind: 'note', level: 'warn', container: op.container, text });
      continue;
    }
    if (error instanceof AnswersOtherwise) return { copy, otherwise: error.message };
    const started = op.data.startAsked;
    // That start may still arrive, and then nothing else may run, so the next runs go on with this copy.
    if (started && error instanceof BlockedError) return { status: 'failed', text: error.message };
    // A started copy is kept, and with it the vmid that the next copy would need.
    const kept = action.retire === 'config-moved' && started;
    const last = kept || standsElsewhere(error) || op.attempt + 1 === most;
    const mayRun = hasRequestedStart(op) || leftBy(context).some(({ unstarted }) => unstarted !== true);
    if (last && !mayRun) return undo(context, action, error, firstCopy(action, op));
    const served = servedFor(context, copy);
    if (served !== null)
      return {
        status: 'error',
        whileAlive: true,
        text: `${messageOf(error)}; ${ctOrVm(copy)} on ${copy.node} was started ${formatDuration(served)} ago and may hold data since: it is left as it is, and no other copy is restored from the older backup`,
      };
    failAttempt(op, asCause(error));
    if (last && started && !mayGoBack && (await runs(context, copy)))
      return {
        status: 'error',
        whileAlive: true,
        text: `${allFailed(context, action, `${copy.node}: ${messageOf(error)}`)}; ${ctOrVm(copy)} on ${copy.node} is left running, since nothing else of ${op.container} runs: see why it does not answer, or whether its check is right`,
      };
    await endAttempt(context, copy, { action, last, next: last ? most : op.attempt + 1 });
    if (!last)
      teller.tell({
        kind: 'note',
        level: 'warn',
        container: op.container,
        text: `${copy.node} failed (${messageOf(error)}); the next target is tried`,
      });
  }
  const text = allFailed(context, action);
  if (mayGoBack) return undo(context, action, new FailedError(text), firstCopy(action, op));
  // If the target has died, that says nothing about the copy.
  return leftBy(context).length > 0
    ? { status: 'failed', text }
    : { status: 'error', whileAlive: true, text };
}

function allFailed({ op }: OperationContext, { from }: FailoverAction, last?: string): string {
  const tried = [...op.data.tried, ...(last === undefined ? [] : [last])].join('; ');
  const aside =
    op.data.moved === null
      ? ''
      : `; the original's config is in ${asideAt({ op })}, its disks are on ${from.node}`;
  return `all targets failed: ${tried}${aside}`;
}

/** Whether a copy runs, as its node says. false also if the node can't be read. */
async function runs({ apis, signal }: OperationContext, { cluster, node, vmid }: Copy): Promise<boolean> {
  try {
    return (await apis.get(cluster)?.guestDetail(node, vmid, { signal }))?.status === 'running';
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return false;
  }
}

/** Makes the present attempt. Returns its error, which may be from before a cut; null: the copy answers. */
async function runAttempt(
  context: OperationContext,
  copy: Copy,
  action: FailoverAction,
): Promise<Error | null> {
  const { op } = context;
  if (op.data.failed !== null) return causeOf(op.data.failed);
  try {
    if (op.attempt > 0) await runStep(context, anotherTarget(copy, action, op.attempt));
    const standby = startsStandby(op, action);
    if (!standby) {
      await takeTurn(context, action, () => preflight(context, action));
      await clearKept(context, copy, action);
    }
    for (const step of attemptSteps(copy, action, { attempt: op.attempt, standby }))
      await runStep(context, step);
    return null;
  } catch (error) {
    if (staysInHand(error, context) || !(error instanceof Error)) throw error;
    if (!(error instanceof AnswersOtherwise)) await pauseWithoutQuorum(context, action, error);
    return error;
  }
}

/** If a copy was started this much longer ago than its verification takes, it may have served people meanwhile. */
const UNSEEN_MS = 10 * 60_000;

/** How long a copy has run unverified while no runner was there to see it; null: not long. */
function servedFor({ op, container, runtime }: OperationContext, copy: Copy): number | null {
  const start = op.steps.find((s) => isTask(s.task, 'start') && s.task.vmid === copy.vmid);
  if (!op.data.startAsked || start?.task == null) return null;
  const ms = runtime.clock.now() - start.task.requestedAt;
  return ms > container.failover.verifyMs + UNSEEN_MS ? ms : null;
}

/** Whether the start is forbidden on every node. Then a restore on another target would be in vain. */
function standsElsewhere(error: unknown): boolean {
  return error instanceof BlockedError || error instanceof Cancelled;
}

/**
 * Ends a failed attempt. A copy that was not started is destroyed, so that its vmid is free again. A copy that was started is
 * stopped and kept, since it may hold data; the next attempt takes the next epoch. One write of the journal says that the copy
 * is out of the way and that the attempt is over; otherwise an attempt that is over would be repeated after a cut.
 */
async function endAttempt(
  context: OperationContext,
  copy: Copy,
  { action, last, next }: { action: FailoverAction; last: boolean; next: number },
): Promise<void> {
  const { op } = context;
  const started = op.data.startAsked;
  const suffix = `#${op.attempt + 1}`;
  const over = (): void => closeAttempt(op, copy, { stays: started || isLeft(context, copy), next });
  await runStep(context, {
    name: `${started ? 'stop copy' : 'clear away'} ${suffix}`,
    run: async (c, r) => {
      const said = await takeAway(c, r, copy, action);
      over();
      return said;
    },
  });
  // A journal of an earlier version has only the step.
  if (phaseOf(op) === 'attempt-failed') over();
  // The copy's node has died, and the next copy may start only when this one is proven not to run.
  if (!last && isLeft(context, copy) && mayPowerOff(context, copy)) await fenceTarget(context, copy, suffix);
}

/** Powers off a silent target. The gate of the next start decides whether that is proof enough, so a failure here ends nothing. */
async function fenceTarget(
  context: OperationContext,
  { cluster, node }: Copy,
  suffix: string,
): Promise<void> {
  try {
    await runStep(context, {
      name: `fence ${cluster}/${node} ${suffix}`,
      run: (c) => fenceSilent(c, { cluster, node }),
    });
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
  }
}
