/** Reads the inventory's entry from a journal. */
import { StateError } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { StoredGuest } from '../../model/inventory/protected-guest-schema.ts';

/**
 * The guest's entry as of the start of the operation. Throws StateError if it is missing: the journal is then unusable.
 */
export function guestFromJournal(op: Operation): ProtectedGuest {
  const entry = StoredGuest.safeParse(op.entry);
  if (entry.success) return entry.data;
  throw new StateError(
    `${op.id} (${op.container}) can't be gone on with: its journal does not hold the inventory's entry any more — ${op.container} is not touched meanwhile`,
    {
      hint: 'restore the journal from a backup or, once you have seen in the cluster how far it got, move it away',
    },
  );
}
