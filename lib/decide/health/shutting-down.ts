/**
 * Recognises a guest that an operator is shutting down, rebooting or hibernating. Its service ends first, the rest may take minutes, and it goes
 * on after Proxmox VE's task has given up. Pure.
 */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { isUnread, type UnfinishedShutdown } from '../../model/cluster/last-task.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy, Verdict } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { passesWithoutService } from '../../model/inventory/status-only-check.ts';
import type { GuestState } from '../../model/state/state.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { isInBulkStop } from '../nodes/shutdown.ts';

/** A task that begins further in the future has a wrong time, which must not extend the grace period. */
const CLOCK_SLACK_MS = 5 * MINUTE_MS;

/** Some checks pass until a guest is off. One that still passes them this long after a shutdown began has ignored it. */
export const IGNORED_AFTER_MS = 4 * MINUTE_MS;

export interface ShutdownInput {
  readonly guest: ProtectedGuest;
  readonly observation: Observation;
  readonly current: Copy;
  readonly record: GuestState | undefined;
}

/** The operator's shutdown that explains why the guest is down; null: there is none. */
export function shutdownInEffect(input: ShutdownInput): UnfinishedShutdown | null {
  const { guest, observation, current, record } = input;
  const detail = detailOfCopy(observation, current);
  const [view, shutdown] = [observation.clusters[current.cluster], detail?.shutdown];
  if (view === undefined || shutdown == null || record?.ownStops?.includes(shutdown.startedAt) === true)
    return null;
  // A node's shutdown has its own rules, and may be that of a fence.
  if (isInBulkStop(view, current.node, shutdown.startedAt)) return null;
  const until = shutdown.startedAt + guest.rebootGraceMs;
  // A guest that has served since the task ended has ignored it.
  const ignoredFrom = Math.max(
    shutdown.endedAt ?? Infinity,
    passesWithoutService(guest) ? shutdown.startedAt + IGNORED_AFTER_MS : 0,
  );
  if ((record?.lastHealthyAt ?? 0) > ignoredFrom) return null;
  // The guest may have stopped in time, although the next poll has come later.
  if (detail?.status === 'stopped' && record?.verdict?.shutdownBy !== undefined) return shutdown;
  return observation.at < until && observation.at > shutdown.startedAt - CLOCK_SLACK_MS ? shutdown : null;
}

/** The verdict until the guest is off, for at most `rebootGrace`; null: no operator is shutting it down. */
export function shuttingDownVerdict(input: ShutdownInput): Verdict | null {
  const { guest, observation, current, record } = input;
  const detail = detailOfCopy(observation, current);
  const isRead = detail?.status === 'stopped' ? !isUnread(detail.lastTask) : detail?.shutdown !== undefined;
  // A failed read does not end the shutdown that the last poll has seen.
  const before = record?.verdict;
  if (!isRead)
    return before?.shutdownBy !== undefined && observation.at < (before.until ?? 0) ? before : null;
  const shutdown = shutdownInEffect(input);
  if (shutdown === null || (detail?.status === 'stopped' && shutdown.endedAt !== null)) return null;
  const { user, startedAt, isReboot, isHibernation } = shutdown;
  const what = isReboot === true ? 'rebooted' : isHibernation === true ? 'hibernated' : 'shut down';
  const mayReturn =
    isReboot === true || observation.clusters[current.cluster]?.unreadTasks?.[current.node] !== undefined;
  return {
    kind: 'stopped-by-hand',
    reason: `being ${what} by ${user}; failures are ignored meanwhile`,
    until: startedAt + guest.rebootGraceMs,
    ...(mayReturn ? {} : { shutdownBy: user }),
  };
}
