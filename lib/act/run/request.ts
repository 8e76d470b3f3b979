/** Decides on a person's request, from a fresh look. */
import { assess, decide } from '../../decide/decide.ts';
import type { Assessment } from '../../decide/case.ts';
import { homeOf, wantedGate } from '../../decide/copies/home.ts';
import { incarnationKey } from '../../decide/copies/names.ts';
import type { Observation } from '../../model/observation.ts';
import { decideSeveral, downOn } from '../../decide/several.ts';
import type { Decision, Gate, Request } from '../../model/decision.ts';
import { BlockedError, InputError } from '../../errors.ts';
import type { Container, Target } from '../../model/inventory.ts';
import type { State } from '../../model/state.ts';
import { busyContainers } from '../operation/running.ts';
import type { ActContext } from '../operation/context.ts';
import { withDroppedSettings } from '../../decide/copies/dropped-settings.ts';
import { incarnationsOf } from '../../decide/copies/incarnations.ts';
import { ownVmidAt } from '../copy/own-vmid.ts';
import { foldObservation } from './update-state.ts';
import { observe } from '../../observe/observe.ts';
import { observeAllClosely, observeClosely } from '../operation/observe-closely.ts';
import { stopAt } from '../../decide/gate.ts';

/** The decision on a request. Throws InputError for a container that is `mode: off`. */
export async function decideRequest(
  context: ActContext,
  container: Container,
  request: Request,
): Promise<Decision> {
  return decideOn(context, container, await look(context, container, request.backup?.volid), request);
}

export interface WayHome {
  /** The current copy: `pve1/101@0`. */
  readonly current: string;
  readonly home: Target;
  /** Null: the container is at home already. */
  readonly decision: Decision | null;
}

/** Decides on the way home. Throws BlockedError when the container's home is not known, InputError for `mode: off`. */
export async function decideFailback(context: ActContext, container: Container): Promise<WayHome> {
  const seen = await look(context, container);
  const way = wayHome(container, assess(context.inventory, seen.observation, seen.state), seen.observation);
  const decision = await decideOn(context, container, seen, homewards(way));
  return { current: way.current, home: way.home, decision: way.isThere ? null : withHome(decision, way) };
}

/**
 * Decides on the way home of several containers, by priority, without those that are there already. Throws as `decideFailback`
 * does, before anything is done.
 */
export async function decideFailbacks(
  context: ActContext,
  containers: readonly Container[],
): Promise<{ readonly atHome: readonly string[]; readonly decisions: readonly Decision[] }> {
  const seen = await lookAtAll(context, containers);
  const assessments = assess(context.inventory, seen.observation, seen.state);
  const ways = containers.map((container) => wayHome(container, assessments, seen.observation));
  const away = new Map(ways.filter(({ isThere }) => !isThere).map((way) => [way.container.name, way]));
  const wishes = [...away.values()].map((way) => [way.container, homewards(way)] as const);
  const decisions = await decideAll(context, seen, wishes);
  return {
    atHome: ways.filter(({ isThere }) => isThere).map(({ container }) => container.name),
    decisions: decisions.map((decision) => {
      const way = away.get(decision.container);
      return way === undefined ? decision : withHome(decision, way);
    }),
  };
}

interface Way extends Omit<WayHome, 'decision'> {
  readonly container: Container;
  readonly isThere: boolean;
  /** The gate that says whether the container should go home now. */
  readonly wanted: Gate;
}

function wayHome(container: Container, assessments: readonly Assessment[], observation: Observation): Way {
  const { name } = container;
  const found = assessments.find((a) => a.container.name === name);
  if (found === undefined) throw new InputError(`${name} is mode: off`);
  const { incarnations, verdict } = found;
  const home = homeOf(container, incarnations, observation);
  if (home === null)
    throw new BlockedError(
      `${name}: which node is its home is not known: ${incarnations.current === null ? 'it is not seen in its cluster' : 'its original is gone'}`,
      {
        hint: `write \`home: NODE\` for ${name} in the inventory, or \`proxwarden failover ${name} --planned --to NODE\``,
      },
    );
  const { current } = incarnations;
  return {
    container,
    home,
    current: current === null ? '?' : incarnationKey(current),
    isThere: current?.cluster === home.cluster && current.node === home.node,
    wanted: wantedGate(container, verdict, home),
  };
}

