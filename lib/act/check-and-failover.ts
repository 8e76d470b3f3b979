/**
 * Performs one run of check-and-failover: resume → reconcile → check → decide → failover. Cron runs it every minute.
 */
import { inventoryGate, maintenanceGate, pauseGate } from '../decide/suspensions.ts';
import { decide, sharedAssess } from '../decide/decide.ts';
import { withoutSurvivorGuests } from '../decide/nodes/two-node.ts';
import type { Observation } from '../model/cluster/observation.ts';
import type { Decision, Gate } from '../model/decision.ts';
import {
  LockedError,
  messageOf,
  DeferredError,
  rethrowUnlessExpected,
  type ProxwardenError,
} from '../util/errors.ts';
import { observe } from '../observe/observe.ts';
import { addPartialObservation, writeObservation } from '../state/observation.ts';
import type { State } from '../model/state/state.ts';
import type { Operation } from '../model/operation.ts';
import { executeDecisions, reportOtherOutcomes } from './run/batch.ts';
import { busyGuests } from './operation/running.ts';
import type { ActContext } from './operation/context.ts';
import { checkJobCoverage } from './backup/job-coverage.ts';
import { protectPreOutageBackups } from './backup/pre-outage.ts';
import { applyObservation, markFailoversDown } from './run/update-state.ts';
import { regainQuorum, recordPeerPower } from './fence/regain-quorum.ts';
import { recordHandOver } from './operation/hand-over.ts';
import { recordAvailability } from './run/availability.ts';
import { executeOperation, takeOverOperation } from './failover/execute.ts';
import type { OperationOutcome } from './operation/outcome.ts';
import { NoQuorumError } from './operation/steps.ts';
import { removeRedundantCopies } from './original/auto-cleanup.ts';
import { reconcileFindings, reconcile } from './run/reconcile.ts';
import type { ReconcileFinding } from './original/finding.ts';
import { watchPlugs } from './fence/watch-plugs.ts';
import { internalProblem, visibilityProblems, type PollProblem } from '../decide/view-problems.ts';
import { outdatedGate } from '../decide/copies/outdated-view.ts';
import { rememberReplicas } from './run/remember-replicas.ts';
import { saveConfigs } from './run/save-configs.ts';
import { checkPairs } from './fence/check-pairs.ts';
import { releaseBackups } from './backup/release.ts';
import { isLeftToPeer, whyNoInstance } from '../decide/instances.ts';
import { acknowledgeBoot, renewInstanceNotes } from './run/instance-notes.ts';
import { returnOnboot } from './original/return-onboot.ts';
import { openCheckSchedule } from '../observe/checks/schedule.ts';

/** The restrictions on the cleanup at the end of a run. */
export interface CleanUpScope {
  readonly observation: Observation;
  /** Whether a pause, a maintenance or an outdated view forbids changes to this guest. */
  readonly isHeld: (name: string) => boolean;
  readonly mayDelete: boolean;
}

export interface RunOptions {
  /** Cleans up after the features, once the run has acted. A dry run does not call it. */
  readonly cleanUp: (context: ActContext, scope: CleanUpScope) => Promise<void>;
  readonly dryRun: boolean;
  readonly only: ReadonlySet<string> | undefined;
  /** Hands an operation over to a process that outlives this one; undefined: this process executes it. */
  readonly handOver?: ((op: Operation) => void) | undefined;
  /** How often this command checks the services, ms; undefined: once. */
  readonly everyMs?: number | undefined;
}

export interface RunResult {
  readonly observation: Observation;
  readonly state: State;
  readonly decisions: readonly Decision[];
  readonly outcomes: readonly {
    readonly operation: string;
    readonly kind: Operation['kind'];
    readonly container: string;
    readonly outcome: OperationOutcome;
  }[];
  /** Findings that require operator action. */
  readonly findings: readonly ReconcileFinding[];
  readonly problems: readonly PollProblem[];
}

