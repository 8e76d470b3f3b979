/**
 * Finds guests with a backup lock, and whether that backup has ended: the lock remains if its node or the quorum is
 * lost.
 */

import { isLockedForBackup, mayBeBackupLock } from '../../model/cluster/backup-lock.ts';
import type { ClusterView, GuestDetail } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import type { TaskListEntry } from '../../pve/replies/guest.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ViewDeps } from '../cluster/view.ts';

/** An open console is a task of the guest, but holds no lock. */
export function mayHoldLock({ id, type }: Pick<TaskListEntry, 'id' | 'type'>, vmid: number): boolean {
  return id === String(vmid) && !type.endsWith('proxy');
}

/** Reads the backup locks of the guests in `details`. If they can't be read, they stay unknown. */
export async function readBackupLocks(view: ClusterView, deps: ViewDeps): Promise<Reading> {
  const locked = view.details.filter(({ lock }) => mayBeBackupLock(lock));
  if (locked.length === 0) return {};
  const found = await Promise.all(locked.map((detail) => readBackupLock(detail, deps)));
  return { backupLocks: found.filter((lock) => lock !== null) };
}

/** Reads the lock twice. If the guest is locked both before and after a moment without any task, the lock is stale. */
async function readBackupLock(
  detail: GuestDetail,
  { api, signal }: ViewDeps,
): Promise<NonNullable<ClusterView['backupLocks']>[number] | null> {
  const { node, vmid, type, lock } = detail;
  try {
    const running = await api.runningTasks(node, null, { signal });
    const isBackingUp = running.some((task) => task.type === 'vzdump');
    if (lock !== 'backup') {
      // VMs are backed up without a snapshot.
      if (type === 'qemu') return null;
      const snapshots = await api.inspect.snapshots(node, detail, { signal });
      // A running backup may have removed its snapshot since the lock was read.
      const isGone = isBackingUp && snapshots.every(({ isUnfinished }) => !isUnfinished);
      if (!isLockedForBackup(snapshots) && !isGone) return null;
    }
    if (isBackingUp) return { node, vmid, cut: false };
    if (running.some((task) => mayHoldLock(task, vmid))) return null;
    const after = await api.guestDetail(node, vmid, { signal });
    // A frequent job may have locked the guest again since the tasks were read.
    const isStale = after.lock === lock && (await api.runningTasks(node, 'vzdump', { signal })).length === 0;
    return { node, vmid, cut: isStale };
  } catch (error) {
    // A lock that is not proven to be stale is never removed.
    rethrowUnlessRequestFailed(error, signal);
    return null;
  }
}
