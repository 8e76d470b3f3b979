/** Starts a container again on its node, if it stopped by itself or its service hangs. This is tried once; then a failover follows. */
import { ctOrVm, isTask, pctOrQm } from '../../model/guest-kind.ts';
import type { PveApi } from '../../pve/api.ts';
import { fullStorage } from '../../decide/health/standstill.ts';
import { brakeOn } from '../../decide/brakes.ts';
import type { ProbeResult } from '../../model/observation.ts';
import { isOnlySeenToRun } from '../../model/only-runs.ts';
import type { Incarnation } from '../../model/decision.ts';
import { FailedError, messageOf, PveError, staysInHand } from '../../errors.ts';
import type { StepRecord } from '../../model/operation.ts';
import { phaseOf } from '../../model/phase.ts';
import { verifyCopy } from '../copy/verify.ts';
import { lostQuorum, quorateApi, runStep, type OperationContext, type Step } from '../operation/steps.ts';
import { AnswersOtherwise, type Outcome } from '../operation/outcome.ts';
import { waitForNeeds } from '../copy/needs.ts';
import { keepingItsPlace, waitForEarlier } from '../copy/start-order.ts';
import { runTask } from '../operation/task.ts';
import { blockOlderCopies } from '../original/silent-copies.ts';
import { stopSource } from '../original/source.ts';
import { gatedStart, stopGate, type StartGateInput } from '../copy/start-gate.ts';

/** How long a resumed guest needs to repeat its failed writes. */
const WRITES_MS = 3_000;

/** Step names, for a progress display. */
export function inPlaceSteps(kind: 'start' | 'restart'): string[] {
  return kind === 'restart' ? ['stop', 'start', 'verify'] : ['start', 'verify'];
}

/** Starts (or stops and starts) the current incarnation. A failed start is not an `error` yet, and failures are counted on. */
export async function runInPlace(context: OperationContext, kind: 'start' | 'restart'): Promise<Outcome> {
  const { op } = context;
  const other: { answers: ProbeResult | null } = { answers: null };
  const putBack = (answering: ProbeResult): void => void (other.answers = answering);
  const at = op.data.inPlace;
  if (at === null) return { status: 'error', text: 'its journal does not say what to start' };
  const steps: Step[] = [
    ...(kind === 'restart' ? [{ name: 'stop', run: (c, r) => stopToRestart(c, r, at) } satisfies Step] : []),
    { name: 'start', run: (c, r) => startAgain(c, r, at, kind === 'restart' ? putBack : undefined) },
    { name: 'verify', run: (c, r) => verifyCopy(c, r, at) },
  ];
  if (kind === 'start' && phaseOf(op) === 'preparing') {
    await waitForEarlier(context);
    await waitForNeeds(context);
  }
  // Until the first step is journalled, a brake ends the operation. After that, a container that was stopped is started again
  // first.
  const brake =
    phaseOf(op) !== 'preparing' ? null : brakeOn(context.state.read(), op, context.runtime.clock.now());
  if (brake !== null)
    return {
      status: 'cancelled',
      text: `ended before anything was done: ${brake.evidence}`,
      calledOff: true,
    };
  try {
    for (const step of steps) await runStep(context, step);
  } catch (error) {
    if (staysInHand(error, context)) throw error;
    if (other.answers !== null)
      return {
        status: 'error',
        whileAlive: true,
        text: `${other.answers.probe} was answered while ${ctOrVm(at)} was stopped (${other.answers.reason}): something else answers its check, so it is neither restarted again nor moved; correct the address in the inventory`,
      };
    const next = error instanceof AnswersOtherwise ? '' : '; if it goes on failing, it is failed over';
    const calledOff = await isCalledOff(context, at, error);
    return { status: 'cancelled', text: `${messageOf(error)}${next}`, calledOff };
  }
  return {
    status: 'done',
    text: `${op.container} ${isOnlySeenToRun(context.container) ? 'runs' : 'answers'} again on ${at.node}`,
  };
}

/** Whether a failure says nothing about the guest: Proxmox has accepted no task for the step, and refused none except for quorum. */
async function isCalledOff(context: OperationContext, at: Incarnation, error: unknown): Promise<boolean> {
  const failed = context.op.steps.at(-1);
  if (failed?.task !== null || failed.name === 'verify') return false;
  const isRefused = error instanceof PveError && error.outcome === 'refused';
  return !isRefused || (await lostQuorum(context, at.cluster)) !== null;
}

async function stopToRestart(
  context: OperationContext,
  record: StepRecord,
  at: Incarnation,
): Promise<string> {
  if (record.task === null) {
    await blockOlderCopies(context, at);
    await stopGate(context, context.container, at);
  }
  if (await standsStill(context, record, at)) return letGoOn(context, record, at);
  return stopSource(context, record, { from: at, hangs: true });
}

/**
 * Whether a virtual machine has stopped because its disk has no room. It has lost nothing yet, and a restart would find no room
 * either.
 */
async function standsStill(
  context: OperationContext,
  { task }: StepRecord,
  { cluster, node, vmid }: Incarnation,
): Promise<boolean> {
  if (task !== null) return isTask(task, 'resume');
  const api = await quorateApi(context, cluster);
  return (await api.guestDetail(node, vmid, { signal: context.signal })).standstill === 'no-room';
}

/** Resumes a virtual machine, which then repeats its failed writes. Throws FailedError when there is still no room for them. */
async function letGoOn(context: OperationContext, record: StepRecord, at: Incarnation): Promise<string> {
  const { runtime, signal } = context;
  const { cluster, node, vmid, type } = at;
  const issue = (api: PveApi): Promise<string> => api.resume(node, vmid, { signal });
  await runTask(context, record, { cluster, node, vmid, type, verb: 'resume', issue });
  await runtime.clock.sleep(WRITES_MS, signal);
  const api = await quorateApi(context, cluster);
  const after = await api.guestDetail(node, vmid, { signal });
  if (after.standstill === 'no-room')
    throw new FailedError(
      `${ctOrVm(at)} stands still on ${node}, since ${fullStorage(after)} has no room left: make some, then \`${pctOrQm(at, 'resume')}\``,
    );
  return `${ctOrVm(at)} goes on where it stood still`;
}

async function startAgain(
  context: OperationContext,
  record: StepRecord,
  at: Incarnation,
  putBack: StartGateInput['putBack'],
): Promise<string> {
  const { container, signal } = context;
  const { cluster, node, vmid } = at;
  const api = await quorateApi(context, cluster);
  if ((await api.guestDetail(node, vmid, { signal })).status === 'running')
    return `${ctOrVm(at)} runs on ${node}`;
  if (record.task === null) await blockOlderCopies(context, at);
  await keepingItsPlace(context, at, () =>
    runTask(context, record, {
      cluster,
      node,
      vmid,
      type: at.type,
      verb: 'start',
      ...gatedStart(context, { container, copy: at, from: null, putBack }),
    }),
  );
  const after = await api.guestDetail(node, vmid, { signal });
  if (after.status !== 'running')
    throw new FailedError(
      `${ctOrVm(at)} on ${node} is ${after.status ?? 'of unknown state'} after its start`,
    );
  return `${ctOrVm(at)} started on ${node}`;
}