/** Performs one run. Rejects only if the run can produce no result at all. */
export async function runOnce(context: ActContext, options: RunOptions): Promise<RunResult> {
  const outcomes: RunResult['outcomes'][number][] = [];
  const failures: PollProblem[] = [];
  const execute: Executor = (op) => {
    if (options.handOver !== undefined && recordHandOver(context, op)) {
      options.handOver(op);
      return undefined;
    }
    return executeOperation(context, op).then(
      (outcome) => void outcomes.push({ operation: op.id, kind: op.kind, container: op.container, outcome }),
      (error: unknown) => {
        rethrowUnlessExpected(error, context.signal);
        failures.push(problemOf(op, error));
      },
    );
  };

  // Check before polling: without quorum this host cannot write the state, and another host must act.
  if (!options.dryRun) context.state.assertWritable();
  const { cut, problems, ...hands } = busyGuests(context);
  // Resumed operations must not delay the checks of other guests, so they are awaited at the end of the run.
  const resumed = Promise.allSettled(options.dryRun ? [] : cut.map((op) => resume(context, op, execute)));
  const poll = pollAndAct(context, options, { ...hands, count: true }, execute);
  const [seen] = await Promise.allSettled([poll]);
  const rejected = (await resumed).filter((r) => r.status === 'rejected');
  reportOtherOutcomes(
    context,
    rejected.map(({ reason }): unknown => reason),
  );
  const [broken] = rejected;
  // The error of an interrupted operation is more informative than that of an interrupted poll.
  if (broken !== undefined) throw broken.reason;
  if (seen.status === 'rejected') throw seen.reason;
  // Some guests were queued behind an operation that this run resumed. Poll again, because the next run may be a long
  // time away.
  const waited = outcomes.length > 0 && seen.value.decisions.some(isQueued);
  const last = waited
    ? await pollAndAct(context, options, { ...busyGuests(context), count: false }, execute)
    : seen.value;
  const { clusters } = last.observation;
  const visible = Object.values(clusters).flatMap((view) => (view.via === null ? [] : [view.cluster]));
  if (!options.dryRun) {
    await renewInstanceNotes(context, last.observation);
    await saveConfigs(context, last.observation);
    await rememberReplicas(context, last.observation);
    await checkJobCoverage(context, new Set(visible));
    // Read the journals again: the poll's actions may have started or ended operations.
    const later = busyGuests(context);
    const { observation } = last;
    const isHeld = (name: string): boolean => suspensionOf(context, observation, name) !== null;
    // Delete nothing while a fallback replaces an invalid inventory.
    const mayDelete = context.inventory.standIn === undefined;
    const ofPeer = new Set(last.decisions.filter(isLeftToPeer).map(({ container }) => container));
    if (mayDelete && options.only === undefined) {
      const isBusyOrHeld = (name: string): boolean => later.busy.has(name) || isHeld(name);
      await removeRedundantCopies(context, observation, (name) => isBusyOrHeld(name) || ofPeer.has(name));
      await returnOnboot(context, observation, later.busy);
      if (isQuietRun({ ...last, outcomes })) await releaseBackups(context, isBusyOrHeld);
    }
    await options.cleanUp(context, { observation, isHeld, mayDelete });
    await watchPlugs(context, observation);
    await checkPairs(context, observation);
    recordAvailability(context, seen.value.observation, seen.value.decisions, hands.moving);
  }
  const state = context.state.read();
  const known = { inventory: context.inventory, observation: last.observation, state };
  const found = [...problems.map(internalProblem), ...failures, ...visibilityProblems(known, last.decisions)];
  const stranger = whyNoInstance(context.inventory);
  if (stranger !== null) found.push(internalProblem(stranger));
  return { ...last, state, outcomes, problems: found };
}

/** Whether work that can wait may send requests: no failures are being counted, and the run has not acted. */
export function isQuietRun({
  decisions,
  outcomes,
  observation,
}: Pick<RunResult, 'decisions' | 'outcomes' | 'observation'>): boolean {
  return (
    outcomes.length === 0 &&
    decisions.every(({ kind }) => kind === 'none' || kind === 'blocked') &&
    Object.values(observation.clusters).every(({ quorate }) => quorate)
  );
}

function problemOf({ container }: Operation, error: ProxwardenError): PollProblem {
  const { hint } = error;
  // Lost quorum has one alert for the whole cluster.
  if (error instanceof DeferredError && !(error.cause instanceof NoQuorumError) && hint !== undefined)
    return { ...internalProblem(messageOf(error)), container, next: hint };
  return internalProblem(hint === undefined ? messageOf(error) : `${messageOf(error)} → ${hint}`);
}

function isQueued({ kind, gates }: Decision): boolean {
  return kind === 'wait' && gates.some(({ gate, ok }) => gate === 'turn' && !ok);
}

/** Executes an operation, or hands it over and returns undefined, because there is nothing to await. */
type Executor = (op: Operation) => Promise<void> | undefined;

/** The running operations, and whether this poll counts toward the check thresholds. */
type PollContext = Pick<ReturnType<typeof busyGuests>, 'busy' | 'moving' | 'pendingCopies'> & {
  readonly count: boolean;
};

