/** Makes a run of check-and-failover: resume → reconcile → check → decide → failover. Cron starts one every minute. */
import { inventoryGate, maintenanceGate, pauseGate } from '../decide/brakes.ts';
import { decide, sharedAssess } from '../decide/decide.ts';
import { withoutAlone } from '../decide/nodes/left-alone.ts';
import type { Observation } from '../model/observation.ts';
import type { Decision, Gate } from '../model/decision.ts';
import { LockedError, messageOf, NotYet, rethrowUnlessExpected, type ProxwardenError } from '../errors.ts';
import { observe } from '../observe/observe.ts';
import { writeObservation } from '../state/observation.ts';
import type { State } from '../model/state.ts';
import type { Operation } from '../model/operation.ts';
import { actOn, tellOthers } from './run/batch.ts';
import { busyContainers } from './operation/running.ts';
import type { ActContext } from './operation/context.ts';
import { checkCoverage } from './backup/jobs.ts';
import { keepBackups } from './backup/keep.ts';
import { foldObservation } from './run/update-state.ts';
import { goOnAlone, noteOtherNode } from './fence/alone-again.ts';
import { noteHandOver } from './operation/hand-over.ts';
import { noteDay } from './run/availability.ts';
import { carryOut, takeOver } from './failover/operate.ts';
import type { Outcome } from './operation/outcome.ts';
import { NoQuorum } from './operation/steps.ts';
import { removeSpare } from './original/spare.ts';
import { findings, reconcile } from './run/reconcile.ts';
import type { Finding } from './original/finding.ts';
import { watchPlugs } from './fence/watch-plugs.ts';
import { fault, sightProblems, type Problem } from '../decide/view-problems.ts';
import { outdatedGate } from '../decide/copies/outdated.ts';
import { saveConfigs } from './run/save-configs.ts';

/** What a clean-up at the end of a run has to respect. */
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
  /** Hands an operation to a process that outlives this one; undefined: this process carries it out. */
  readonly handOver?: ((op: Operation) => void) | undefined;
  /** How often this command checks the services, ms; undefined: once. */
  readonly everyMs?: number | undefined;
  /** When all services answered between the last run and this one, epoch ms. */
  readonly answeredAt?: number | null | undefined;
}

export interface RunResult {
  readonly observation: Observation;
  readonly state: State;
  readonly decisions: readonly Decision[];
  readonly outcomes: readonly {
    readonly operation: string;
    readonly kind: Operation['kind'];
    readonly container: string;
    readonly outcome: Outcome;
  }[];
  /** Findings that need a person. */
  readonly findings: readonly Finding[];
  readonly problems: readonly Problem[];
}

/** Makes one run. Rejects only if the run can't say anything at all. */
export async function runOnce(context: ActContext, options: RunOptions): Promise<RunResult> {
  const outcomes: RunResult['outcomes'][number][] = [];
  const failures: Problem[] = [];
  const carry: Carry = (op) => {
    if (options.handOver !== undefined && noteHandOver(context, op)) {
      options.handOver(op);
      return undefined;
    }
    return carryOut(context, op).then(
      (outcome) => void outcomes.push({ operation: op.id, kind: op.kind, container: op.container, outcome }),
      (error: unknown) => {
        rethrowUnlessExpected(error, context.signal);
        failures.push(problemOf(op, error));
      },
    );
  };

  // Checked before anything is looked at: without quorum, the state could not be written, and others have to act.
  if (!options.dryRun) context.state.assertWritable();
  const { cut, problems, ...hands } = busyContainers(context);
  // Resumed operations must not delay the checks of other containers, so their ends are awaited at the end of the run.
  const resumed = Promise.allSettled(options.dryRun ? [] : cut.map((op) => resume(context, op, carry)));
  const looked = lookAndAct(context, options, { ...hands, count: true }, carry);
  const [seen] = await Promise.allSettled([looked]);
  const rejected = (await resumed).filter((r) => r.status === 'rejected');
  tellOthers(
    context,
    rejected.map(({ reason }): unknown => reason),
  );
  const [broken] = rejected;
  // The error of an interrupted operation says more than that of an interrupted look.
  if (broken !== undefined) throw broken.reason;
  if (seen.status === 'rejected') throw seen.reason;
  // Some containers had to wait for an operation that this run has resumed. The run looks once more, since the next one may be
  // long in coming.
  const waited = outcomes.length > 0 && seen.value.decisions.some(waitsForTurn);
  const last = waited
    ? await lookAndAct(context, options, { ...busyContainers(context), count: false }, carry)
    : seen.value;
  const { clusters } = last.observation;
  const inSight = Object.values(clusters).flatMap((view) => (view.via === null ? [] : [view.cluster]));
  if (!options.dryRun) {
    await saveConfigs(context, last.observation);
    await checkCoverage(context, new Set(inSight));
    // Uses the first look: a second one, if there was one, was made after the actions.
    const later = busyContainers(context);
    const { observation } = last;
    const isHeld = (name: string): boolean => brakeOf(context, observation, name) !== null;
    // While a substitute stands in for a broken inventory, nothing is deleted.
    const mayDelete = context.inventory.standIn === undefined;
    if (mayDelete && options.only === undefined)
      await removeSpare(context, (name) => later.busy.has(name) || isHeld(name));
    await options.cleanUp(context, { observation, isHeld, mayDelete });
    await watchPlugs(context, observation);
    noteDay(context, seen.value.observation, seen.value.decisions, options.answeredAt ?? null);
  }
  const state = context.state.read();
  const known = { inventory: context.inventory, observation: last.observation, state };
  const found = [...problems.map(fault), ...failures, ...sightProblems(known, last.decisions)];
  return { ...last, state, outcomes, problems: found };
}

