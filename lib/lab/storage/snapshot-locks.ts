/**
 * The locks of a backup server. A restore locks the snapshot that it reads; a backup locks the one that it writes, and
 * the previous one of its group. Measured with proxmox-backup 4.2.3.
 */

import { MINUTE_MS } from '../../util/units.ts';
import type { Task } from '../tasks.ts';
import type { World } from '../world.ts';
import type { Archive } from './storage.ts';

/** When the server's TCP keepalive ends the connection of a failed node (its source). */
const KEEPALIVE_MS = 13 * MINUTE_MS;

/** Runs `work` while the task holds the locks of these snapshots. */
export async function withLocks<T>(
  task: Task,
  snapshots: readonly (Archive | undefined)[],
  work: () => Promise<T>,
): Promise<T> {
  for (const snapshot of snapshots) snapshot?.lockedBy.add(task);
  try {
    return await work();
  } finally {
    // Not reached if the worker is killed.
    for (const snapshot of snapshots) snapshot?.lockedBy.delete(task);
  }
}

export function isLocked({ lockedBy }: Archive): boolean {
  return lockedBy.size > 0;
}

/** A killed worker's connection closes at once. */
export function releaseLocks({ storages }: World, task: Task): void {
  for (const { lockedBy } of storages.archives) lockedBy.delete(task);
}

/** After a power loss the server keeps the node's locks until the keepalive expires, or the node boots. */
export function expireLocksLater(world: World, node: string): void {
  const lost = lockHolders(world, node);
  if (lost.length > 0) world.core.after(KEEPALIVE_MS, () => disconnect(world, lost));
}

export function expireLocksAtBoot(world: World, node: string): void {
  disconnect(world, lockHolders(world, node));
}

function lockHolders({ storages }: World, node: string): Task[] {
  return storages.archives.flatMap(({ lockedBy }) => [...lockedBy]).filter((task) => task.node === node);
}

/** The server removes what these tasks were writing. */
function disconnect({ storages }: World, tasks: readonly Task[]): void {
  for (const archive of storages.archives)
    for (const task of tasks)
      if (archive.lockedBy.delete(task) && archive.unfinished) {
        storages.removeArchive(archive);
        storages.expired.add(archive.volid);
      }
}