async function pollAndAct(
  context: ActContext,
  options: RunOptions,
  { busy, moving, pendingCopies, count }: PollContext,
  execute: Executor,
): Promise<Pick<RunResult, 'observation' | 'decisions' | 'findings'>> {
  const { inventory, apis, runtime, signal, timeouts, state } = context;
  const before = state.read();
  const poll = { now: runtime.clock.now(), everyMs: options.everyMs };
  const schedule =
    count && !options.dryRun ? openCheckSchedule(state.local, { inventory, state: before }, poll) : null;
  let observation = await observe({
    inventory,
    state: before,
    apis,
    runtime,
    signal,
    timeouts,
    only: options.only,
    knownResults: schedule?.known,
  });
  const updatedState = options.dryRun
    ? state.read()
    : await applyObservation(context, observation, { count, everyMs: options.everyMs, moving });
  schedule?.record(observation.probes);
  if (!options.dryRun && options.only !== undefined)
    addPartialObservation(state.local, observation, inventory);
  if (!options.dryRun && options.only === undefined) {
    writeObservation(state.local, observation);
    if (count) await recordPeerPower(context, observation, before);
    observation = await regainQuorum(context, observation);
  }

  const assess = sharedAssess();
  const found = reconcileFindings(context, withoutSurvivorGuests(observation), busy, assess);
  const left = options.dryRun
    ? found
    : await reconcile(context, found, (name) => suspensionOf(context, observation, name));
  const now = runtime.clock.now();
  const finalState = options.dryRun
    ? updatedState
    : await protectPreOutageBackups(context, observation, busy, assess);
  const all = decide({ inventory, observation, state: finalState, now, busy, pendingCopies }, assess);
  const decisions = all.filter((d) => options.only?.has(d.container) ?? true);
  if (!options.dryRun) await markFailoversDown(context, decisions);
  await reportDecisions(context, decisions, options);
  if (!options.dryRun) {
    await latchFlapping(context, decisions);
    await acknowledgeBoot(context, observation, decisions);
    await executeDecisions(context, decisions, execute);
  }
  return { observation, decisions, findings: left };
}

/** The gate that keeps a run from cleaning up after a guest; null if there is none. */
function suspensionOf(
  { inventory, state, runtime }: ActContext,
  observation: Observation,
  container: string,
): Gate | null {
  const now = runtime.clock.now();
  const s = state.read();
  const at = { state: s, observation, container, current: s.containers[container]?.current ?? null, now };
  return (
    pauseGate(at) ??
    maintenanceGate(at) ??
    inventoryGate(inventory, container) ??
    outdatedGate(observation, at.current)
  );
}

/** Puts a guest that failed over too often into the error state, which lasts until `ack`, even after the day ends. */
async function latchFlapping({ state, runtime }: ActContext, decisions: readonly Decision[]): Promise<void> {
  const flapping = decisions.flatMap(({ container, gates, current }) =>
    gates
      .filter(({ gate, ok }) => gate === 'flapping' && !ok)
      .map(({ evidence }) => ({
        container,
        reason: evidence,
        operation: current?.operation ?? 'no operation',
      })),
  );
  if (flapping.length === 0) return;
  const at = runtime.clock.now();
  await state.update((s) => {
    for (const { container, reason, operation } of flapping) {
      const record = s.containers[container];
      if (record !== undefined) record.error ??= { at, reason, operation };
    }
  });
}

/** Reports the decisions in every run, but stores them as events only when they change. */
async function reportDecisions(
  context: ActContext,
  decisions: readonly Decision[],
  { dryRun }: RunOptions,
): Promise<void> {
  const { state, reporter } = context;
  const before = state.read().told;
  const changed: Record<string, string> = {};
  for (const decision of decisions) {
    const key = `decision ${decision.container}`;
    const signature = [decision.kind, ...decision.gates.filter((g) => !g.ok).map((g) => g.gate)].join(' ');
    if (decision.kind !== 'none')
      reporter.report({
        kind: 'decision',
        decision,
        repeated: before[key] === signature,
        ...(dryRun ? { dryRun } : {}),
      });
    if (before[key] !== signature) changed[key] = signature;
  }
  if (!dryRun && Object.keys(changed).length > 0)
    await state.update((s) => void Object.assign(s.told, changed));
}

async function resume(context: ActContext, op: Operation, execute: Executor): Promise<void> {
  try {
    await takeOverOperation(context, op);
  } catch (error) {
    if (error instanceof LockedError) return;
    throw error;
  }
  await execute(op);
}
