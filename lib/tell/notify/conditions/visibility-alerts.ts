/** The alert for clusters and guests that ProxWarden cannot see. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { lastBackupOf } from '../../../decide/backups/last-backups.ts';
import { missedBackupsText } from '../../../decide/backups/without-quorum.ts';
import { stoppingGate } from '../../../decide/gate.ts';
import { hasConnectivity } from '../../../decide/health/connectivity.ts';
import { bootOrder } from '../../../decide/nodes/boot-order.ts';
import { canaryRatio } from '../../../decide/nodes/canaries.ts';
import { isQuorumLossPlanned } from '../../../decide/nodes/view-problems.ts';
import { failOverIfFailed } from '../../../decide/remedies/lost-node.ts';
import { continueManually } from '../../../decide/remedies/safeguards.ts';
import { losslessRecovery } from '../../../decide/remedies/shared-disks.ts';
import { withFacts, type About } from '../../../model/about.ts';
import { isEndpointOfNode, nodeKey } from '../../../model/cluster/node-key.ts';
import { lacksStatistics } from '../../../model/cluster/node-online.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import { kindOf } from '../../../model/conditions.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { haveSameName, ownMember, peerOf } from '../../../model/inventory/mutual.ts';
import { onNode, shellStep } from '../../../model/steps/steps.ts';
import { advice, textOf } from '../../../util/advice.ts';
import { listed } from '../../../util/text.ts';
import { DAY_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';
import { failedNode, unlistedText } from './node-down.ts';

/** Brief network problems resolve on their own, so they are reported only after this time. */
export const ALERT_DELAY_MS = 600_000;
/** A switch restarts within this time, and a run per minute alerts in its second poll. */
export const QUORUM_ALERT_DELAY_MS = 45_000;
/** A node that is restoring guests may be slow for minutes. */
export const UNKNOWN_QUORUM_DELAY_MS = 300_000;

/** A node that has booted reports within this time. */
const STALLED_DELAY_MS = 180_000;

export function stalledNodeAlerts({ observation }: RunResult, inventory: Inventory): Alert[] {
  return Object.values(observation.clusters)
    .filter(({ cluster }) => inventory.mutual === undefined || cluster === ownMember(inventory)?.cluster)
    .flatMap(({ cluster, nodes }) =>
      nodes.filter(lacksStatistics).map(({ name }): Alert => ({
        key: `stalled ${cluster}/${name}`,
        container: null,
        text: `${name} responds, but reports no statistics. The usual cause is a hung mount, which can block backups and failovers there`,
        next: advice`fix or unmount any storage that hangs, then run ${onNode(name, shellStep('systemctl restart pvestatd', 'none'))}`,
        delayMs: STALLED_DELAY_MS,
        reminderMs: DAY_MS,
      })),
    );
}

/** The same alerts for cron's mail, once they are due. While the guests serve, nothing else in it shows the problem. */
export function stalledNodeWarnings({ needs }: RunResult['state']): string[] {
  return Object.entries(needs).flatMap(([key, { toldAt, dormant, text, next }]) =>
    kindOf(key) === 'stalled' && toldAt !== null && dormant !== true
      ? [[text, textOf(next)].join(' → ')]
      : [],
  );
}

