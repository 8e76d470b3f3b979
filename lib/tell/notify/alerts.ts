/** Derives the alerts from a run's result: everything that requires operator action. Pure. */
import { sightTitle } from '../views/sight-title.ts';
import type { RunResult } from '../../act/check-and-failover.ts';
import { guestsInErrorState } from '../../act/exit-code.ts';
import { powerOnAdvice, poweredOffTime } from '../../decide/nodes/switched-off.ts';
import { repeatedOutagesText } from '../../decide/health/outages.ts';
import { hasConnectivity } from '../../decide/health/connectivity.ts';
import { nodesDown } from '../../decide/node-down.ts';
import { isAwaitingPeer } from '../../decide/nodes/silent-peer.ts';
import { bootOrder } from '../../decide/nodes/boot-order.ts';
import { hasMisreported } from '../../decide/nodes/wrong-plug.ts';
import { LONG_SUSPENSION_MS, pauseText } from '../../decide/suspensions.ts';
import type { Decision } from '../../model/decision.ts';
import { SYSTEM_AUTHOR } from '../../model/state/empty-state.ts';
import type { Suspension, GuestState } from '../../model/state/state.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { maintenanceLine } from '../views/brakes.ts';
import { nodeDownAlert, oldBackupButton, silentPeerAlert } from './node-down.ts';
import type { Alert } from './notices.ts';
import { addTo } from '../../util/lists.ts';
import { listed } from '../../util/text.ts';
import { blockingGate, plainEvidence, stoppingGate } from '../../decide/gate.ts';
import { INTERNAL } from '../../model/internal.ts';
import { isBeingPowerCycled } from '../../decide/proof/power-cycle.ts';
import { lowStorages } from '../../decide/target/low-space.ts';
import { isLeftToPeer } from '../../decide/instances.ts';
import { memberName, ownNode, peerOf } from '../../model/inventory/mutual.ts';

/** Brief network problems resolve on their own, so they are reported only after this time. */
const ALERT_DELAY_MS = 600_000;
/** A switch restarts within this time, and a run per minute alerts in its second poll. */
const QUORUM_ALERT_DELAY_MS = 45_000;
/** How long a guest's move may wait for another backup before an alert is sent. */
const BUSY_ALERT_DELAY_MS = 300_000;
const DAY_MS = 86_400_000;
const WEEK_MS = 7 * DAY_MS;

/**
 * The alerts of a full run at `now`. A guest that is down keeps one alert even if the obstacle changes: the text names
 * the current obstacle, and the reminders continue.
 */
export function alertsOf(result: RunResult, inventory: Inventory, now: number): Alert[] {
  return [
    ...guestAlerts(result, inventory, now),
    ...bootOrderAlerts(result),
    ...visibilityAlerts(result, inventory),
    ...poweredOffAlerts(result, inventory, now),
    ...distrustedFenceAlerts(result, inventory),
    ...lowSpaceAlerts(result, inventory),
    ...pauseAlerts(result, inventory, now),
    ...dailyCheckAlerts(result),
  ];
}

/** Whether `status` lists the alert. The other alerts are visible in its tables. */
export function isShownInStatus(key: string): boolean {
  return key.startsWith('container ') || key === 'sight';
}

/** Why a guest is not protected, and the operator's next step. */
type AlertReason = Pick<Alert, 'text' | 'next' | 'delayMs' | 'replacesDown' | 'action'> & {
  readonly title?: string;
};

function guestAlerts(result: RunResult, inventory: Inventory, now: number): Alert[] {
  const { state, decisions, findings, outcomes } = result;
  const ofNode = nodeDownReasons(result, inventory, now);
  const off = new Set(guestsInErrorState(state, decisions));
  const reasons = new Map<string, AlertReason[]>();
  for (const name of off) addTo(reasons, name, errorStateReason(name, state.containers[name]?.error ?? null));
  for (const decision of decisions)
    if (decision.kind === 'blocked' && !off.has(decision.container))
      addTo(reasons, decision.container, ofNode.get(decision.container) ?? whyBlocked(decision));
    else if (decision.gates.some(({ gate, ok }) => gate === 'busy' && !ok))
      addTo(reasons, decision.container, { ...whyBlocked(decision), delayMs: BUSY_ALERT_DELAY_MS });
  // Delayed, because later runs retry and may succeed.
  for (const { container, outcome } of outcomes)
    if (outcome.status === 'cancelled' && outcome.next !== undefined && !off.has(container))
      addTo(reasons, container, { text: outcome.text, next: outcome.next, delayMs: ALERT_DELAY_MS });
  for (const { container, text, next } of result.problems)
    if (container !== undefined) addTo(reasons, container, { text, ...(next === undefined ? {} : { next }) });
  for (const { container, text, later } of findings) if (later !== true) addTo(reasons, container, { text });
  const urgent = [...reasons].map(([container, all]) => {
    const next = all.find((why) => why.next !== undefined)?.next;
    return {
      key: `container ${container}`,
      container,
      title: `${container} requires action`,
      ...all[0],
      text: all.map(({ text }) => text).join('; '),
      ...(next === undefined ? {} : { next }),
      delayMs: Math.min(...all.map(({ delayMs = 0 }) => delayMs)),
    };
  });
  const ofPeer = new Set(decisions.filter(isLeftToPeer).map(({ container }) => container));
  const stopped = Object.entries(state.containers).flatMap(([container, { verdict, stoppedByHand }]) =>
    verdict?.kind === 'stopped-by-hand' &&
    verdict.until === undefined &&
    stoppedByHand !== null &&
    !ofPeer.has(container)
      ? [
          {
            key: `stopped-by-hand ${container}`,
            container,
            title: `${container} was stopped manually`,
            text: `ProxWarden takes no action until the guest is started again (${stoppedByHand})`,
            delayMs: DAY_MS,
            reminderMs: DAY_MS,
          },
        ]
      : [],
  );
  return [...urgent, ...stopped, ...flappingAlerts(state, now)];
}

