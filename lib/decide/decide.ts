/**
 * Decides what to do for each container, and why. Pure: inventory, observation, state and the time in, decisions out.
 * Every decision names its gates, the evidence, and the smallest change that would flip it.
 */
import type { Container, Inventory, Target } from '../model/inventory.ts';
import { once } from '../once.ts';
import { emptyContainerState, type State } from '../model/state.ts';
import { afterBoot } from './health/after-boot.ts';
import { fenceGate, maintenanceGate } from './brakes.ts';
import { safetyGates } from './gates.ts';
import { fail, stopAt } from './gate.ts';
import { incarnationsOf } from './copies/incarnations.ts';
import { failoversWithinDay, offNode } from './limits.ts';
import type { Observation } from '../model/observation.ts';
import type { Decision, FailoverAction, Gate } from '../model/decision.ts';
import { promised } from './target/reservations.ts';
import { beginOf, preparesAhead, turnOf } from './target/restore-slots.ts';
import { worthAMove } from './health/outages.ts';
import { runHealth, verdictOf, type RunHealth } from './health/verdict.ts';
import { answersGate, brakesOf, graceGate, hiddenGates, modeGate, unaskedGates } from './unasked.ts';
import { decideBesideKept } from './reuse.ts';
import { startInPlace, startWhereItIs } from './in-place.ts';
import { oneByOne, pagesLast } from './restart-order.ts';
import type { DecideInput, Assessment, Case } from './case.ts';
import { outdatedAt } from '../model/outdated.ts';
import { outdatedGate } from './copies/outdated.ts';
import { afterStop, recoveryGate, withStop } from './recovery.ts';
import { ruleOf } from '../model/gate-rules.ts';

/** The guests that are not `mode: off`, by priority and name. */
export function managedGuests(inventory: Inventory): Container[] {
  return Object.values(inventory.containers)
    .filter((c) => c.mode !== 'off')
    .toSorted((a, b) => a.priority - b.priority || (a.name < b.name ? -1 : 1));
}

/** The verdict and the copies of every container that isn't `mode: off`, by priority and name. */
export function assess(inventory: Inventory, observation: Observation, state: State): Assessment[] {
  const containers = managedGuests(inventory);
  const found = new Map(
    containers.map((c) => [c.name, incarnationsOf(c, observation, state.containers[c.name])]),
  );
  const current = new Map([...found].map(([name, i]) => [name, i.current]));
  // Containers in maintenance may fail as they like: that says nothing about the runner's network.
  const expected = once(() => ({
    ...inventory,
    containers: Object.fromEntries(
      Object.entries(inventory.containers).filter(([name]) => {
        const at = { state, observation, container: name, current: current.get(name) ?? null, now: 0 };
        return maintenanceGate(at) === null;
      }),
    ),
  }));
  const runs = new Map<string, RunHealth>();
  const runOf = (cluster: string): RunHealth => {
    const run = runs.get(cluster) ?? runHealth(expected(), observation, current, cluster, state);
    runs.set(cluster, run);
    return run;
  };
  return containers.map((container) => {
    const incarnations = found.get(container.name) ?? {
      current: null,
      superseded: [],
      pending: [],
      kept: [],
      problems: [],
      unread: [],
    };
    const cluster = incarnations.current?.cluster ?? container.cluster;
    const known = { record: state.containers[container.name], kept: state };
    const verdict = verdictOf(container, observation, incarnations.current, () => runOf(cluster), known);
    return { container, incarnations, verdict };
  });
}

/**
 * An `assess` for the stages of one run, which returns its last result while all three arguments are the same objects. The
 * store's states are frozen, so a changed state is another object. `observe` changes its observation in place, and must not use
 * this.
 */
export function sharedAssess(): typeof assess {
  let last: { readonly inputs: Parameters<typeof assess>; readonly result: Assessment[] } | undefined;
  return (...inputs) => {
    if (last === undefined || last.inputs.some((input, index) => input !== inputs[index]))
      last = { inputs, result: assess(...inputs) };
    return last.result;
  };
}