/** One alert for loss of visibility, whether a cluster is unreachable or the observation is inconclusive. */
export function visibilityAlerts(
  { state, problems: all, decisions, observation, busy }: RunResult,
  inventory: Inventory,
): Alert[] {
  // If the surviving node of a two-node cluster lacks something, each blocked guest already has an alert with the fix.
  const general = all.filter(
    ({ container, cluster }) => container === undefined && !isReportedByPeer(inventory, observation, cluster),
  );
  const problems = general.filter(
    ({ cluster }) =>
      cluster === undefined ||
      observation.clusters[cluster]?.leftAlone === undefined ||
      !decisions.some(
        (decision) =>
          decision.kind === 'blocked' &&
          decision.current?.cluster === cluster &&
          stoppingGate(decision)?.gate === 'quorum',
      ),
  );
  // A cluster without quorum has a separate message. The state may also date from before that quorum returned.
  const hasVerdict = decisions.some(({ verdict }) => verdict.kind !== 'inconclusive');
  const isExplained = (all.length > 0 || hasVerdict || (busy?.size ?? 0) > 0) && hasConnectivity(observation);
  const texts = [
    ...(state.inconclusive === null || isExplained
      ? []
      : ['no service is reachable; check the network of the ProxWarden host']),
    ...problems.map(({ text }) => text),
  ];
  const next = problems.find((problem) => problem.next !== undefined)?.next;

  const isPlanned =
    problems.length === texts.length &&
    problems.every(({ cluster = '' }) => {
      const view = observation.clusters[cluster];
      return view !== undefined && isQuorumLossPlanned(state, view);
    });
  const delayMs = problems.some(({ urgent }) => urgent === true)
    ? QUORUM_ALERT_DELAY_MS
    : isQuorumUnknown({ problems })
      ? UNKNOWN_QUORUM_DELAY_MS
      : ALERT_DELAY_MS;
  const blind = state.inconclusive !== null || problems.some(({ kind }) => kind === 'sight');
  const about: About = blind ? aboutVisibility(state, observation, problems) : { kind: 'impaired' };
  const details = [...texts, ...missedBackupsText({ state, observation })];
  const isKnown =
    problems.length === texts.length && problems.every(({ cluster }) => isKnownOutage(state, cluster));
  return texts.length === 0
    ? []
    : [
        {
          key: 'sight',
          container: null,
          about: isKnown ? withFacts(about, { isKnownOutage: true }) : about,
          text: details.join('; '),
          ...(next === undefined ? {} : { next }),

          ...stepWithoutCanaries({ state, observation }, inventory, about),
          ...aboutFailedNode({ state, observation }, inventory, details),
          delayMs: isPlanned ? Infinity : delayMs,
        },
      ];
}

/** Without a canary, the guests of a pair's silent node stay inconclusive, so no other alert would name the command. */
function stepWithoutCanaries(
  { state, observation }: Pick<RunResult, 'state' | 'observation'>,
  inventory: Inventory,
  about: About,
): Partial<Alert> {
  const peer = peerOf(inventory, ownMember(inventory)?.cluster ?? '');
  if (peer == null || about.kind !== 'unreachable') return {};
  if (canaryRatio(inventory, observation, peer.cluster, { state }).total > 0) return {};
  const hidesGuest = Object.values(state.containers).some(
    ({ current, verdict }) => current?.cluster === peer.cluster && verdict?.kind === 'inconclusive',
  );
  const silent = state.clusters[peer.cluster]?.silent;
  if (!hidesGuest || silent === undefined || observation.clusters[peer.cluster]?.via !== null) return {};
  const step = failOverIfFailed(
    { inventory, state, target: peer, since: silent.since },
    haveSameName(inventory),
  );
  return step === null
    ? {}
    : { next: advice`check the power and network cable of ${peer.node}; ${step}` ?? undefined };
}

/** One of two nodes has failed, and the other has no quorum until an operator lowers the votes. */
function aboutFailedNode(
  { state, observation }: Pick<RunResult, 'state' | 'observation'>,
  inventory: Inventory,
  texts: readonly string[],
): Partial<Alert> {
  const view = Object.values(observation.clusters).find(({ awaitsVotes }) => awaitsVotes !== undefined);
  const steps = view === undefined ? null : continueManually(inventory, view);
  if (view?.awaitsVotes === undefined || steps === null || bootOrder(state, view) !== null) return {};
  const failed = { cluster: view.cluster, node: view.awaitsVotes.other };
  const guests = Object.entries(state.containers).flatMap(([name, { current, stoppedByHand, verdict }]) =>
    current !== null &&
    nodeKey(current) === nodeKey(failed) &&
    stoppedByHand === null &&
    verdict?.kind !== 'healthy' &&
    name in observation.probes
      ? name
      : [],
  );
  const { about, next } = failedNode(state, failed, steps);
  const lossless = losslessRecovery({ inventory, state, observation }, failed, guests, view.awaitsVotes.node);
  return {
    text: [...texts, ...lossless].join('; '),
    about: { ...about, guests, ...lastBackupOf(state, guests, observation.at) },
    next: advice`${next}${unlistedText({ inventory, state, observation }, failed)}` ?? undefined,
    parts: [nodeKey(failed)],
  };
}

