/**
 * Decides whether a node of two that runs ProxWarden itself may continue alone. It cannot tell a failure of the other
 * node from a partition, so an operator always confirms. Pure.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { SAME_BOOT_MS } from '../../model/cluster/two-node.ts';
import type { Cluster, Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { nodesThatMissedFailover } from '../copies/outdated-view.ts';
import { canaryShortfall } from '../nodes/canaries.ts';
import { reconnectAdvice } from '../nodes/disagreement.ts';
import { hasResponded, responseFrom, stepAgainstResponse } from '../proof/failed-reads.ts';
import { failOver, ifFailed, unplug } from '../remedies/failed-node.ts';
import { lowerVotes } from '../remedies/safeguards.ts';

/** The time from a booting node's first response until it has joined its cluster. */
const REJOIN_MS = 3 * MINUTE_MS;

export interface TwoNodes {
  readonly cluster: string;
  /** This host. */
  readonly node: string;
  readonly other: string;
}

export interface Refusal {
  readonly why: string;
  /** The part of `why` that belongs in the log. */
  readonly errors?: string;
  readonly next: Advice;

  /** Only the network of this node is in doubt, so an operator at a terminal may still confirm. */
  readonly needsTerminal?: true;
}

export function twoNodesOf({ clusters }: Pick<State, 'clusters'>, node: string): TwoNodes | null {
  for (const [cluster, { nodes }] of Object.entries(clusters)) {
    const [other, third] = nodes.filter(({ name }) => name !== node);
    if (nodes.length === 2 && other !== undefined && third === undefined)
      return { cluster, node, other: other.name };
  }
  return null;
}

/** Why the inventory does not let a confirmation lower the votes; null: it does. */
export function whyVotesStay(cluster: Cluster | undefined): string | null {
  if (cluster?.neverLowersVotes === true) return 'the inventory sets `lowerVotes: never`';
  return cluster?.shell == null ? 'the inventory has no `shell: local`' : null;
}

/** Null: nothing shows that this node has missed a failover. */
export function outdatedRefusal(state: State, { cluster, node, other }: TwoNodes): Refusal | null {
  const missed = Object.entries(state.containers).flatMap(([name, record]) =>
    record.current?.cluster === cluster && nodesThatMissedFailover(record, state).includes(node)
      ? [name]
      : [],
  );
  if (missed.length === 0) return null;
  return {
    why: `${node} is outdated, because ${other} has a newer copy of ${listed(missed)}`,
    next: `power on ${other}. If it has failed permanently, see docs/two-nodes.md`,
  };
}

/** Whether the node responds again, and has not had the time to join. The network returns before the quorum. */
export function isReturning(
  { observation, state }: Pick<Situation, 'observation' | 'state'>,
  peer: Target,
): boolean {
  const backAt = (state.silent[nodeKey(peer)] ?? state.returned?.[nodeKey(peer)])?.at ?? -Infinity;
  return hasResponded(observation, peer) && Math.abs(observation.at - backAt) < REJOIN_MS;
}

/** Why a confirmation would not be accepted now; null: it would. */
export function loneRefusal(situation: Omit<Situation, 'now'>, nodes: TwoNodes): Refusal | null {
  const { inventory, observation, state } = situation;
  const { cluster, node, other } = nodes;
  const view = observation.clusters[cluster];
  const peer = { cluster, node: other };
  const response = responseFrom(peer, situation, new Set());
  const forbidden = whyVotesStay(inventory.clusters[cluster]);
  const steps =
    forbidden === null || view === undefined
      ? advice`${unplug(situation, peer)}, then ${failOver(situation, peer, { runOn: node })}`
      : advice`${lowerVotes(view, nodes)}${advice`. To recover its guests, ${failOver(situation, peer, { runOn: node })}` ?? ''}`;
  const check = reconnectAdvice(view);
  const step = stepAgainstResponse(peer, situation, new Set());
  const first = step === null ? '' : advice`${step}, `;
  const next = ifFailed(advice`${check}. To continue without ${other}, ${first}${steps}`) ?? check;
  const outdated = outdatedRefusal(state, nodes);
  if (outdated !== null) return outdated;
  if (isReturning(situation, peer))
    return {
      why: `${other} has just responded again, and may be booting`,
      next: advice`wait ${formatDuration(REJOIN_MS)} for the quorum, then run ${proxwarden('status')}`,
    };
  if (response !== null) return { why: response, next };
  if (view?.hasWeightedVotes === true) return weightedVotesRefusal(situation, view, nodes);
  if (view?.leftAlone === undefined)
    return { ...whyNoView(view, cluster), next: `power on ${other}, or check its network` };
  if (forbidden !== null) return { why: forbidden, next: `power on ${other}, or see docs/two-nodes.md` };
  const lost = canaryShortfall(inventory, observation, cluster, { state });
  return lost === null
    ? null
    : {
        why: `only ${lost.count} of ${lost.total} canaries respond, so ${node} may be the one that is disconnected`,
        needsTerminal: true,
        next,
      };
}

/** A node that responds has one reason. Otherwise the problems are the errors of failed reads. */
function whyNoView(view: ClusterView | undefined, cluster: string): Pick<Refusal, 'why' | 'errors'> {
  if (view === undefined) return { why: `${cluster} has no guests` };
  const problems = view.problems.join('; ');
  if (view.problems.length === 1 && view.endpoints.some(({ ok }) => ok)) return { why: problems };
  return { why: `the state of the cluster cannot be read: ${problems}`, errors: `: ${problems}` };
}

/** Only the operator can lower the votes, so the question of `needsAttestation` is part of the advice. */
function weightedVotesRefusal(
  situation: Omit<Situation, 'now'>,
  view: ClusterView,
  nodes: TwoNodes,
): Refusal {
  const { cluster, node, other } = nodes;
  const next = `power on ${other}`;
  const steps = advice`${next}. If it has failed, and has not taken over guests while ${node} was off, ${lowerVotes(view, nodes)}, then ${failOver(situation, { cluster, node: other }, { runOn: node })}`;
  return {
    why: 'ProxWarden does not lower the votes, because the nodes do not have one vote each',
    next: ifFailed(steps) ?? next,
  };
}

export function hasRebooted({ ownNode }: State, bootedAt: number): boolean {
  return Math.abs(bootedAt - (ownNode?.quorum?.bootedAt ?? Infinity)) > SAME_BOOT_MS;
}

/** Whether the other node may have had quorum alone while this one was off. Only an operator can know that. */
export function needsAttestation(state: State, bootedAt: number): boolean {
  return hasRebooted(state, bootedAt) && state.ownNode?.quorum?.online.length !== 1;
}

/** The guests of an isolated node that should be running there, and did not pass their last checks. */
export function ownGuestsDown({ containers, ownNode }: State): string[] {
  return Object.entries(containers).flatMap(([name, { current, verdict, stoppedByHand }]) =>
    current !== null &&
    current.node === ownNode?.name &&
    verdict?.kind !== 'healthy' &&
    stoppedByHand === null
      ? [name]
      : [],
  );
}

/** Those that quorum would start: after a boot, or because an interrupted operation has stopped them (`busy`). */
export function guestsAwaitingQuorum(
  { state, observation }: Pick<Situation, 'state' | 'observation'>,
  cluster: string,
  busy: ReadonlyMap<string, string>,
): string[] {
  const survivor = observation.clusters[cluster]?.leftAlone;
  if (survivor === undefined) return [];
  return ownGuestsDown(state).filter((name) => busy.has(name) || hasRebooted(state, survivor.bootedAt));
}
