/** Describes problems with the cluster views for operators. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import { unknownQuorumAt } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { newTokenStep } from '../../model/cluster/token-advice.ts';
import type { Decision } from '../../model/decision.ts';
import { clusterSuffix } from '../../model/fragments.ts';
import type { State } from '../../model/state/state.ts';
import { onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, textOf, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { DAY_MS } from '../../util/units.ts';
import { outdatedText } from '../copies/outdated-view.ts';
import { ifFailed } from '../remedies/failed-node.ts';
import { continueManually } from '../remedies/safeguards.ts';
import { bootOrder, type BootOrder } from './boot-order.ts';
import { clusterDownAlert, stalledNodes, type ClusterDownInput } from './cluster-down.ts';
import { reconnectAdvice, isolatedNodes } from './disagreement.ts';

const POWER_ON_ADVICE = 'power on the nodes that do not respond, or check their network';
/** A two-node cluster can continue without the failed node. Conditions apply, so this refers to the runbook. */
const TWO_NODE_ADVICE = '. If the other node has failed permanently, see docs/two-nodes.md';

const REBOOT_MS = 600_000;

/** `sight`: a cluster is wholly or partly unreachable; `fault`: ProxWarden itself has failed at something. */
export interface PollProblem {
  readonly kind: 'sight' | 'fault';
  readonly text: string;
  /** The cluster whose view is incomplete. */
  readonly cluster?: string;
  /** The guest whose operation is waiting, so that the problem belongs in that guest's alert. */
  readonly container?: string;
  /** The cluster has lost quorum or rejects the token, so no guest can be recovered. This host's own network is not the cause. */
  readonly urgent?: true;
  /** A node responds, but too slowly to report its quorum. */
  readonly isQuorumUnknown?: true;
  /** The nodes on which no API responds, although at least one of them runs. */
  readonly withoutApi?: string;
  /** The operator's first step. */
  readonly next?: Advice;
}

export function internalProblem(text: string): PollProblem {
  return { kind: 'fault', text };
}

/** The problem on one line. */
export function problemText({ text, next }: PollProblem): string {
  return next === undefined ? text : `${text} → ${textOf(next)}`;
}

type VisibilityInput = ClusterDownInput & {
  readonly state: Pick<State, 'clusters' | 'silent' | 'maintenance' | 'nodeStops'>;
};

/** Whether any incomplete view has a problem to report. */
export function hasViewProblems(observation: Observation): boolean {
  return incompleteViews(observation, []).some(({ problems }) => problems.length > 0);
}

/** Why views are incomplete, as sentences. A node that is simply down is not reported here. */
export function viewProblems(known: VisibilityInput): string[] {
  return visibilityProblems(known, []).map(problemText);
}

export function visibilityProblems(known: VisibilityInput, decisions: readonly Decision[]): PollProblem[] {
  return incompleteViews(known.observation, decisions).flatMap((view) => {
    const unknown = unknownQuorumProblem(view) ?? stalledApiProblem(known, view);
    if (unknown !== null) return [unknown];
    const clusterDown = clusterDownAlert(known, view);
    const order = bootOrder(known.state, view);
    const first = firstStep(known, view, order);
    const own = first === null ? (view.manualStep ?? null) : withManualStep(first, view);
    const next = clusterDown === null ? own : (order?.next ?? clusterDown.next);
    const isDown = clusterDown !== null || reportsNoQuorum(view, decisions);
    const isUrgent = (isDown && !isOutageExpected(known, view)) || isTokenRejected(known, view);
    const manual = order === null ? manualVotesAdvice(known, view) : null;
    if (manual !== null) {
      const text = withClusterPrefix(
        view,
        `${view.awaitsVotes?.node} has no quorum without ${view.awaitsVotes?.other}`,
      );

      return [
        { kind: 'sight', cluster: view.cluster, text, ...(isUrgent ? { urgent: true } : {}), next: manual },
      ];
    }

    return (clusterDown === null ? view.problems : [clusterDown.text]).map(
      (text, index, all): PollProblem => ({
        kind: 'sight',
        cluster: view.cluster,
        text: withClusterPrefix(view, text),
        ...(isUrgent ? { urgent: true } : {}),
        ...(index === all.length - 1 && next !== null ? { next } : {}),
      }),
    );
  });
}

/** Null unless only an operator can restore the quorum of one of two nodes. */
export function manualVotesAdvice(
  { inventory }: Pick<VisibilityInput, 'inventory'>,
  view: ClusterView,
): Advice | null {
  const check = `check the power and network cable of ${view.awaitsVotes?.other}`;
  return ifFailed(advice`${check}. If it has failed, ${continueManually(inventory, view)}`);
}

function unknownQuorumProblem(view: ClusterView): PollProblem | null {
  const at = unknownQuorumAt(view.endpoints);
  if (at === undefined) return null;
  return {
    kind: 'sight',
    cluster: view.cluster,
    text: withClusterPrefix(view, view.problems.join('; ')),
    next: `check the load of ${at.node ?? at.endpoint}; failovers wait, and then continue automatically`,
    isQuorumUnknown: true,
  };
}

