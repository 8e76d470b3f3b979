/**
 * Derives the current conditions from a run's result. They are stored as `needs`, the one list behind the alerts,
 * `status` and the status page. Pure.
 */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { repeatedOutagesText } from '../../../decide/health/outages.ts';
import { knownOffline } from '../../../decide/health/verdict.ts';
import { isLeftToPeer } from '../../../decide/mutual/instances.ts';
import { bootOrder } from '../../../decide/nodes/boot-order.ts';
import { powerOnAdvice, poweredOffTime } from '../../../decide/nodes/switched-off.ts';
import { hasMisreported } from '../../../decide/nodes/wrong-plug.ts';
import { lowStorages } from '../../../decide/placement/low-space.ts';
import { isBeingPowerCycled } from '../../../decide/proof/power-cycle.ts';
import { startElsewhereAdvice } from '../../../decide/requests/batch-request.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { ConditionKey } from '../../../model/conditions.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { ownMember } from '../../../model/inventory/mutual.ts';
import type { Operation } from '../../../model/operation.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { advice } from '../../../util/advice.ts';
import { listed } from '../../../util/text.ts';
import { DAY_MS, WEEK_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';
import { withDowntime } from './downtime-alerts.ts';
import { duplicateAlerts } from './duplicate-alerts.ts';
import { guestAlerts } from './guest-alerts.ts';
import { pauseAlerts } from './pause-alerts.ts';
import { transferAlerts, dailyCheckAlerts, jobAlerts, tightDiskAlerts } from './protection-alerts.ts';
import { withSilentProcesses } from './silent-process.ts';
import { slowAlerts } from './slow-alerts.ts';
import { splitAlerts } from './split-alerts.ts';
import { withUnverified } from './unverified.ts';
import { stalledNodeAlerts, visibilityAlerts } from './visibility-alerts.ts';
import { watchdogAlerts } from './watchdog-alerts.ts';

/**
 * The alerts of a full run at `now`. A guest that is down keeps one alert even if the obstacle changes: the text names
 * the current obstacle, and the reminders continue. Its incident reports another step. `promised`: by guest, until
 * when its last message holds.
 */
export function alertsOf(
  result: RunResult,
  inventory: Inventory,
  now: number,
  running: readonly Operation[] = [],
  promised: Readonly<Record<string, number>> = {},
): Alert[] {
  const alerts = [
    ...guestAlerts(result, inventory, running, now),
    ...manualStopAlerts(result, inventory),
    ...flappingAlerts(result.state, now),
    ...duplicateAlerts(result.findings),
    ...slowAlerts(result, inventory, now),
    ...bootOrderAlerts(result),
    ...splitAlerts(result),
    ...visibilityAlerts(result, inventory),
    ...stalledNodeAlerts(result, inventory),
    ...poweredOffAlerts(result, inventory, now),
    ...distrustedFenceAlerts(result, inventory),
    ...watchdogAlerts(result, inventory, running),
    ...lowSpaceAlerts(result, inventory),
    ...pauseAlerts(result, inventory, now),
    ...dailyCheckAlerts(result, running, now),
    ...transferAlerts(result, inventory),
    ...tightDiskAlerts(result, inventory, now),
    ...jobAlerts(result, inventory, running, now),
  ];
  const all = withDowntime(alerts, result, { inventory, running, now, promised });
  return withUnverified(withSilentProcesses(all, result), result);
}

function manualStopAlerts({ state, decisions, observation }: RunResult, inventory: Inventory): Alert[] {
  const ofPeer = new Set(decisions.filter(isLeftToPeer).map(({ container }) => container));
  return Object.entries(state.containers).flatMap(
    ([container, { verdict, stoppedByHand, current }]): Alert[] =>
      verdict?.kind === 'stopped-by-hand' &&
      verdict.until === undefined &&
      stoppedByHand !== null &&
      !ofPeer.has(container)
        ? [
            {
              key: `stopped-by-hand ${container}`,
              container,
              text: `ProxWarden takes no action until the guest is started again (${stoppedByHand})`,
              next:
                (current !== null &&
                inventory.guests[container]?.mode === 'protect' &&
                knownOffline(observation, current.cluster, current.node)
                  ? startElsewhereAdvice(container)
                  : null) ?? undefined,
              delayMs: DAY_MS,
              reminderMs: DAY_MS,
            },
          ]
        : [],
  );
}

/** Alerts for flapping guests, whose outages end before any action can be taken. */
function flappingAlerts({ containers, needs }: RunResult['state'], now: number): Alert[] {
  return Object.entries(containers).flatMap(([container, record]) => {
    const key = `again ${container}` as const;
    const text = repeatedOutagesText(record, Object.hasOwn(needs, key), now);
    const next = advice`check ${proxwarden('history', container)} and the logs of the guest's node`;
    return text === null ? [] : [{ key, container, text, next, reminderMs: DAY_MS }];
  });
}

/** Sent at once: after a power cut, the operator is about to power on the other nodes. */
function bootOrderAlerts({ state, observation }: RunResult): Alert[] {
  return Object.values(observation.clusters).flatMap((view) => {
    const order = bootOrder(state, view);
    if (order === null || order.waiting.length === 0) return [];
    return [
      {
        key: `boot order ${view.cluster}`,
        container: null,
        about: { name: listed(order.waiting) },
        text: `cluster ${view.cluster} has no quorum`,
        next: order.next ?? undefined,
      },
    ];
  });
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
      const place = nodeKey({ cluster, node });
      return poweredOffTime(state, place, state.lastSeenOnline[place]) === null ||
        isBeingPowerCycled(state, place, now)
        ? []
        : [
            {
              key: `off ${place}`,
              container: null,
              text: 'ProxWarden fenced the node after it failed',
              next: advice`find out why ${node} failed, then ${powerOnAdvice(inventory, { cluster, node })}`,
              reminderMs: DAY_MS,
            },
          ];
    }),
  );
}

function distrustedFenceAlerts({ state }: RunResult, { clusters }: Inventory): Alert[] {
  return Object.entries(clusters).flatMap(([cluster, { nodes }]) =>
    Object.keys(nodes)
      .filter((node) => hasMisreported(state, nodeKey({ cluster, node })))
      .map((node) => ({
        key: `distrusted ${cluster}/${node}`,
        container: null,
        text: `the fence device of ${node} is distrusted: it reported power off while ${node} responded, so a failover from ${node} requires confirmation`,
        next: advice`check that ${node} is connected to that plug, turn the plug on, then run ${proxwarden('rehearse', `${cluster}/${node}`)}`,
        reminderMs: WEEK_MS,
      })),
  );
}

function lowSpaceAlerts({ observation, state }: RunResult, inventory: Inventory): Alert[] {
  return Object.values(observation.clusters).flatMap((view) => {
    if (inventory.mutual !== undefined && view.cluster !== ownMember(inventory)?.cluster) return [];
    const keyOf = (place: string): ConditionKey => `space ${view.cluster}/${place}`;
    return lowStorages(view, { wasLow: (place) => Object.hasOwn(state.needs, keyOf(place)) }).map(
      ({ place, text, fix }) => ({
        key: keyOf(place),
        container: null,
        text,
        next: fix,
        reminderMs: DAY_MS,
      }),
    );
  });
}
