/** Judges a guest that an operator is migrating in Proxmox VE, which stops a container until its disks have arrived. Pure. */

import { volumeBytes } from '../../model/cluster/guest-config.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import type { Copy, Verdict } from '../../model/decision.ts';
import { limitForSize } from '../../model/task-limit.ts';
import type { Advice } from '../../util/advice.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';

/** For the shutdown, the cleanup and the start. */
const OVERHEAD_MS = 10 * MINUTE_MS;
/** How long failures are still ignored after the unlock. */
const START_MS = MINUTE_MS;

interface RunningMigration {
  readonly text: string;
  readonly next: Advice;
  /** Until when it explains that the guest is down (epoch ms); null: it does not. */
  readonly until: number | null;
}

/** A migration to another cluster leaves its source stopped and locked. A start would run the guest twice. */
export function mayHaveMovedAway({ lock, status }: GuestDetail): boolean {
  return lock === 'migrate' && status === 'stopped';
}

export function movedAwayAdvice(name: string): string {
  return `if you have moved ${name} out of the cluster, set \`mode: off\` for it in the inventory`;
}

/** Null: no node reports a running migration of this copy. */
export function runningMigration(observation: Observation, copy: Copy): RunningMigration | null {
  const task = observation.clusters[copy.cluster]?.migrations?.find(({ vmid }) => vmid === copy.vmid);
  const detail = detailOfCopy(observation, copy);
  if (task === undefined || detail === undefined) return null;
  const { from, startedAt, offlineNode } = task;
  const text = `${guestLabel(copy)} is being migrated from ${from}`;
  const stop = `stop the migration task on ${from} in Proxmox VE`;
  // The task hangs until its target returns.
  if (offlineNode !== undefined)
    return {
      text: `${text}, but ${offlineNode} is offline`,
      next: `bring ${offlineNode} back online, or ${stop}`,
      until: null,
    };
  // Most storages send the whole volume, including its empty part.
  const limitMs = OVERHEAD_MS + limitForSize(0, volumeBytes(detail.config));
  if (observation.at >= startedAt + limitMs)
    return {
      text: `${text}, which should have ended within ${formatDuration(limitMs)}`,
      next: `unless its log shows progress, ${stop}`,
      until: null,
    };
  // A VM keeps serving during a live migration.
  const until = detail.status === 'running' ? null : startedAt + limitMs;
  return { text, next: `wait for the migration to finish, or ${stop}`, until };
}

/** `before`: the verdict of the previous poll. */
export function migrationVerdict(
  observation: Observation,
  copy: Copy,
  before: Verdict | null | undefined,
): Verdict | null {
  const migration = runningMigration(observation, copy) ?? endingMigration(observation, copy, before);
  if (migration?.until == null) return null;
  const reason = `${migration.text}; failures are ignored meanwhile`;
  return { kind: 'stopped-by-hand', reason, until: migration.until, isMigrating: true };
}

/** Proxmox VE unlocks a container before it starts it on the target. */
function endingMigration(
  observation: Observation,
  copy: Copy,
  before: Verdict | null | undefined,
): Omit<RunningMigration, 'next'> | null {
  if (before?.isMigrating !== true || !apiResponds(observation.clusters[copy.cluster], copy.node))
    return null;
  // A lock without a task is left from a failed migration.
  if (detailOfCopy(observation, copy)?.lock === 'migrate') return null;
  const until = Math.min(before.until ?? 0, observation.at + START_MS);
  return observation.at < until
    ? { text: `${guestLabel(copy)} is starting after its migration`, until }
    : null;
}
