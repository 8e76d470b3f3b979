/** Caches which copies are stopped and which is running, as their nodes just reported (decide/copies/read-cache.ts). */

import { mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { isListed } from '../../decide/copies/find-copies.ts';
import { findGuard } from '../../decide/copies/ha-guard.ts';
import type { Assessment } from '../../decide/decision-input.ts';
import { storedKind } from '../../model/cluster/guest-kind.ts';
import { detailOf, detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { attemptsOf, type AbandonedCopy } from '../../model/copies/abandoned-copy.ts';
import { isRetired, parseLineage } from '../../model/copies/lineage.ts';
import type { GuestState } from '../../model/state/state.ts';

/** The stopped copies. Those that this poll did not read keep their cached entries. */
export function cacheStoppedCopies(
  { resting: before }: Pick<GuestState, 'resting'>,
  { guest, copies }: Pick<Assessment, 'guest' | 'copies'>,
  { clusters }: Observation,
): GuestState['resting'] {
  const after: GuestState['resting'] = {};
  // Do not cache: onboot=0 must be known from just before a node fails.
  if (guest.failover.autostart === 'proxwarden') return after;
  for (const old of copies.superseded) {
    const key = `${old.cluster}/${old.node}/${old.vmid}`;
    const detail = detailOf(clusters[old.cluster], old);
    const known = before[key];
    if (detail === undefined) {
      if (known !== undefined) after[key] = known;
      continue;
    }
    const { status, onboot, lock, readAt, tags, description } = detail;
    const view = clusters[old.cluster];
    // A guarded copy is read every time, because an interrupted run may have left part of the guard.
    const guarded = view !== undefined && findGuard(view, old) !== null;
    const isCacheable = status === 'stopped' && !onboot && lock === null && isRetired(detail) && !guarded;
    if (isCacheable && mayHaveVmid(guest, old.cluster, old.vmid))
      after[key] = { readAt, ...storedKind(detail), tags, line: parseLineage(description) };
  }
  return after;
}

/** Forgets copies that were abandoned but not deleted, as soon as their cluster no longer has them. */
export function dropDeletedAttempts(record: GuestState, observation: Observation): GuestState {
  const still = attemptsOf(record).flatMap((attempt): AbandonedCopy[] => {
    if (observation.clusters[attempt.cluster]?.quorate !== true) return [attempt];
    if (!isListed(attempt, observation)) return [];
    const detail = detailOfCopy(observation, attempt);
    if (detail?.lock !== null) return [attempt];
    // The copy that it was to replace is still there, or another operation has used the vmid since.
    const madeBy = parseLineage(detail.description)?.operation ?? attempt.operation;
    if (isRetired(detail) || madeBy !== attempt.operation) return [];
    return [detail.status === 'running' ? { ...attempt, unstarted: undefined } : attempt];
  });
  return { ...record, attempts: still };
}

/**
 * Caches the current copy while it is running and needs no action. An original needs no entry: the inventory describes
 * it.
 */
export function cacheRunningCopy(
  { running: before, onbootOwed }: Pick<GuestState, 'running' | 'onbootOwed'>,
  { guest, copies: { current } }: Pick<Assessment, 'guest' | 'copies'>,
  { clusters }: Observation,
): GuestState['running'] {
  if (guest.failover.autostart === 'proxwarden' || onbootOwed || current === null) return {};
  const key = `${current.cluster}/${current.node}/${current.vmid}`;
  const detail = detailOf(clusters[current.cluster], current);
  const known = before[key];
  if (detail === undefined) return known === undefined ? {} : { [key]: known };
  const { status, lock, readAt, tags, description } = detail;
  const line = parseLineage(description);
  const settled =
    status === 'running' && lock === null && line?.phase === 'live' && line.stopped === undefined;
  return settled ? { [key]: { readAt, ...storedKind(detail), tags, line } } : {};
}