function homewards({ container, home }: Way): Request {
  return { container: container.name, mode: 'planned', to: home };
}

function withHome(decision: Decision, { wanted }: Way): Decision {
  const gates = [...decision.gates, wanted];
  if (decision.kind !== 'blocked' && !wanted.ok) return stopAt(decision, 'blocked', wanted);
  const why = decision.kind === 'failover' ? `back home: ${decision.why}` : decision.why;
  return { ...decision, why, gates };
}

interface Seen {
  readonly observation: Observation;
  readonly state: State;
}

async function look(context: ActContext, container: Container, named?: string): Promise<Seen> {
  const observation = await observeClosely(context, container, { named });
  return { observation, state: await foldObservation(context, observation, { count: false }) };
}

async function decideOn(
  context: ActContext,
  container: Container,
  seen: Seen,
  request: Request,
): Promise<Decision> {
  const { inventory, runtime } = context;
  const { underWay } = busyContainers(context);
  const asked = await withOwnVmid(context, container, request, seen.observation);
  const [decision] = decide({
    inventory,
    ...seen,
    now: runtime.clock.now(),
    busy: new Map(),
    underWay,
    request: asked.request,
  });
  if (decision === undefined) throw new InputError(`${request.container} is mode: off`);
  return completed(context, decision, asked.gate, seen);
}

/** The decisions on the same request for several containers, by priority. Throws InputError for a container that is `mode: off`. */
export async function decideRequests(
  context: ActContext,
  wishes: readonly (readonly [Container, Request])[],
): Promise<Decision[]> {
  const containers = wishes.map(([container]) => container);
  return decideAll(context, await lookAtAll(context, containers), wishes);
}

async function lookAtAll(context: ActContext, containers: readonly Container[]): Promise<Seen> {
  const off = containers.find(({ mode }) => mode === 'off');
  if (off !== undefined) throw new InputError(`${off.name} is mode: off`);
  const observation = await observeAllClosely(context, containers);
  return { observation, state: await foldObservation(context, observation, { count: false }) };
}

async function decideAll(
  context: ActContext,
  { observation, state }: Seen,
  wishes: readonly (readonly [Container, Request])[],
): Promise<Decision[]> {
  const { inventory, runtime } = context;
  const asked = new Map<string, Awaited<ReturnType<typeof withOwnVmid>>>();
  for (const [container, request] of wishes)
    asked.set(container.name, await withOwnVmid(context, container, request, observation));
  const { busy, underWay } = busyContainers(context);
  return decideSeveral(
    { inventory, observation, state, now: runtime.clock.now(), busy, underWay },
    new Map([...asked].map(([name, { request }]) => [name, request])),
  ).map((decision) =>
    completed(context, decision, asked.get(decision.container)?.gate ?? null, { observation, state }),
  );
}

/** The containers that are down on a node, by a fresh look. */
export async function findDownOn(context: ActContext, target: Target): Promise<Container[]> {
  const { inventory, apis, runtime, signal, silences, state } = context;
  const observation = await observe({
    inventory,
    state: state.read(),
    apis,
    runtime,
    signal,
    silences,
    backups: false,
  });
  const seen = await foldObservation(context, observation, { count: false });
  return downOn(assess(inventory, observation, seen), observation, target, seen);
}

/** Gives a container that comes home its own vmid again, if that is possible. */
async function withOwnVmid(
  context: ActContext,
  container: Container,
  request: Request,
  observation: Observation,
): Promise<{ readonly request: Request; readonly gate: Gate | null }> {
  const { mode, to } = request;
  if (mode !== 'planned' || to === undefined) return { request, gate: null };
  const home = await ownVmidAt(context, container, to, observation);
  if (home === null) return { request, gate: null };
  return { request: home.own === null ? request : { ...request, ownVmid: home.own }, gate: home.gate };
}

/** Adds the gate about its vmid to a move, and the settings that the new copy will lack. */
function completed(
  { inventory }: ActContext,
  decision: Decision,
  gate: Gate | null,
  { observation, state }: Seen,
): Decision {
  const container = inventory.containers[decision.container];
  if (container === undefined || decision.kind !== 'failover') return decision;
  const incarnations = incarnationsOf(container, observation, state.containers[container.name]);
  const gates = gate === null ? decision.gates : [...decision.gates, gate];
  return withDroppedSettings({ ...decision, gates }, container, incarnations, observation);
}