/**
 * A failed stand-alone node stays unreachable after its guests have left, and the last of two nodes has no quorum until
 * the failover. Every guest is still monitored then, so the title names only what is missing.
 */
function aboutVisibility(
  { containers, inconclusive, clusters: known }: RunResult['state'],
  { clusters }: RunResult['observation'],
  problems: RunResult['problems'],
): About {
  const name = problems.find(({ withoutApi }) => withoutApi !== undefined)?.withoutApi;
  if (name !== undefined) return { kind: 'no-api', name };
  const views = Object.values(clusters);
  const unreachable = views.filter(({ via }) => via === null).map(({ cluster }) => cluster);
  // A stand-alone node that gives no response at all has failed, or is cut off, as long as another one responds.
  const areSilent = views.every(
    ({ via, standalone, endpoints }) =>
      via !== null || (standalone && endpoints.every(({ silent }) => silent === true)),
  );
  if (areSilent && unreachable.length > 0 && unreachable.length < views.length)
    return { kind: 'unreachable', name: listed(unreachable) };
  const failed = views.flatMap((view) => nodesThatCostQuorum(view, known[view.cluster]?.nodes ?? []));
  if (failed.length > 1) return { kind: 'unreachable', name: listed(failed) };
  const hidesGuest = Object.values(containers).some(
    ({ current, verdict }) =>
      current !== null && unreachable.includes(current.cluster) && verdict?.kind !== 'unhealthy',
  );
  if (inconclusive !== null || hidesGuest || unreachable.length === views.length)
    return failed.length > 0 ? { kind: 'unreachable', name: listed(failed) } : { kind: 'sight' };
  if (unreachable.length > 0) return { kind: 'unreachable', name: listed(unreachable) };
  return {
    kind: 'no-quorum',
    name: listed(views.filter(({ quorate }) => !quorate).map(({ cluster }) => cluster)),
  };
}

type Member = Parameters<typeof isEndpointOfNode>[0];

/** The nodes that give no response at all, while another one responds without quorum, or is still starting its API. */
function nodesThatCostQuorum({ quorate, endpoints }: ClusterView, nodes: readonly Member[]): string[] {
  const isAnyUp = endpoints.some(
    ({ ok, failure, silent }) => ok || (failure === 'network' && silent !== true),
  );
  if (quorate || !isAnyUp) return [];
  const isSilent = (node: Member): boolean =>
    endpoints.some(({ endpoint, silent }) => silent === true && isEndpointOfNode(node, endpoint));
  return nodes.filter(isSilent).map(({ name }) => name);
}

/** Whether the failure of a stand-alone node has been reported with its guests. */
function isKnownOutage({ clusters, containers }: RunResult['state'], cluster = ''): boolean {
  const since = clusters[cluster]?.silent?.since;
  return (
    since !== undefined &&
    Object.values(containers).some(({ current, down, lastFailoverAt }) =>
      current?.cluster === cluster ? down : lastFailoverAt !== null && lastFailoverAt > since,
    )
  );
}

/** In a mutual pair, an API that is down is reported from the other node, which sees that too. */
function isReportedByPeer(
  inventory: Inventory,
  { clusters }: RunResult['observation'],
  cluster = '',
): boolean {
  return (
    cluster === ownMember(inventory)?.cluster &&
    clusters[peerOf(inventory, cluster)?.cluster ?? '']?.via != null &&
    clusters[cluster]?.endpoints.every(({ failure }) => failure === 'network') === true
  );
}

export function isQuorumUnknown({ problems }: Pick<RunResult, 'problems'>): boolean {
  return problems.some((problem) => problem.isQuorumUnknown === true);
}