function problemOf({ container }: Operation, error: ProxwardenError): Problem {
  const { hint } = error;
  // Lost quorum has one alert for the whole cluster.
  if (error instanceof NotYet && !(error.cause instanceof NoQuorum) && hint !== undefined)
    return { ...fault(messageOf(error)), container, next: hint };
  return fault(hint === undefined ? messageOf(error) : `${messageOf(error)} → ${hint}`);
}

function waitsForTurn({ kind, gates }: Decision): boolean {
  return kind === 'wait' && gates.some(({ gate, ok }) => gate === 'turn' && !ok);
}

/** Carries an operation out, or hands it over. Then there is nothing to wait for. */
type Carry = (op: Operation) => Promise<void> | undefined;

/** The operations that are under way, and whether this look counts. */
type Hands = Pick<ReturnType<typeof busyContainers>, 'busy' | 'underWay'> & { readonly count: boolean };

async function lookAndAct(
  context: ActContext,
  options: RunOptions,
  { busy, underWay, count }: Hands,
  carry: Carry,
): Promise<Pick<RunResult, 'observation' | 'decisions' | 'findings'>> {
  const { inventory, apis, runtime, signal, silences, state } = context;
  const before = state.read();
  const observation = await observe({
    inventory,
    state: before,
    apis,
    runtime,
    signal,
    silences,
    only: options.only,
    spareResting: true,
  });
  const folded = options.dryRun
    ? state.read()
    : await foldObservation(context, observation, { count, everyMs: options.everyMs });
  if (!options.dryRun && options.only === undefined) {
    writeObservation(state.local, observation);
    if (count) await noteOtherNode(context, observation, before);
    await goOnAlone(context, observation);
  }

  const assess = sharedAssess();
  const found = findings(context, withoutAlone(observation), busy, assess);
  const left = options.dryRun
    ? found
    : await reconcile(context, found, (name) => brakeOf(context, observation, name));
  const now = runtime.clock.now();
  const kept = options.dryRun ? folded : await keepBackups(context, observation, busy, assess);
  const all = decide({ inventory, observation, state: kept, now, busy, underWay }, assess);
  const decisions = all.filter((d) => options.only?.has(d.container) ?? true);
  await tellDecisions(context, decisions, options);
  if (!options.dryRun) {
    await latchFlapping(context, decisions);
    await actOn(context, decisions, carry);
  }
  return { observation, decisions, findings: left };
}

/** The brake that keeps a run from cleaning up after a container. */
function brakeOf(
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

/** Blocks a container that has been failed over too often until `ack`, even after the day is over. */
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

/** Tells people the decisions in every run, but stores them as events only when they change. */
async function tellDecisions(
  context: ActContext,
  decisions: readonly Decision[],
  { dryRun }: RunOptions,
): Promise<void> {
  const { state, teller } = context;
  const before = state.read().told;
  const changed: Record<string, string> = {};
  for (const decision of decisions) {
    const key = `decision ${decision.container}`;
    const essence = [decision.kind, ...decision.gates.filter((g) => !g.ok).map((g) => g.gate)].join(' ');
    if (decision.kind !== 'none')
      teller.tell({ kind: 'decision', decision, repeated: before[key] === essence });
    if (before[key] !== essence) changed[key] = essence;
  }
  if (!dryRun && Object.keys(changed).length > 0)
    await state.update((s) => void Object.assign(s.told, changed));
}

async function resume(context: ActContext, op: Operation, carry: Carry): Promise<void> {
  try {
    await takeOver(context, op);
  } catch (error) {
    if (error instanceof LockedError) return;
    throw error;
  }
  await carry(op);
}
