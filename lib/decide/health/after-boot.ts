/** Recognises stopped guests that only ProxWarden will start, so that waiting for them is pointless. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { isUnread } from '../../model/cluster/last-task.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { DAY_MS, HOUR_MS } from '../../util/units.ts';
import { bootTimeOf } from '../nodes/booting.ts';

/** A guest that has stayed stopped for this long after a boot is not expected to start anymore. */
const RECENT_BOOT_MS = DAY_MS;
/** How long a UPS may keep the nodes running after their guests were stopped. */
const POWER_CUT_LEAD_MS = HOUR_MS;

/** Whether ProxWarden starts the guest's current copy after a boot. `onboot`: that copy's, if it is known. */
export function isStartedByProxWarden(
  guest: ProtectedGuest,
  record: GuestState | undefined,
  onboot: boolean | undefined,
): boolean {
  return (
    (guest.mode === 'protect' && guest.failover.autostart === 'proxwarden') ||
    (record?.onbootBefore === 'on' && onboot === false)
  );
}

/** The time of the boot, if the copy is stopped and has not been created, started or stopped since; otherwise null. */
export function unusedSinceBoot(
  current: Copy,
  { lastHealthyAt }: Pick<GuestState, 'lastHealthyAt'>,
  observation: Observation,
): number | null {
  const [bootedAt, detail] = [bootTimeOf(observation, current), detailOfCopy(observation, current)];
  if (bootedAt === null || detail?.status !== 'stopped' || detail.starting !== undefined) return null;
  if (isUnread(detail.lastTask)) return null;
  // The task log is the better evidence, since an older copy may have passed the checks.
  const usedAt = detail.lastTask?.endedAt ?? Math.max(lastHealthyAt ?? 0, current.since);
  return usedAt < bootedAt ? bootedAt : null;
}

/** Whether a boot has ended a manual stop, as it would have with the onboot=1 that ProxWarden has turned off. */
export function hasBootEndedStop(
  current: Copy,
  record: GuestState | undefined,
  observation: Observation,
): boolean {
  // Without a task on this node, the guest may have been migrated here after the boot.
  if (record?.onbootBefore !== 'on' || detailOfCopy(observation, current)?.lastTask == null) return false;
  const bootedAt = unusedSinceBoot(current, record, observation);
  return bootedAt !== null && observation.at - bootedAt < RECENT_BOOT_MS;
}

/**
 * Whether the guest was stopped shortly before all nodes went down, as a UPS script does, and only its node has not
 * booted again. That boot would have started the guest.
 */
export function wasStoppedForPowerCut(
  current: Copy,
  record: GuestState | undefined,
  observation: Observation,
  { lastSeenOnline }: Pick<State, 'lastSeenOnline'>,
): boolean {
  const [view, seenAt] = [observation.clusters[current.cluster], lastSeenOnline[nodeKey(current)]];
  if (view === undefined || seenAt === undefined || bootTimeOf(observation, current) !== null) return false;
  if (record?.identity?.onboot !== true && record?.onbootBefore !== 'on') return false;
  if (seenAt - (record.lastHealthyAt ?? -Infinity) > POWER_CUT_LEAD_MS) return false;
  const boots = (view.standalone ? Object.values(observation.clusters) : [view]).flatMap(
    ({ cluster, nodes }) =>
      nodes.flatMap(({ name }) => bootTimeOf(observation, { cluster, node: name }) ?? []),
  );
  return boots.length > 0 && boots.every((bootedAt) => bootedAt > seenAt);
}

/** Why a current copy is started whose lost config has been put back, with onboot=0. That is tried once. */
export function startAfterLostConfigReason(
  { mode }: ProtectedGuest,
  current: Copy | null,
  { configLostAt, restartedAt }: Pick<GuestState, 'configLostAt' | 'restartedAt'>,
  observation: Observation,
): string | null {
  if (mode !== 'protect' || current === null || configLostAt === undefined) return null;
  const detail = detailOfCopy(observation, current);
  if (detail?.status !== 'stopped' || detail.starting !== undefined) return null;
  return (restartedAt ?? 0) < configLostAt
    ? `start ${guestLabel(current)} on ${current.node} because its lost config is back`
    : null;
}
