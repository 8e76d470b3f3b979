/** Reads the inventory's entry from a journal. */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { StoredGuest } from '../../model/inventory/protected-guest-schema.ts';
import type { Operation } from '../../model/operation.ts';
import { StateError } from '../../util/errors.ts';

/**
 * The guest's entry as of the start of the operation. Throws StateError if it is missing: the journal is then unusable.
 */
export function guestFromJournal(op: Operation): ProtectedGuest {
  const entry = StoredGuest.safeParse(op.entry);
  if (entry.success) return entry.data;
  throw new StateError(
    `cannot resume ${op.id} (${op.container}) because its journal has no valid inventory entry; ProxWarden takes no action on ${op.container} until this is fixed`,
    {
      hint: 'restore the journal from a backup, or check in the cluster how far the operation got and then move the journal out of the state directory',
    },
  );
}
