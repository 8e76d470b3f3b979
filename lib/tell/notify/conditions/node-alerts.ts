/** The alerts about the nodes that run ProxWarden with a shared state. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { lastBackupOf } from '../../../decide/backups/last-backups.ts';
import { isQuorumLossLasting, missedBackupsText } from '../../../decide/backups/without-quorum.ts';
import type { HeldGuest } from '../../../decide/boot/boot-rule.ts';
import { maintenanceGate } from '../../../decide/brakes/suspensions.ts';
import { reconnectAdvice, restartCorosyncStep } from '../../../decide/nodes/disagreement.ts';
import { isOutageExpected, isQuorumLossPlanned } from '../../../decide/nodes/view-problems.ts';
import { hasResponded } from '../../../decide/proof/failed-reads.ts';
import { failOver, ifFailed, unplug } from '../../../decide/remedies/failed-node.ts';
import { losslessRecovery } from '../../../decide/remedies/shared-disks.ts';
import {
  guestsAwaitingQuorum,
  hasRebooted,
  isReturning,
  loneRefusal,
  needsAttestation,
  ownGuestsDown,
  twoNodesOf,
} from '../../../decide/two-nodes/lone-node.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { Isolation } from '../../../model/state/own-node.ts';
import { STATE_FORMAT } from '../../../model/state/release.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { isHarmful } from '../../../model/steps/remedy.ts';
import { forNode, onNode, shellStep, toRun } from '../../../model/steps/steps.ts';
import { lastPollOn, releaseOn } from '../../../state/installed-nodes.ts';
import { advice, type Advice } from '../../../util/advice.ts';
import { capitalize, counted, listed } from '../../../util/text.ts';
import { DAY_MS, formatMoment, MINUTE_MS } from '../../../util/units.ts';
import { worded, type Alert } from '../facts/notices.ts';
import { failedNode, unlistedText } from './node-down.ts';
import { stepForOlderNode } from './upgrade-alerts.ts';
import { ALERT_DELAY_MS, QUORUM_ALERT_DELAY_MS } from './visibility-alerts.ts';

const LATE_MS = 1.5 * MINUTE_MS;
/** The time for a node to start its services after a boot or an upgrade. */
const STARTUP_MS = 3 * MINUTE_MS;
const LIST_MAX = 30;

/** Nodes that are online and do not poll. Any poll of such a node ends the delay, so rare polls raise no alert. */
export function stoppedServiceAlerts({ state, observation }: RunResult): Alert[] {
  const nodes = Object.values(observation.clusters).flatMap((view) => view.nodes);
  // After a gap in all polls, the hosts resume one after another within a minute.
  const watchedUntil = state.recentRuns.findLast((at) => observation.at - at >= MINUTE_MS) ?? observation.at;
  const upgraded = nodes.find(
    ({ name, online }) => online && releaseOn(state, name)?.format === STATE_FORMAT,
  )?.name;
  return nodes.flatMap(({ name, online }) => {
    const key = `service ${name}` as const;
    const polledAt = lastPollOn(state, name);
    if (polledAt == null || observation.at - polledAt < LATE_MS) return [];
    if (!online && state.needs[key]?.toldAt == null) return [];
    return {
      key,
      container: null,
      text: `${name} has not polled since ${formatMoment(polledAt, observation.at)}, so it would not act if another node failed`,
      next:
        stepForOlderNode(state, name, upgraded) ??
        advice`on ${name}, find the cause with ${forNode(name, shellStep('journalctl -u proxwarden', 'none'))}, then run ${forNode(name, shellStep('systemctl enable --now proxwarden.timer', 'none'))}. If ${name} was reinstalled, run ${proxwarden('init')} on another node instead`,
      delayMs: watchedUntil - polledAt < STARTUP_MS ? Infinity : STARTUP_MS,
      reminderMs: DAY_MS,
    };
  });
}

interface IsolatedNode {
  readonly inventory: Inventory;
  readonly isolation: Isolation;
  readonly bootedAt: number;
  /** The guests with an open operation. */
  readonly busy: ReadonlyMap<string, string>;
  /** The guests that wait for a witness. */
  readonly held: readonly HeldGuest[];
}

