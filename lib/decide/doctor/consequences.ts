/**
 * Predicts what would happen to each container if its node died, its service hung or the network split. `decide` itself judges
 * supposed observations. Where it blocks, the suggested remedies are tried on the same observation, until it goes on or no
 * command of a person helps. Pure.
 */
import type { Container, Inventory } from '../../model/inventory.ts';
import { assess, decide } from '../decide.ts';
import type { Decision, FailoverAction, Gate } from '../../model/decision.ts';
import { isLeftAlone } from '../health/stopped-by-hand.ts';
import { mend, onItsWord } from './by-hand.ts';
import { onItsWay } from '../target/restore-slots.ts';
import { withTimes, type Back } from './back.ts';
import type { Facts } from './facts.ts';
import { withLosses } from './loss.ts';
import { voteAgain } from './third-vote.ts';
import {
  downNow,
  nodeCutOff,
  nodeDead,
  runnerCutOff,
  serviceDead,
  whereabouts,
  type Supposed,
} from './suppose.ts';
import { ruleOf } from '../../model/gate-rules.ts';

export type EventKind = 'node-dies' | 'service-dies' | 'node-cut-off' | 'runner-cut-off';

export interface Consequence {
  readonly cluster: string;
  readonly event: EventKind;
  /** The node that dies or is cut off; for other events, the container's node. */
  readonly node: string;
  /** The node is not in a cluster. */
  readonly standalone: boolean;
  /** The node is down already, so this is about its containers now. */
  readonly isDown: boolean;
  /** Other nodes of its cluster that are offline now. */
  readonly offline: readonly string[];
  /** The step that makes the cluster's QDevice vote again; null: there is none, or it votes. */
  readonly voteAgain: string | null;
  readonly container: string;
  /**
   * `automatic`: it is failed over. `by-hand`: it is failed over after the `commands`. `nothing`: nothing needs to be done, or
   * nothing may be. `blocked`: no command helps.
   */
  readonly outcome: 'automatic' | 'by-hand' | 'nothing' | 'blocked';
  /** All its checks ask the API. If no other node reaches its node, nobody can ask them, though the service may answer. */
  readonly askedByApi: boolean;
  /** The container is first started or restarted on its own node. */
  readonly restarts: boolean;
  readonly decision: Decision;
  /** The action in the end; null: there is none. */
  readonly action: FailoverAction | null;
  /** The copy is started on the cluster's word alone (P1), so after a partition the original runs on beside it. */
  readonly twoCopies: boolean;
  /** The commands to type, in this order. */
  readonly commands: readonly string[];
  /** One of the commands confirms that the node is powered off. */
  readonly needsConfirmation: boolean;
  /** The gate that blocks: the first one, or the last one that no command opens. */
  readonly stuck: Gate | null;
  /**
   * When the container is back after the death of its node; absent: it isn't, nothing has been measured, or this is about
   * another event.
   */
  readonly back?: Back;
  /**
   * The most data, as milliseconds of work, that is lost when the node dies; absent: the container isn't back, or no backup is
   * scheduled.
   */
  readonly worstLossMs?: number;
}

const MANY = 100_000;

/**
 * The consequences by cluster and event, in the containers' order. Containers that are nowhere, or never acted on, are left out.
 * Those that somebody has stopped have only one: they stay off when their node dies.
 */
export function consequences(
  inventory: Inventory,
  facts: Facts,
  only?: ReadonlySet<string>,
): readonly Consequence[] {
  // The limits on simultaneous failovers have a finding of their own, so each container is judged without them.
  const unlimited = {
    ...inventory,
    limits: {
      failoversPerRun: MANY,
      failoversPerHour: MANY,
      restoresPerNode: MANY,
      restoresPerStorage: MANY,
    },
  };
  const where = whereabouts(inventory, facts);
  const off = new Set(
    assess(inventory, facts.observation, facts.state).flatMap(({ container, verdict }) =>
      isLeftAlone(verdict) ? [container.name] : [],
    ),
  );
  const found: Consequence[] = [];
  for (const cluster of Object.keys(facts.clusters)) {
    const all = Object.values(inventory.containers).filter(
      (c) => c.mode === 'protect' && where.get(c.name)?.cluster === cluster && (only?.has(c.name) ?? true),
    );
    const here = all.filter(({ name }) => !off.has(name));
    const nodes = [...new Set(all.map((c) => where.get(c.name)?.node ?? ''))].toSorted();
    const of = (node: string): Container[] => here.filter((c) => where.get(c.name)?.node === node);
    const down = downNow(facts.observation.clusters[cluster]);
    const up = nodes.filter((node) => !down.includes(node));
    for (const node of nodes) {
      const stopped = all.filter(({ name }) => off.has(name) && where.get(name)?.node === node);
      found.push(
        ...ask(unlimited, facts, 'node-dies', node, of(node), nodeDead(unlimited, facts, cluster, node)),
        // The death changes nothing for them, so the decision is today's.
        ...(stopped.length === 0 ? [] : ask(unlimited, facts, 'node-dies', node, stopped, facts)),
      );
    }
    for (const container of here.filter((c) => up.includes(where.get(c.name)?.node ?? '')))
      found.push(serviceOf(unlimited, facts, container, where.get(container.name)?.node ?? ''));
    for (const node of up)
      found.push(
        ...ask(unlimited, facts, 'node-cut-off', node, of(node), nodeCutOff(unlimited, facts, cluster, node)),
      );
    for (const node of up)
      found.push(...ask(unlimited, facts, 'runner-cut-off', node, of(node), runnerCutOff(unlimited, facts)));
  }
  return withLosses(inventory, facts, withTimes(inventory, facts, found));
}

