/** Finds the failing guests for which only further polls can start a recovery or raise an alert. Pure. */

import { mayRestart } from '../../model/inventory/consent.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { isInMaintenance } from '../../model/state/maintenance.ts';
import type { State } from '../../model/state/state.ts';

/** `busy`: the guests with an operation. `isBlocked`: the last run has asked an operator to act. */
export function undecidedGuests(
  { guests }: Pick<Inventory, 'guests'>,
  state: State,
  { busy, isBlocked }: { readonly busy: readonly string[]; readonly isBlocked: boolean },
): string[] {
  if (state.paused !== null) return [];
  return Object.values(guests)
    .filter(({ name, mode, failover }) => {
      const record = state.containers[name];
      if (mode === 'off' || record?.verdict?.kind !== 'unhealthy') return false;
      if (busy.includes(name) || isInMaintenance(state, name)) return false;
      // Another guest's trouble must not keep this one from its alert.
      if (!record.down) return true;
      const mayRecover = mode === 'protect' && mayRestart(failover) && record.streak?.unproven !== true;
      return mayRecover && !isBlocked && busy.length === 0;
    })
    .map(({ name }) => name);
}