/** The only alert of an isolated node. It is sent again when more guests fail, or when its advice changes. */
export function isolationAlert(result: RunResult, own: IsolatedNode): Alert {
  if (own.isolation === 'boot-hold') return bootHoldAlert(result);
  if (own.isolation === 'no-witness') return noWitnessAlert(result, own);
  const { state, observation } = result;
  const views = Object.values(observation.clusters);
  const isBooting = observation.at - own.bootedAt < STARTUP_MS;
  // Nodes that have quorum report the guests. One failed check of a guest on this running node is no outage.
  const failing = Object.entries(observation.probes).flatMap(([name, probes]) => {
    const { current, stoppedByHand, verdict, firstFailureAt } = state.containers[name] ?? {};
    const isNew = firstFailureAt != null && firstFailureAt >= (observation.startedAt ?? observation.at);
    if (isNew && !isBooting && current?.node === state.ownNode?.name) return [];
    const isReported = observation.clusters[current?.cluster ?? '']?.quorate === true;
    const fails = verdict?.kind !== 'healthy' && probes.some(({ ok }) => !ok);
    return fails && !isReported && stoppedByHand == null ? [name] : [];
  });
  const { parts = [], ...content } = describeIsolation(result, own, failing);
  const isExpected = views.some((view) => isOutageExpected({ state }, view));
  const silent = failing.length === 0 ? [] : [`Not responding: ${listed(failing, LIST_MAX)}`];
  const { guests = [], omitted = [] } = content.about ?? {};
  const areInTitle = failing.every((name) => guests.includes(name));
  return {
    ...content,
    about: { ...content.about, omitted: [...omitted, ...(areInTitle ? silent : [])] },
    key: 'sight',
    container: null,
    text: [content.text, ...missedBackupsText(result).map(capitalize), ...silent].join('. '),
    parts: [...parts, ...failing],
    delayMs: isExpected ? ALERT_DELAY_MS : QUORUM_ALERT_DELAY_MS,
    // Its API may not have started yet, and the alert may date from before the boot.
    ...(isBooting ? { delayMs: Infinity } : {}),
    // After a boot, only a node that last had quorum alone has a button. Its peer is not about to boot too.
    ...(content.action !== undefined && hasRebooted(state, own.bootedAt) ? { delayMs: 0 } : {}),
    ...(isPlanned(result, own, failing) ? { delayMs: Infinity } : {}),
    ...(content.delayMs === undefined ? {} : { delayMs: content.delayMs }),
  };
}

/** `pvescheduler` starts only after the guests. */
const noJobsOn = (node: string): string => `. Meanwhile, ${node} runs no backup or replication job`;

type Description = Pick<Alert, 'title' | 'about' | 'text' | 'next' | 'action' | 'parts' | 'delayMs'>;

function bootHoldAlert({ state }: RunResult): Alert {
  const node = state.ownNode?.name ?? 'this node';
  const other = twoNodesOf(state, node)?.other ?? 'the other node';
  const waiting = ownGuestsDown(state);
  return {
    key: `boot-hold ${node}`,
    container: null,
    text: `${node} has had quorum alone, so its boot hold waits until ProxWarden on ${other} has checked for newer copies. That has not happened${waiting.length === 0 ? '' : `. Waiting: ${listed(waiting, LIST_MAX)}`}${noJobsOn(node)}`,
    next:
      stepForOlderNode(state, other, node) ??
      advice`${toRun(onNode(node, proxwarden('reconcile', [], { 'end-hold': true })))}, which keeps superseded guests stopped and starts the others`,
    parts: waiting,
  };
}