/** Makes one decision per container. With a request, it decides only on that container. */
export function decide(input: DecideInput, assessWith = assess): Decision[] {
  const reserved = promised(input.observation, input.underWay);
  const chosen = new Map<string, Target>();
  const decisions = new Map<string, Decision>();
  const decidedNow: string[] = [];
  const neighbours = { ...input.neighbours, ...input.inventory.containers };
  const assessments = assessWith(input.inventory, input.observation, input.state);
  for (const assessment of pagesLast(assessments, input.observation)) {
    const { container } = assessment;
    if (input.request !== undefined && input.request.container !== container.name) continue;
    const record = input.state.containers[container.name] ?? emptyContainerState();
    const one = { ...input, ...assessment, record, neighbours, decidedNow, reserved, chosen };
    const decision = decideOne(one);
    if (decision.action !== null && decision.kind === 'failover')
      decidedNow.push(offNode(one) ?? container.name);
    decisions.set(container.name, decision);
  }
  const byPriority = assessments.flatMap(({ container }) => decisions.get(container.name) ?? []);
  return input.request === undefined ? oneByOne(byPriority, input) : byPriority;
}

function decideOne(one: Case): Decision {
  const busy = one.busy.get(one.container.name);
  if (busy !== undefined) return quiet(one, 'none', `operation ${busy} is under way`);
  return decideOutdated(one) ?? decideCurrent(one);
}

/** On an outdated view only an operator's failover acts. Null: the usual rules apply. */
function decideOutdated(one: Case): Decision | null {
  const { container, incarnations, observation, request } = one;
  const view = observation.clusters[incarnations.current?.cluster ?? ''];
  const entry = outdatedAt(view, incarnations.current);
  if (view === undefined || entry === undefined) {
    // The advice of any other gate would be refused.
    const isDown = one.verdict.kind === 'unhealthy' && brakesOf(one).maintenance === null;
    const held = isDown ? outdatedGate(observation, incarnations.current) : null;
    return held === null ? null : blocked(one, [held], held);
  }
  if (request?.mode === 'by-hand') return withStop(decideCurrent(afterStop(one)), one);
  // This decision only shows what the command would do, so it reserves nothing for the others.
  const recovery = decideCurrent({
    ...afterStop(one),
    request: { container: container.name, mode: 'by-hand', despitePause: true },
    reserved: promised(observation, one.underWay),
    chosen: new Map(),
  });
  const gate = recoveryGate(one, view, entry, recovery);
  return blocked(one, [gate], gate);
}

function decideCurrent(one: Case): Decision {
  const { container, verdict, record, request } = one;
  const brakes = brakesOf(one);
  if (request !== undefined) {
    const flip = '`proxwarden unpause`, or add --despite-pause if this disturbs nobody';
    const held = brakes.pause === null || request.despitePause === true ? [] : [{ ...brakes.pause, flip }];
    return acting(one, [modeGate(container), ...held, ...safetyGates(one), ...hiddenGates(one)]);
  }
  switch (verdict.kind) {
    case 'healthy':
      return moveAfterOutages(one) ?? quiet(one, 'none', verdict.reason);
    case 'stopped-by-hand':
      return verdict.until === undefined
        ? quiet(one, 'none', `${verdict.reason}: left alone`)
        : (startAfterBoot(one) ?? quiet(one, 'wait', verdict.reason));
    case 'inconclusive':
      return quiet(one, 'wait', verdict.reason);
    case 'unhealthy':
      break;
  }
  if (brakes.maintenance !== null)
    return {
      ...quiet(one, 'wait', `${brakes.maintenance.evidence}: left alone (${verdict.reason})`),
      gates: [brakes.maintenance],
    };
  const booted = startAfterBoot(one);
  if (booted !== null) return booted;
  if (record.failures < container.failureThreshold)
    return quiet(
      one,
      'wait',
      `${record.failures} of ${container.failureThreshold} consecutive failures: ${verdict.reason}`,
    );
  const grace = graceGate(one);
  if (grace !== null) return waiting(one, [grace], grace);
  if (container.mode === 'observe')
    return quiet(one, 'none', `down, and mode: observe never acts: ${verdict.reason}`);
  const gates = unaskedGates(one);
  const mayStart = gates.every((gate) => gate.ok || ruleOf(gate).allowsStartInPlace === true);
  const why = mayStart ? startWhereItIs(one) : null;
  const start = why === null ? null : { ...quiet(one, 'start', why), gates: gates.filter(({ ok }) => ok) };
  const stuck = gates.find((g) => !g.ok && g.waits !== true) ?? gates.find((g) => !g.ok);
  if (stuck?.waits === true) return start ?? waiting(one, gates, stuck);
  if (stuck !== undefined) return start ?? blocked(one, gates, stuck);
  const inPlace = startInPlace(one);
  if (inPlace !== null) return { ...quiet(one, inPlace.kind, inPlace.why), gates };
  const answers = answersGate(one);
  if (answers !== null) return blocked(one, [...gates, answers], answers);
  const moved = acting(one, gates);
  return moved.kind === 'blocked' ? (start ?? moved) : moved;
}