/** A node on which ProxWarden runs has power, so it needs no advice about power. */
function stalledApiProblem(known: VisibilityInput, view: ClusterView): PollProblem | null {
  const nodes = listed(stalledNodes(known, view));
  if (nodes === '') return null;
  return {
    kind: 'sight',
    cluster: view.cluster,
    text: withClusterPrefix(view, `no API responds, although ProxWarden is running on ${nodes}`),
    next: toRun(onNode(stalledNodes(known, view), shellStep('systemctl restart pveproxy pvedaemon', 'none'))),
    withoutApi: listed(view.nodes.map(({ name }) => name)),
    ...(isOutageExpected(known, view) ? {} : { urgent: true }),
  };
}

/** Whether the cluster's own nodes report that. The guests of a failed one of two nodes have their own alerts. */
function reportsNoQuorum(
  { cluster, endpoints, leftAlone }: ClusterView,
  decisions: readonly Decision[],
): boolean {
  if (decisions.some(({ current }) => current?.cluster === cluster && current.node === leftAlone?.other))
    return false;
  const responding = endpoints.filter(({ ok }) => ok);
  return responding.length > 0 && responding.every(({ quorate }) => !quorate);
}

/** Whether an operator is working on the cluster. Each reboot of one of two nodes takes the quorum away. */
export function isOutageExpected(
  { state }: Pick<VisibilityInput, 'state'>,
  { cluster, at }: ClusterView,
): boolean {
  const isHere = (place: string): boolean => place.startsWith(`${cluster}/`);
  return (
    Object.keys(state.maintenance).some(isHere) ||
    Object.entries(state.nodeStops).some(
      ([place, { seenAt, backAt }]) => isHere(place) && backAt === null && Math.abs(at - seenAt) < REBOOT_MS,
    )
  );
}

/** Whether quorum is lost only because nodes in maintenance are off. A maintenance without an end counts for a day. */
export function isQuorumLossPlanned(
  { clusters, maintenance, ownNode }: Pick<State, 'clusters' | 'maintenance' | 'ownNode'>,
  { cluster, endpoints, quorate, standalone, at }: ClusterView,
): boolean {
  const present = new Set([ownNode?.name, ...endpoints.flatMap(({ online }) => online)]);
  const absent = (clusters[cluster]?.nodes ?? []).filter(({ name }) => !present.has(name));
  const isPlanned = ({ name }: { readonly name: string }): boolean => {
    const entry = maintenance[nodeKey({ cluster, node: name })];
    return entry !== undefined && at < (entry.until ?? entry.since + DAY_MS);
  };
  return !quorate && !standalone && absent.length > 0 && absent.every(isPlanned);
}

function isTokenRejected(
  { inventory }: Pick<VisibilityInput, 'inventory'>,
  { cluster, endpoints }: ClusterView,
): boolean {
  const isRejected = endpoints.some(({ failure }) => failure === 'auth') && !endpoints.some(({ ok }) => ok);
  return isRejected && inventory.clusters[cluster]?.credentials.kind === 'token';
}

/** The advice for a cluster that rejects the token, or that has no quorum although some nodes have power. */

function firstStep(
  { state, inventory }: VisibilityInput,
  view: ClusterView,
  order: BootOrder | null,
): Advice | null {
  const { via, endpoints, bootedAlone, cluster } = view;
  if (via !== null || bootedAlone?.mayGoOn === true) return null;
  if (isTokenRejected({ inventory }, view))
    return advice`if the token is lost or has expired, run ${newTokenStep(cluster)}`;
  if (!endpoints.some(({ ok, failure, silent }) => ok || (failure === 'network' && silent !== true)))
    return null;
  if (order !== null) return order.next;
  if (!endpoints.some(({ silent }) => silent === true))
    return isolatedNodes(view).length > 0 ? reconnectAdvice(view) : null;
  return `${POWER_ON_ADVICE}${state.clusters[cluster]?.nodes.length === 2 ? TWO_NODE_ADVICE : ''}`;
}

function incompleteViews({ clusters }: Observation, decisions: readonly Decision[]): ClusterView[] {
  // A planned action already restores quorum on the surviving node.
  const recovering = new Set(
    decisions.flatMap(({ action }) => (action?.lowerVotes === undefined ? [] : [action.from.cluster])),
  );
  return Object.values(clusters).filter(
    (view) => view.via === null || (view.leftAlone !== undefined && !recovering.has(view.cluster)),
  );
}

/** The copies that outdated views lack, one sentence each. A poll reports them as decisions instead. */
export function outdatedProblems({ clusters }: Observation): string[] {
  return Object.values(clusters).flatMap((view) =>
    (view.outdated ?? []).map((entry) => `${entry.container}: ${outdatedText(view, entry)}`),
  );
}

/**
 * Problems with individual endpoints of clusters that are reachable through others. They merit only a line of output.
 */
export function endpointProblems(observation: Observation): string[] {
  return Object.values(observation.clusters).flatMap((view) =>
    view.via === null
      ? []
      : view.endpoints
          .filter((e) => !e.ok)
          .map((e) => withClusterPrefix(view, e.error ?? `${e.endpoint} does not respond`)),
  );
}

/** Prefixes `cluster home: …`, and removes the cluster's name after each address. */
function withClusterPrefix({ cluster }: { readonly cluster: string }, problem: string): string {
  return `cluster ${cluster}: ${problem.replaceAll(clusterSuffix(cluster), '')}`;
}

/** Adds how an operator can continue with the node that has no quorum. */
export function withManualStep(first: Advice, view: ClusterView | undefined): Advice {
  return view?.manualStep === undefined ? first : advice`${first}. Or, ${view.manualStep}`;
}