/** Its command also fails the guests of the absent node over, so that one command brings up the whole cluster. */
function noWitnessAlert(
  { state, observation }: RunResult,
  { inventory, held, bootedAt }: IsolatedNode,
): Alert {
  const node = state.ownNode?.name ?? 'this node';
  const { cluster = '', nodes = [] } =
    Object.values(observation.clusters).find((view) => view.nodes.some(({ name }) => name === node)) ?? {};
  const absent = nodes.flatMap(({ name, online }) => (online ? [] : name));
  const [others, peer] = [listed(absent), { cluster, node: absent[0] ?? '' }];
  const waiting = held.filter(({ asksOwner }) => asksOwner);
  const names = waiting.map(({ name }) => name);
  const reasons = [...new Set(waiting.map(({ why }) => why))];
  // They have started without ProxWarden, and only the conversion of the state waits.
  const running = observation.clusters[cluster]?.details.filter(({ status }) => status === 'running') ?? [];
  const areUp = waiting.length > 0 && waiting.every(({ vmid }) => running.some((each) => each.vmid === vmid));
  const step = absent.length === 1 ? failOver({ inventory, observation }, peer, { runOn: node }) : null;
  const isResponding = absent.some((name) => hasResponded(observation, { cluster, node: name }));
  const condition = `no guest was failed over since ${node} went down`;
  const next = isResponding
    ? reconnectAdvice(observation.clusters[cluster])
    : step === null
      ? advice`power on ${others}. If that fails, and ${condition}, run ${onNode(node, proxwarden('reconcile', [], { 'end-hold': true }))}`
      : advice`power on ${others}${ifFailed(advice`. If it has failed, and ${condition}, ${step}`)}`;
  const peerGuests = Object.keys(state.containers).filter((name) => {
    const current = state.containers[name]?.current;
    return current?.cluster === cluster && absent.includes(current.node);
  });
  const down = peerGuests.length === 0 ? '' : `. Down with ${others}: ${listed(peerGuests, LIST_MAX)}`;
  return {
    key: `boot-hold ${node}`,
    container: null,
    about: areUp ? { kind: 'unprotected', guests: names } : {},
    text: `${node} has booted without ${others}, and cannot rule out a failover of its guests${reasons.length === 0 ? '' : `, because ${listed(reasons)}`}${areUp || names.length === 0 ? '' : `. Waiting: ${listed(names, LIST_MAX)}`}${down}${held.some(({ starter }) => starter === 'node') ? noJobsOn(node) : ''}`,
    next: next ?? undefined,
    parts: names,
    // After a power cut, the other nodes and the backup storage may still be booting.
    delayMs: names.length === 0 || observation.at - bootedAt < STARTUP_MS ? Infinity : 0,
    ...(step === null || isResponding ? {} : { action: { kind: 'failover', place: nodeKey(peer) } }),
  };
}

/** Whether a maintenance explains both the loss of quorum and all `failing` guests. */
function isPlanned(
  { state, observation }: RunResult,
  { isolation }: IsolatedNode,
  failing: readonly string[],
): boolean {
  const isInMaintenance = (container: string): boolean => {
    const current = state.containers[container]?.current ?? null;
    return maintenanceGate({ state, observation, container, current, now: observation.at }) !== null;
  };
  return (
    isolation === 'no-quorum' &&
    Object.values(observation.clusters).some((view) => isQuorumLossPlanned(state, view)) &&
    failing.every(isInMaintenance)
  );
}

function stepToRejoin(
  { state, observation }: Pick<RunResult, 'state' | 'observation'>,
  node: string,
): Advice {
  const [cluster = '', { nodes = [] } = {}] =
    Object.entries(state.clusters).find(([, own]) => own.nodes.some(({ name }) => name === node)) ?? [];
  const silent = nodes.flatMap(({ name }) =>
    name === node || hasResponded(observation, { cluster, node: name }) ? [] : name,
  );
  return silent.length === 0 || observation.clusters[cluster]?.quorate === true
    ? advice`check the network cable and the corosync link of ${node}; if they work, run ${restartCorosyncStep(observation.clusters[cluster])} there`
    : `check the power and network cable of ${listed(silent)}, and then the network of ${node}`;
}

