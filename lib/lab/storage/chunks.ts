/** What follows from the chunks that the snapshots of a group share: short backups, little space, inherited damage. */

import { DAY_MS } from '../../util/units.ts';
import type { World } from '../world.ts';
import type { ChunkTrouble } from './pbs.ts';
import { isLocked } from './snapshot-locks.ts';
import type { Archive } from './storage.ts';

/** The share of a guest's data that changes in a day. */
const DAILY_CHANGE = 0.1;
/** How long a backup takes that finds no change. */
const UNCHANGED_SECONDS = 2;

interface Group {
  readonly storage: { readonly id: string };
  readonly vmid: number;
}

function snapshotsOf({ storages }: World, { storage, vmid }: Group): Archive[] {
  return storages.archives
    .filter((archive) => archive.storage === storage.id && archive.vmid === vmid)
    .toSorted((a, b) => b.at - a.at);
}

/** The snapshot whose chunks the next backup reuses: the group's newest, unless it has failed its verification. */
export function baseOf(world: World, group: Group): Archive | undefined {
  const newest = snapshotsOf(world, group).find(({ unfinished }) => !unfinished);
  return newest?.verification === 'failed' ? undefined : newest;
}

/** The server's error if the group already has a writer, which may be a failed node (its source); otherwise null. */
export function groupProblem(world: World, group: Group): string | null {
  return snapshotsOf(world, group).some((snapshot) => snapshot.unfinished && isLocked(snapshot))
    ? 'while creating locked backup group: unable to acquire backup group lock'
    : null;
}

/** A backup does not upload a chunk that its base lists, even if the server has lost it. Measured. */
export function inheritedTrouble(base: Archive | undefined, { encrypted }: Archive): ChunkTrouble | null {
  return base?.encrypted === encrypted ? base.chunk : null;
}

/**
 * How long a backup takes. `seconds`: to read everything. It reads only the changes if its base is the last snapshot of
 * the same `tracker`, so a backup to another storage in between makes it read everything.
 */
export function readingSeconds(
  world: World,
  job: Group & { readonly at: number; readonly seconds: number },
  tracker: string | undefined,
): number {
  const base = baseOf(world, job);
  if (tracker === undefined || base?.tracker !== tracker) return job.seconds;
  const isLast = !world.storages.archives.some((other) => other.tracker === tracker && other.at > base.at);
  return isLast ? Math.min(job.seconds, UNCHANGED_SECONDS + job.seconds * changed(base, job)) : job.seconds;
}

/** The bytes that these snapshots take on their server. */
export function sharedSize(snapshots: readonly Archive[]): number {
  const previous = new Map<number, Archive>();
  let bytes = 0;
  for (const snapshot of snapshots.toSorted((a, b) => a.at - b.at)) {
    const base = previous.get(snapshot.vmid);
    bytes += snapshot.size * (base === undefined ? 1 : changed(base, snapshot));
    previous.set(snapshot.vmid, snapshot);
  }
  return bytes;
}

function changed(base: Archive, { at }: { readonly at: number }): number {
  return Math.min(1, (DAILY_CHANGE * (at - base.at)) / DAY_MS);
}