/** For each guest of a failed node: the node's alert, or what would still block a manual failover. */
function nodeDownReasons(
  { observation, state, decisions }: RunResult,
  inventory: Inventory,
  now: number,
): Map<string, AlertReason> {
  const situation = { inventory, observation, state, now };
  return new Map(
    nodesDown(situation, decisions).flatMap((down) =>
      down.requested.map((decision): [string, AlertReason] => [
        decision.container,
        decision.action === null
          ? { ...whyBlocked(decision), ...oldBackupButton(down, decision) }
          : nodeDownAlert(situation, down, decision.action),
      ]),
    ),
  );
}

/** Alerts for flapping guests, whose outages end before any action can be taken. */
function flappingAlerts({ containers, needs }: RunResult['state'], now: number): Alert[] {
  return Object.entries(containers).flatMap(([container, record]) => {
    const key = `again ${container}`;
    const text = repeatedOutagesText(record, Object.hasOwn(needs, key), now);
    const next = `check \`proxwarden history ${container}\` and the logs of the guest's node`;
    return text === null
      ? []
      : [{ key, container, title: `${container} is failing repeatedly`, text, next, reminderMs: DAY_MS }];
  });
}

/** The alert for a guest in the error state, which lasts until `ack`. */
export function errorStateReason(guest: string, error: GuestState['error']): Pick<Alert, 'text' | 'next'> {
  return { text: error?.reason ?? '', next: `fix the cause, then run \`proxwarden ack ${guest}\`` };
}

/** Why a decision is blocked, without gate names and proof levels, which only `decide --explain` shows. */
function whyBlocked(decision: Decision): AlertReason {
  const { why, gates, verdict } = decision;
  const stuck = stoppingGate(decision);
  const next = blockingGate(gates.filter(({ flip }) => flip !== null))?.flip ?? null;
  // "Automatic failover is off" does not describe the failure, so name the offline node too.
  const offline = stuck?.gate === 'auto' ? verdict[INTERNAL]?.offlineNode : undefined;
  const event = offline === undefined ? '' : `node ${offline} is offline, and `;
  return {
    text: `${event}${stuck === undefined ? why : plainEvidence(stuck)}`,
    ...(next === null ? {} : { next }),
    ...(isAwaitingPeer(decision) ? silentPeerAlert(decision) : {}),
  };
}

/** Sent at once: after a power cut, the operator is about to power on the other nodes. */
function bootOrderAlerts({ state, observation }: RunResult): Alert[] {
  return Object.values(observation.clusters).flatMap((view) => {
    const order = bootOrder(state, view);
    if (order === null || order.waiting.length === 0) return [];
    const title = `power off ${listed(order.waiting)} before you power on other nodes`;
    return [
      {
        key: `boot order ${view.cluster}`,
        container: null,
        title,
        text: `cluster ${view.cluster} has no quorum`,
        next: order.text,
      },
    ];
  });
}

/** One alert for loss of visibility, whether a cluster is unreachable or the observation is inconclusive. */
function visibilityAlerts(
  { state, problems: all, decisions, observation }: RunResult,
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
  // A cluster without quorum has a separate message.
  const isExplained = all.length > 0 && hasConnectivity(observation);
  const texts = [
    ...(state.inconclusive === null || isExplained
      ? []
      : ['no service is reachable; check the network of the ProxWarden host']),
    ...problems.map(({ text }) => text),
  ];
  const next = problems.find((problem) => problem.next !== undefined)?.next;
  const blind = state.inconclusive !== null || problems.some(({ kind }) => kind === 'sight');
  const title = blind ? sightTitle(state, observation) : 'ProxWarden requires action';
  return texts.length === 0
    ? []
    : [
        {
          key: 'sight',
          container: null,
          title,
          text: texts.join('; '),
          ...(next === undefined ? {} : { next }),
          delayMs: problems.some(({ urgent }) => urgent === true) ? QUORUM_ALERT_DELAY_MS : ALERT_DELAY_MS,
        },
      ];
}

