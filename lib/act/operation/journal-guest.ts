/** Reads the inventory's entry from a journal. */
import { StateError } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { StoredGuest } from '../../model/inventory/protected-guest-schema.ts';

/** The container's entry from the time when the operation began. Throws StateError: a journal without it is useless. */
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
