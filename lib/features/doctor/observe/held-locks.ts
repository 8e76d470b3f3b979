/** Tells the lock of a migration, a snapshot or a clone from one that a crash has left. Read-only. */

import type { ClusterView } from '../../../model/cluster/observation.ts';
import { mayHoldLock } from '../../../observe/backups/backup-locks.ts';
import type { PveReads } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';

/** The vmids that a task has locked. A failed read counts as a gap of the diagnosis (failed-reads.ts). */
export async function readHeldLocks(
  api: PveReads,
  view: ClusterView,
  options: CallOptions,
): Promise<number[]> {
  const locked = view.details.filter(({ lock }) => lock !== null && lock !== 'suspended');
  if (locked.length === 0) return [];
  try {
    // A migration's task stays on the source node after the config has moved.
    const nodes = view.nodes.filter(({ online }) => online);
    const tasks = await Promise.all(nodes.map(({ name }) => api.runningTasks(name, null, options)));
    const held: number[] = [];
    for (const { node, vmid, lock } of locked) {
      const isRunning = tasks.flat().some((task) => mayHoldLock(task, vmid));
      // The task may have ended since the lock was read.
      if (isRunning || (await api.guestDetail(node, vmid, options)).lock !== lock) held.push(vmid);
    }
    return held;
  } catch (error) {
    rethrowUnlessRequestFailed(error, options.signal);
    return [];
  }
}