/**
 * Starts a container after a boot of its node, in place of PVE's autostart, if the inventory leaves that to
 * ProxWarden. Nothing is moved, so failures need not be counted first.
 */
function startAfterBoot(one: Case): Decision | null {
  const why = afterBoot(one.container, one.incarnations.current, one.record, one.observation);
  if (why === null) return null;
  const gates = unaskedGates(one).filter((gate) => ruleOf(gate).allowsStartAfterBoot !== true);
  // If a gate fails, people are told when the failures have been counted.
  return gates.every((g) => g.ok) ? { ...quiet(one, 'start', why), gates } : null;
}

/**
 * Moves a container that answers, but has been down again and again. While its node is up, nothing has to be proven
 * and nothing is lost, so it is moved once a day, unless anything speaks against it.
 */
function moveAfterOutages(one: Case): Decision | null {
  const { container, record, now } = one;
  const why = worthAMove(record);
  if (why === null || container.mode !== 'protect' || failoversWithinDay(record, now).length > 0) return null;
  const gates = unaskedGates(one);
  if (!gates.every(({ ok }) => ok)) return null;
  const decision = acting(one, gates);
  return decision.action?.sourceAlive === true && decision.action.fence.length === 0
    ? {
        ...decision,
        verdict: { ...decision.verdict, reason: `it answers now, and was ${why}` },
      }
    : null;
}

function acting(one: Case, gates: readonly Gate[]): Decision {
  const stuck = gates.find((g) => !g.ok);
  if (stuck !== undefined) return blocked(one, gates, stuck);
  const outcome = decideBesideKept(one);
  const spared = one.brakesOff === true ? null : fenceGate(one, outcome.action?.fence ?? []);
  const all = [...gates, ...outcome.gates, ...(spared === null ? [] : [spared])];
  const bad = all.find((g) => !g.ok && g.waits !== true) ?? all.find((g) => !g.ok);
  // The gate opens after a while, so nobody is needed. A person who asks now is told the reason.
  if (bad?.waits === true && one.request === undefined)
    return { ...waiting(one, all, bad), rejected: [...outcome.rejected] };
  if (bad !== undefined || outcome.action === null)
    return {
      ...blocked(one, all, bad ?? fail('action', 'nothing can be done', null)),
      rejected: [...outcome.rejected],
    };
  // This also holds for a failover that waits: its room is reserved, and the others of its `keepApart` groups avoid
  // its node.
  one.chosen.set(one.container.name, outcome.action.target);
  const wait = turnGate(one, outcome.action);
  if (wait !== null) return { ...waiting(one, [...all, wait], wait), rejected: [...outcome.rejected] };
  return {
    ...quiet(one, 'failover', outcome.why),
    gates: all,
    rejected: [...outcome.rejected],
    action: outcome.action,
  };
}

/**
 * The gate for the queue of restores: failovers of other runs may come first. A person's wish, or a failover that has
 * begun, waits for nobody.
 */
function turnGate(
  { container, inventory, underWay, request, target }: Case,
  action: FailoverAction,
): Gate | null {
  // A failover that restores nothing needs no place in the queue.
  if (request !== undefined || target !== undefined || action.standby !== undefined) return null;
  const { cluster, backup } = container;
  const mayBegin = preparesAhead(action) ? beginOf : turnOf;
  const why = mayBegin(inventory.limits, underWay, action.target, `${cluster}/${backup.storage}`);
  return why === null ? null : fail('turn', why, 'the next run goes on');
}

function blocked(one: Case, gates: readonly Gate[], stuck: Gate): Decision {
  return stopAt(quiet(one, 'blocked', ''), 'blocked', stuck, gates);
}

function waiting(one: Case, gates: readonly Gate[], stuck: Gate): Decision {
  return stopAt(quiet(one, 'wait', ''), 'wait', stuck, gates);
}

function quiet({ container, verdict, incarnations }: Case, kind: Decision['kind'], why: string): Decision {
  return {
    container: container.name,
    kind,
    why,
    verdict,
    current: incarnations.current,
    gates: [],
    rejected: [],
    action: null,
  };
}
