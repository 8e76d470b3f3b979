/** The advice to remove a guest's HA entry. An autostart block is such an entry, and prevents split-brain. Pure. */

import type { HaEntry } from '../../model/cluster/ha.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { shellStep } from '../../model/steps/steps.ts';
import type { Step } from '../../util/advice.ts';
import { hasGuardComment, isHaStartRequested } from '../copies/ha-guard.ts';

/** A working autostart block is left to `reconcile`, which removes it only when that is safe. */
export function removeHaEntryStep(entry: Pick<HaEntry, 'sid' | 'state' | 'comment'>): Step {
  return hasGuardComment(entry) && !isHaStartRequested(entry)
    ? proxwarden('reconcile')
    : removeBlockStep(entry.sid);
}

/** Only for a block that no run will remove: its guest is forgotten, its operation unknown, or ProxWarden uninstalled. */
export function removeBlockStep(sid: string): Step {
  return shellStep(`ha-manager remove ${sid}`, 'accept-risk');
}