/** The consequences without people's brakes. `found`: those with them. */
export function withoutBrakes(
  inventory: Inventory,
  facts: Facts,
  found: readonly Consequence[],
): readonly Consequence[] {
  const isBrake = (gate: Gate): boolean => !gate.ok && ruleOf(gate).isBrake === true;
  if (!found.some(({ decision }) => decision.gates.some(isBrake))) return found;
  const { observation, state } = facts;
  const clusters = Object.fromEntries(
    Object.entries(observation.clusters).map(
      ([name, view]) =>
        [name, { ...view, nodes: view.nodes.map((node) => ({ ...node, maintenance: false })) }] as const,
    ),
  );
  return consequences(inventory, {
    ...facts,
    observation: { ...observation, clusters },
    state: { ...state, paused: null, maintenance: {} },
  });
}

function serviceOf(inventory: Inventory, facts: Facts, container: Container, node: string): Consequence {
  // A container that fails alone doesn't compete with the others, and says nothing about the runner's network.
  const alone = { ...inventory, containers: { [container.name]: container } };
  const after = (restarted: boolean): Consequence => {
    const [found] = ask(
      alone,
      facts,
      'service-dies',
      node,
      [container],
      serviceDead(alone, facts, container, restarted),
      inventory.containers,
    );
    if (found === undefined) throw new Error(`no decision on ${container.name}`);
    return found;
  };
  const first = after(false);
  const restarts = first.decision.kind === 'restart' || first.decision.kind === 'start';
  return restarts ? { ...after(true), restarts } : first;
}

/** Decides on all containers together, as a run does, since they compete for the same memory. */
function ask(
  inventory: Inventory,
  facts: Facts,
  event: EventKind,
  node: string,
  containers: readonly Container[],
  supposed: Supposed,
  neighbours = inventory.containers,
): Consequence[] {
  const decisions = decide({
    inventory,
    neighbours,
    observation: supposed.observation,
    state: supposed.state,
    now: facts.at,
    busy: new Map(),
    underWay: [],
  });
  // Each container takes room that later ones can't have, even if a person moves it.
  const taken = decisions.flatMap(({ action }) => (action === null ? [] : [onItsWay(action)]));
  const found = new Map<string, Consequence>();
  const asked = new Map(containers.map((container) => [container.name, container]));
  for (const decision of decisions) {
    const container = asked.get(decision.container);
    if (container === undefined) continue;
    const cluster = decision.current?.cluster ?? container.cluster;
    const { standalone = false, nodes = [] } = facts.observation.clusters[cluster] ?? {};
    const offline = nodes.flatMap((one) => (one.online || one.name === node ? [] : [one.name]));
    const common = {
      cluster,
      event,
      node,
      standalone,
      isDown: downNow(facts.observation.clusters[cluster]).includes(node),
      offline,
      voteAgain: voteAgain(facts.clusters[cluster] ?? { qdevice: null }),
      container: container.name,
      askedByApi: container.checks.length > 0 && container.checks.every((check) => 'container' in check),
      restarts: false,
    };
    // If a node's death leaves no quorum, it looks like trouble of the runner, and the obstacles of a failover by hand say
    // more.
    const stands =
      isLeftAlone(decision.verdict) ||
      (decision.kind !== 'blocked' && (event !== 'node-dies' || decision.kind === 'failover'));
    if (stands) {
      found.set(container.name, {
        ...common,
        outcome: decision.kind === 'failover' ? 'automatic' : 'nothing',
        decision,
        action: decision.action,
        twoCopies: onItsWord(decision),
        commands: [],
        needsConfirmation: false,
        stuck: null,
      });
      continue;
    }
    const mended = mend(
      { inventory, neighbours, underWay: taken },
      facts,
      container,
      node,
      supposed,
      decision,
    );
    if (mended.action !== null) taken.push(onItsWay(mended.action));
    found.set(container.name, { ...common, ...mended });
  }
  return containers.flatMap(({ name }) => found.get(name) ?? []);
}
