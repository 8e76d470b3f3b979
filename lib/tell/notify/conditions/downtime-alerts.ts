/**
 * Alerts for downtime that no failure count reports: during a move, while checks are inconclusive, unnoticed by them, or
 * longer than the last message has promised. Pure.
 */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { maintenanceGate } from '../../../decide/brakes/suspensions.ts';
import { isQueued, stoppingGate } from '../../../decide/gate.ts';
import { movedAwayAdvice } from '../../../decide/health/migration.ts';
import { whyNotRunning } from '../../../decide/health/stopped-copy.ts';
import { isVmidMissing } from '../../../decide/health/verdict.ts';
import { isLeftToPeer } from '../../../decide/mutual/instances.ts';
import { reasonOf } from '../../../decide/refusal.ts';
import { remainingText } from '../../../decide/times/estimates.ts';
import { expectedArrivals, isWithinPlan } from '../../../decide/times/forecast.ts';
import type { Decision } from '../../../model/decision.ts';
import type { Inventory, ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { Operation } from '../../../model/operation.ts';
import { sentOf } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { toRun } from '../../../model/steps/steps.ts';
import { advice, type Advice } from '../../../util/advice.ts';
import { getOwn } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { stepOf } from '../facts/items.ts';
import { HOLD_MS, type Alert } from '../facts/notices.ts';
import { progressText } from '../facts/progress.ts';
import { withLastingOutages } from './flapping.ts';
import { failedNodeOf } from './node-down.ts';
import { isQuorumUnknown, QUORUM_ALERT_DELAY_MS, UNKNOWN_QUORUM_DELAY_MS } from './visibility-alerts.ts';

/** The wait after the grace period. With one run per minute, the alert then arrives within five minutes. */
const PATIENCE_MS = 170_000;
/** No other alert names these guests. */
const MAX_NAMED = 20;

interface Present {
  readonly inventory: Inventory;
  readonly running: readonly Operation[];
  readonly now: number;
  readonly promised: Readonly<Record<string, number>>;
}

/**
 * Returns `alerts`, completed so that every such guest is named. If ProxWarden has lost sight of a cluster, that alert
 * names the guests whose checks are inconclusive.
 */
export function withDowntime(alerts: readonly Alert[], result: RunResult, present: Present): Alert[] {
  const [{ decisions, state, observation, problems }, { inventory, running, now }] = [result, present];
  if (state.paused !== null) return withLastingOutages(alerts, state, now);
  const visibility = alerts.find(({ key }) => key === 'sight');
  const unseen = new Map<string, boolean>();
  const own = decisions.flatMap((decision): Alert[] => {
    const { container, current } = decision;
    const [guest, record] = [inventory.guests[container], state.containers[container]];
    if (guest === undefined || record?.verdict == null || isLeftToPeer(decision)) return [];
    if (maintenanceGate({ state, observation, container, current, now }) !== null) return [];
    const { verdict, firstFailureAt } = record;
    const op = running.find((each) => each.container === container && each.kind === 'failover');
    const alert = (kind: 'stopped' | 'unprotected' | 'maybe-down', text: string, next: Advice): Alert => ({
      key: `down ${container}`,
      container,
      about: { kind },
      text,
      next,
      ...(kind === 'unprotected' ? {} : { step: stepOf(next, kind) }),
    });
    const hasAlert = alerts.some(({ key }) => key === `container ${container}`);
    // An old copy that runs in its place has an alert with other advice.
    const stopped = op === undefined && !hasAlert ? whyNotRunning(record, observation, op) : null;
    if (stopped !== null) {
      const text = `${stopped}, but something else passes its checks`;
      const next = `${movedAwayAdvice(container)}. Otherwise free its address from the other machine, then start the guest in Proxmox VE`;
      return [{ ...alert('stopped', text, next), delayMs: PATIENCE_MS }];
    }
    if (firstFailureAt === null) return [];
    const dueAt = graceEnd(guest, current?.cluster ?? guest.cluster, firstFailureAt, state) + PATIENCE_MS;
    const isOverdue = now >= dueAt;
    if (op !== undefined && visibility !== undefined && verdict.kind === 'inconclusive')
      unseen.set(container, isOverdue);
    // An operation that has to wait has its own alert.
    if (op !== undefined)
      return isOverdue && !hasAlert && isBehindSchedule(op, firstFailureAt, now)
        ? [lateOperationAlert(op, visibility, now)]
        : [];
    if (verdict.kind === 'unhealthy' && record.down)
      return overdueAlert(decision, dueAt - PATIENCE_MS, alerts, result, present);
    if (verdict.kind !== 'inconclusive' || record.stoppedByHand !== null) return [];
    // The failure may be older than the doubt: one poll is slow, or all guests of a node are still booting.
    const uptime = uptimeSeconds(observation, decision);
    const settledAt = uptime == null ? dueAt : Math.max(dueAt, now - uptime * 1000 + PATIENCE_MS);
    if (visibility !== undefined) {
      unseen.set(container, now >= settledAt);
      return [];
    }
    if (current === null && isVmidMissing(guest, observation)) {
      const next = `correct its vmid (${guest.file}:${guest.line}), or remove the entry`;
      return hasAlert || !isOverdue ? [] : [alert('unprotected', verdict.reason, next)];
    }
    const { evidence = verdict.reason, flip } = stoppingGate(decision) ?? {};
    const next = flip ?? advice`${toRun(proxwarden('check'))} to find the cause; ProxWarden takes no action`;
    return now >= settledAt - MINUTE_MS
      ? [{ ...alert('maybe-down', evidence, next), delayMs: QUORUM_ALERT_DELAY_MS }]
      : [];
  });
  // Nodes are slow while they restore guests, so one poll that misses them is no reason for an alert.
  // Nor is the poll of one host, such as a node that boots, while the next poll of another may see the cluster.
  const hosts = Object.values(state.runners ?? {}).filter((polledAt) => now - polledAt < MINUTE_MS);
  const busyMs =
    hosts.length > 1 || running.some(({ kind }) => kind === 'failover') ? QUORUM_ALERT_DELAY_MS : 0;
  const earlyMs = isQuorumUnknown({ problems }) ? UNKNOWN_QUORUM_DELAY_MS : busyMs;
  const all = [
    ...alerts.map((alert) => (alert === visibility ? namingGuests(alert, unseen, state, earlyMs) : alert)),
    ...own,
  ];
  return withLastingOutages(all, state, now);
}

function uptimeSeconds(
  { clusters }: RunResult['observation'],
  { current }: Decision,
): number | null | undefined {
  return clusters[current?.cluster ?? '']?.nodes.find(({ name }) => name === current?.node)?.uptimeSeconds;
}

/**
 * The net beneath all other alerts of an outage, which needs no knowledge of the obstacle: nothing works on the guest,
 * no alert asks for a step, and the last message no longer holds. `graceEndedAt` stands for that message if none was sent.
 */
function overdueAlert(
  decision: Decision,
  graceEndedAt: number,
  alerts: readonly Alert[],
  { state, outcomes }: RunResult,
  { inventory, running, now, promised }: Present,
): Alert[] {
  const { container, kind } = decision;
  if (inventory.guests[container]?.mode !== 'protect') return [];
  // The end of an obstacle, such as the return of the node, begins a new wait.
  const ends = [`container ${container}`, 'sight'].flatMap((key) => {
    const need = getOwn(state.needs, key);
    if (sentOf(need) === undefined || alerts.some((each) => each.key === key)) return [];
    return need?.dormantAt ?? (need?.dormant === true ? [] : now);
  });
  const waits = [graceEndedAt, state.containers[container]?.ackedAt ?? [], ends].flat();
  const deadlines = [waits.map((since) => since + HOLD_MS), getOwn(promised, container) ?? []].flat();
  if (deadlines.some((until) => now < until)) return [];
  const isAtWork =
    (kind !== 'wait' && kind !== 'blocked') ||
    isQueued(decision) ||
    [...running, ...outcomes].some((each) => each.container === container) ||
    expectedArrivals(running, state).has(container);
  const isAsked = alerts.some((each) =>
    each.key === 'sight'
      ? each.about?.guests?.includes(container)
      : each.container === container && each.step !== undefined,
  );
  if (isAtWork || isAsked) return [];
  const next =
    stoppingGate(decision)?.flip ??
    advice`run ${proxwarden('failover', container)}, which names any obstacle`;
  return [
    {
      key: `down ${container}`,
      container,
      about: { kind: 'still-down' },
      text: reasonOf(decision),
      next,
      step: stepOf(next, stoppingGate(decision)?.gate ?? 'overdue'),
    },
  ];
}

/** An automatic failover follows an alarm. A confirmed one may not, so the operator waits for what was announced. */
function isBehindSchedule(op: Operation, downSince: number, now: number): boolean {
  const { detectedAt, verifiedAt, outlook } = op.data;
  if (detectedAt === null) return !isWithinPlan(op, downSince, now);
  const allowedMs = 2 * (outlook?.upInMs ?? 0) + 5 * MINUTE_MS;
  return op.action?.mode === 'by-hand' && verifiedAt === null && now - op.createdAt > allowedMs;
}

/** The reboot of a node can take the quorum away, and so make the checks of its guests inconclusive. */
function graceEnd(guest: ProtectedGuest, cluster: string, failedAt: number, { nodeStops }: State): number {
  const reboots = Object.entries(nodeStops).flatMap(([place, { seenAt, backAt }]) =>
    place.startsWith(`${cluster}/`) && (backAt == null || backAt >= failedAt)
      ? [seenAt + guest.rebootGraceMs]
      : [],
  );
  return Math.max(failedAt + guest.serviceGraceMs, ...reboots);
}

/** An operation makes no progress while its cluster is out of sight, so the step is then that of `visibility`. */
function lateOperationAlert(op: Operation, visibility: Alert | undefined, now: number): Alert {
  const { container } = op;
  const next =
    visibility?.next ?? advice`wait; to follow the progress, run ${proxwarden('history', container)}`;
  return {
    key: `down ${container}`,
    container,
    about: { kind: 'still-down' },
    text: `${progressText(op)}${remainingText(op, now)}`,
    next,
    step: stepOf(next, 'sight'),
  };
}

/** `unseen`: for each guest, whether it is overdue. Only such a guest is a reason to send the alert again, or after only `earlyMs`. */
function namingGuests(
  visibility: Alert,
  unseen: ReadonlyMap<string, boolean>,
  { needs }: State,
  earlyMs: number,
): Alert {
  const known = needs[visibility.key];
  const isSent = known?.toldAt != null && known.dormant !== true;
  const names = [...unseen].flatMap(([name, isOverdue]) =>
    isOverdue || !isSent || known.parts?.includes(name) === true ? [name] : [],
  );
  const { about, next } = visibility;
  const isOutage = next !== undefined && names.length + (about?.guests?.length ?? 0) > 0;
  const untitled = names.filter((name) => visibility.about?.guests?.includes(name) !== true);
  return {
    ...visibility,
    parts: [...(visibility.parts ?? []), ...names],
    ...(isOutage ? { step: stepOf(visibility.next, 'sight', { failedNode: failedNodeOf(about) }) } : {}),
    ...(untitled.length === 0
      ? {}
      : { text: `${listed(untitled, MAX_NAMED)} may be down; ${visibility.text}` }),
    ...([...unseen.values()].includes(true) ? { delayMs: Math.min(earlyMs, visibility.delayMs ?? 0) } : {}),
  };
}