function describeIsolation(
  { state, observation }: RunResult,
  { inventory, isolation, bootedAt, busy }: IsolatedNode,
  failing: readonly string[],
): Description {
  const node = state.ownNode?.name ?? 'this node';
  const text = `ProxWarden only monitors on ${node}, and no guest can be started or backed up there`;
  if (isolation === 'no-cluster-fs')
    return {
      about: { kind: 'no-cluster-fs', name: node },
      text,
      next: toRun(onNode(node, shellStep('systemctl restart pve-cluster', 'none'))),
    };
  const { title, about } = worded(null, { kind: 'no-quorum', name: node } as const);
  const nodes = twoNodesOf(state, node);
  if (nodes === null || observation.clusters[nodes.cluster]?.quorate === true)
    return { about, text, next: stepToRejoin({ state, observation }, node) };
  const { cluster, other } = nodes;
  const peer = { cluster, node: other };
  const guests = Object.keys(observation.probes).filter((name) => {
    const current = state.containers[name]?.current;
    return current != null && nodeKey(current) === nodeKey(peer);
  });
  const unnamed = guests.filter((name) => !failing.includes(name));
  const whose = unnamed.length === 0 ? '' : `, the node of ${listed(guests, LIST_MAX)}`;
  const lacks = `${title} without ${other}${whose}`;
  const refusal = loneRefusal({ inventory, observation, state }, nodes);
  const waiting = guestsAwaitingQuorum({ state, observation }, cluster, busy);
  const isResponding = hasResponded(observation, peer);
  // Cutting a node's power must gain something: a guest that is down, or in the long run the backups.
  const isWorthIt =
    failing.length + waiting.length > 0 || (isQuorumLossLasting({ state, observation }) && !isResponding);
  if (refusal !== null)
    return {
      about: { ...about, omitted: [lacks, ...(refusal.errors === undefined ? [] : [refusal.errors])] },
      text: `${lacks}; ${refusal.why}`,
      ...(isWorthIt || !isHarmful(refusal.next)
        ? { next: refusal.next }
        : {
            next: isResponding
              ? reconnectAdvice(observation.clusters[cluster])
              : `check the power and network of ${node} and ${other}`,
          }),
      ...(isReturning({ observation, state }, peer) ? { delayMs: Infinity } : {}),
    };
  const unkept = guests.filter((name) => inventory.guests[name]?.backup.copy?.keep === 0);
  const kept = guests.filter((name) => !unkept.includes(name));
  const moves = kept.some((name) => state.containers[name]?.stoppedByHand == null);
  const gain = moves ? '' : ', which restores quorum and moves no guest';
  const command = advice`${failOver({ inventory, observation }, peer, { runOn: node })}${gain}`;
  const failed =
    moves || isWorthIt
      ? failedNode(state, peer, advice`${unplug({ observation }, peer)}, then ${command}`)
      : failedNode(state, peer, command, 'To continue without it while it is powered off');
  const hasButton = guests.length + waiting.length > 0 && !needsAttestation(state, bootedAt);
  const cost =
    kept.length === 0 && unkept.length > 0
      ? { obstacle: 'backup' }
      : lastBackupOf(state, kept, observation.at);
  const lossless = losslessRecovery({ inventory, state, observation }, peer, guests, node).map(
    (way) => `; ${way}`,
  );
  const stranded = unkept.length === 0 ? '' : `. No other node keeps a backup of ${listed(unkept, LIST_MAX)}`;
  return {
    title: guests.length === 0 ? title : `${other} is down (${counted(guests.length, 'guest')})`,
    about:
      guests.length === 0 && waiting.length > 0
        ? { kind: 'awaits-node', name: other, guests: waiting }
        : { ...failed.about, guests, omitted: [whose], ...cost },
    text: hasRebooted(state, bootedAt)
      ? `${lacks}. It has booted, and starts no guest without quorum${stranded}`
      : `${lacks}${moves ? '' : '. Without quorum, it can neither start nor back up a guest'}${stranded}${lossless.join('')}`,
    next: advice`${failed.next}${unlistedText({ inventory, state, observation }, peer)}` ?? undefined,
    parts: [nodeKey(peer)],
    ...(hasButton ? { action: { kind: 'failover', place: nodeKey(peer) } } : {}),
  };
}
