/** Keeps the lines of a mutual pair's instance up to date (model/copies/instance-note.ts), at the end of each run. */
import { allCopies } from '../../decide/copies/find-copies.ts';
import { assess } from '../../decide/decide.ts';
import { instanceNoteOf, RENEW_IDLE_MS, RENEW_MS } from '../../decide/instances.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { ownNode } from '../../model/inventory/mutual.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { writeOwnNote } from '../operation/claim.ts';
import type { ActContext } from '../operation/context.ts';
import { busyGuests } from '../operation/running.ts';
import { sharedDigest } from '../../inventory/digest.ts';

/** This also releases the claims of operations that were killed at their end, or whose journals are lost. */
export async function renewInstanceNotes(context: ActContext, observation: Observation): Promise<void> {
  const { inventory, runtime, state, reporter } = context;
  const own = ownNode(inventory);
  if (own === null) return;
  for (const { guest, copies, verdict } of assess(inventory, observation, state.read())) {
    if (guest.mode !== 'protect' || copies.unsettled !== undefined) continue;
    // An operation is journaled before it claims, so the journals are read after the notes.
    const unlessEnded = (claim: string | undefined): string | undefined =>
      claim !== undefined && busyGuests(context).busy.has(guest.name) ? claim : undefined;
    for (const copy of allCopies(copies)) {
      if (copy.cluster !== own.cluster || detailOfCopy(observation, copy)?.lock !== null) continue;
      const note = instanceNoteOf(observation, copy);
      const claim = note?.operation;
      if (copy !== copies.current && claim === undefined) continue;
      const intervalMs = claim !== undefined || verdict.kind === 'unhealthy' ? RENEW_MS : RENEW_IDLE_MS;
      const isCurrent =
        note?.inventory === sharedDigest(inventory) && Math.abs(runtime.clock.now() - note.at) < intervalMs;
      try {
        if (!isCurrent || unlessEnded(claim) !== claim) await writeOwnNote(context, copy, unlessEnded);
      } catch (error) {
        rethrowUnlessStepFailed(error, context.signal);
        const text = `cannot update the notes of ${guestLabel(copy)} (${messageOf(error)}); the next run retries`;
        reporter.report({ kind: 'note', level: 'info', container: guest.name, text });
      }
    }
  }
}
