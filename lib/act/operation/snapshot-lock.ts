/**
 * Recognizes a locked snapshot, whose protection cannot be changed. A backup server locks a snapshot while a restore
 * reads it or the next backup is written. If the writer's node fails, the lock stays for about 13 minutes.
 */

import { isPbsSnapshot } from '../../model/cluster/volid.ts';
import type { PveApi } from '../../pve/api.ts';
import { PveError, rethrowUnlessRequestFailed } from '../../util/errors.ts';

export class SnapshotLockedError extends PveError {}

/** Sets or clears a backup's protection. Throws SnapshotLockedError if it is locked, and otherwise PveError. */
export async function requestProtection(
  api: PveApi,
  { node, volid }: { readonly node: string; readonly volid: string },
  on: boolean,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    await api.protectBackup(node, volid, on, { signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    const mayBeLocked = isPbsSnapshot(volid) && error.message.includes('400 Bad Request');
    if (!mayBeLocked || !(await acceptsNotes(api, node, volid, signal))) throw error;
    throw new SnapshotLockedError(`${volid} is locked by a backup or a restore`, {
      outcome: 'refused',
      status: error.status,
      hint: 'try again when that task has ended; if its node has failed, the lock lasts about 13 minutes',
      cause: error,
    });
  }
}

/** Proxmox VE reports a lock and read-only maintenance alike, but only maintenance also refuses unchanged notes. */
async function acceptsNotes(
  api: PveApi,
  node: string,
  volid: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  try {
    await api.noteBackup(node, volid, await api.inspect.backupNotes(node, volid, { signal }), { signal });
    return true;
  } catch (error) {
    // The caller then reports the original error.
    rethrowUnlessRequestFailed(error, signal);
    return false;
  }
}
