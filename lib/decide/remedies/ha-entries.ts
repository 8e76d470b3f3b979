/** The advice to remove a guest's HA entry. An autostart block is such an entry, and prevents split-brain. Pure. */

import type { HaEntry } from '../../model/cluster/ha.ts';
import { hasGuardComment, isHaStartRequested } from '../copies/ha-guard.ts';

/** A working autostart block is left to `reconcile`, which removes it only when that is safe. */
export function removeHaEntryCommand(entry: Pick<HaEntry, 'sid' | 'state' | 'comment'>): string {
  return hasGuardComment(entry) && !isHaStartRequested(entry)
    ? 'proxwarden reconcile'
    : removeBlockCommand(entry.sid);
}

/** Only for a block that no run will remove: its guest is forgotten, its operation unknown, or ProxWarden uninstalled. */
export function removeBlockCommand(sid: string): string {
  return `ha-manager remove ${sid}`;
}