/** In a mutual pair, an API that is down is reported from the other node, which sees that too. */
function isReportedByPeer(
  inventory: Inventory,
  { clusters }: RunResult['observation'],
  cluster = '',
): boolean {
  return (
    cluster === ownNode(inventory)?.cluster &&
    clusters[peerOf(inventory, cluster)?.cluster ?? '']?.via != null &&
    clusters[cluster]?.endpoints.every(({ failure }) => failure === 'network') === true
  );
}

/**
 * Alerts for nodes that ProxWarden powered off. Their guests are safe elsewhere, and the node stays off until an
 * operator has investigated the failure.
 */
function poweredOffAlerts(
  { state }: RunResult,
  inventory: Pick<Inventory, 'clusters'>,
  now: number,
): Alert[] {
  return Object.entries(inventory.clusters).flatMap(([cluster, { nodes }]) =>
    Object.keys(nodes).flatMap((node) => {
      const place = `${cluster}/${node}`;
      return poweredOffTime(state, place, state.lastSeenOnline[place] ?? 0) === null ||
        isBeingPowerCycled(state, place, now)
        ? []
        : [
            {
              key: `off ${place}`,
              container: null,
              title: `node ${node} is powered off`,
              text: 'ProxWarden fenced the node after it failed',
              next: `find the cause of the failure, then ${powerOnAdvice(inventory, { cluster, node })}`,
              reminderMs: DAY_MS,
            },
          ];
    }),
  );
}

function distrustedFenceAlerts({ state }: RunResult, { clusters }: Inventory): Alert[] {
  return Object.entries(clusters).flatMap(([cluster, { nodes }]) =>
    Object.keys(nodes)
      .filter((node) => hasMisreported(state, `${cluster}/${node}`))
      .map((node) => ({
        key: `distrusted ${cluster}/${node}`,
        container: null,
        title: `the fence device of ${node} is distrusted`,
        text: `the device reported power off while ${node} responded, so a failover from ${node} requires confirmation`,
        next: `check that ${node} is connected to that plug, turn the plug on, then run \`proxwarden rehearse ${cluster}/${node}\``,
        reminderMs: WEEK_MS,
      })),
  );
}

function lowSpaceAlerts({ observation, state }: RunResult, inventory: Inventory): Alert[] {
  return Object.values(observation.clusters).flatMap((view) => {
    if (inventory.mutual !== undefined && view.cluster !== ownNode(inventory)?.cluster) return [];
    const keyOf = (place: string): string => `space ${view.cluster}/${place}`;
    return lowStorages(view, { wasLow: (place) => Object.hasOwn(state.needs, keyOf(place)) }).map(
      ({ place, text, fix }) => ({
        key: keyOf(place),
        container: null,
        title: `${place} is almost full`,
        text,
        next: fix,
        reminderMs: DAY_MS,
      }),
    );
  });
}

/**
 * Alerts for pauses and maintenance. Whoever set one may have forgotten it after a day. One without an end time is
 * reported early, so that other operators know of it.
 */
function pauseAlerts(
  { state: { paused, maintenance }, observation }: RunResult,
  inventory: Inventory,
  now: number,
): Alert[] {
  const own = ownNode(inventory);
  const forgotten = { delayMs: LONG_SUSPENSION_MS, reminderMs: LONG_SUSPENSION_MS };
  const patience = ({ until }: Suspension) =>
    until === null ? { ...forgotten, delayMs: ALERT_DELAY_MS } : forgotten;
  const ofProxmox = Object.values(observation.clusters).flatMap(({ cluster, nodes }) =>
    nodes.flatMap((node) => (node.maintenance === true ? [{ cluster, name: node.name }] : [])),
  );
  return [
    ...(paused === null
      ? []
      : [
          {
            key: 'paused',
            container: null,
            title:
              own === null
                ? 'ProxWarden is paused, no guest is protected'
                : `ProxWarden is paused on ${memberName(inventory, own.cluster)}`,
            text: pauseText(paused, now),
            next: 'to resume, run `proxwarden unpause`',
            // No delay if ProxWarden paused itself, because no operator knows of that pause.
            ...(paused.by === SYSTEM_AUTHOR ? {} : patience(paused)),
          },
        ]),
    ...Object.entries(maintenance).map(([name, brake]) => ({
      key: `maintenance ${name}`,
      container: name.includes('/') ? null : name,
      title: `${name.includes('/') ? `node ${name}` : name} is in maintenance`,
      text: maintenanceLine(name, brake, now),
      ...patience(brake),
    })),
    ...ofProxmox.map(({ cluster, name }) => ({
      key: `maintenance mode ${cluster}/${name}`,
      container: null,
      title: `node ${name} is in maintenance mode`,
      text: 'guests on this node are not failed over',
      next: `to end it, run \`ha-manager crm-command node-maintenance disable ${name}\``,
      ...forgotten,
    })),
  ];
}

/** Alerts from the daily check: everything is running, but some guests would not survive the next node failure. */
function dailyCheckAlerts({ state }: RunResult): Alert[] {
  return (state.ahead?.found ?? []).map(({ key, title, text }) => ({
    key: `ahead ${key}`,
    container: null,
    title,
    text,
    reminderMs: WEEK_MS,
  }));
}
