/** Follows the status of each node's HA service (LRM) from poll to poll, for the proof in watchdog.ts. Pure. */

import type { HaManagerStatus, LrmStatus } from '../../model/cluster/ha.ts';
import type { ClusterView, NodeView } from '../../model/cluster/observation.ts';
import { MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';
import type { WatchdogRecord } from '../../model/state/watchdog.ts';

/**
 * Counted from the first poll that showed the node offline. The reset takes about 70 s, and the HA manager itself
 * waits 120 s (the agent lock).
 */
export const FENCED_AFTER_MS = 180_000;
/** An LRM goes idle, and closes its watchdog, ten minutes after its last resource is gone. */
export const STAYS_ARMED_MS = 540_000;
/** Hosts that share a state may record their polls this far out of order. */
export const POLL_OVERLAP_MS = 30_000;
/** From the last poll to the boot after a reset. A later boot follows a power cut. */
const BOOTS_WITHIN_MS = 300_000;
/** A running LRM writes its status every ten seconds. */
const SPENT_AFTER_MS = 90_000;

/** The node's record after this poll. Applying a poll twice changes nothing. */
export function nextRecord(
  known: WatchdogRecord | undefined,
  view: ClusterView,
  name: string,
): WatchdogRecord {
  const before = known?.status === undefined ? { armedAt: 0, offline: null } : known;
  const node = view.nodes.find((each) => each.name === name);
  if (node === undefined || view.standalone || !view.quorate) return before;
  if (!node.online) return afterOfflinePoll(before, view, name);
  const lateMs = (before.offline?.since ?? Infinity) - view.at;
  const isOvertaken = lateMs >= -MAX_CLOCK_SKEW_MS && lateMs <= POLL_OVERLAP_MS;
  return isOvertaken ? before : withReboot(afterOnlinePoll(before, view, name), view, node);
}

function afterOnlinePoll(before: WatchdogRecord, { lrms, at }: ClusterView, node: string): WatchdogRecord {
  // A read may fail at the very moment of a failure. The previous poll then still applies, unless the node has returned.
  if (lrms === null && before.offline === null) return before;
  const lrm = lrmOf(lrms, node);
  const seen = statusOf(before, lrm?.timestamp ?? before.status?.timestamp ?? 0, at);
  const isSpent =
    seen.isSpent ||
    before.offline?.word === seen.timestamp ||
    at - seen.seenAt > SPENT_AFTER_MS ||
    // The first poll has nothing else to compare the status with.
    (lrms?.masterAt ?? 0) - seen.timestamp * 1000 > SPENT_AFTER_MS;
  const isArmed = !isSpent && lrms !== null && showsArmed(lrms, node);
  return { ...before, armedAt: isArmed ? at : 0, offline: null, status: { ...seen, isSpent } };
}

function afterOfflinePoll(before: WatchdogRecord, view: ClusterView, node: string): WatchdogRecord {
  const { lrms, at } = view;
  const lrm = lrmOf(lrms, node);
  if (lrms?.masterAt == null || lrm === undefined) return before;
  // A newer status means that the node was briefly online again, so the timer restarts.
  const offline =
    before.offline?.word === lrm.timestamp
      ? before.offline
      : { since: at, masterAt: lrms.masterAt, word: lrm.timestamp };
  // The node may have received the order to disarm, and lost its link before it could write its status.
  const mayBeDisarmed = lrms.disarm !== undefined && offlineMs(offline, view) < FENCED_AFTER_MS;
  return {
    ...before,
    armedAt: mayBeDisarmed ? 0 : before.armedAt,
    offline,
    status: statusOf(before, lrm.timestamp, at),
  };
}

function statusOf(
  { status }: WatchdogRecord,
  timestamp: number,
  at: number,
): NonNullable<WatchdogRecord['status']> {
  return status?.timestamp === timestamp ? status : { timestamp, seenAt: at, isSpent: false };
}

/** Only the uptime shows that all nodes were reset together, since no poll had quorum meanwhile. */
function withReboot(
  record: WatchdogRecord,
  { at, lrms }: ClusterView,
  { uptimeSeconds: seconds }: NodeView,
): WatchdogRecord {
  const { uptime, ...rest } = record;
  if (lrms?.disarm !== undefined) return rest;
  if (seconds === null) return record;
  const bootedAt = at - seconds * 1000;
  if (uptime !== undefined && seconds < uptime.seconds && bootedAt > uptime.at - POLL_OVERLAP_MS)
    return bootedAt - uptime.at <= BOOTS_WITHIN_MS ? { ...rest, rebootedAt: bootedAt } : rest;
  return record.armedAt === 0 ? record : { ...rest, uptime: { at, seconds } };
}

/** How long the node has been offline, by the slower of this host's clock and the HA manager's. */
export function offlineMs(
  { since, masterAt }: NonNullable<WatchdogRecord['offline']>,
  { at, lrms }: ClusterView,
): number {
  return Math.max(Math.min(at - since, (lrms?.masterAt ?? 0) - masterAt), 0);
}

export function lrmOf(lrms: HaManagerStatus | null, node: string): LrmStatus | undefined {
  return lrms?.words.find((status) => status.node === node);
}

/** In the modes `shutdown`, `restart`, `maintenance` and `disarm`, the LRM closes the watchdog cleanly. */
export function reportsArmed({ state, mode }: LrmStatus): boolean {
  return state === 'active' && mode === 'active';
}

/** Without a started resource, an LRM that is restarted without quorum closes its watchdog, and cannot report that. */
export function showsArmed(lrms: HaManagerStatus, node: string): boolean {
  const lrm = lrmOf(lrms, node);
  const hasResource = lrms.services.some((service) => service.node === node && service.state === 'started');
  return lrms.disarm === undefined && lrm !== undefined && reportsArmed(lrm) && hasResource;
}
