/** Deletes the surplus archives from a node's own storage. */

import { listGuestBackups } from '../../../act/backup/list.ts';
import { pruneNow, volidsInUse } from '../../../act/backup/prune.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { EXIT, LockedError, messageOf, rethrowUnlessStepFailed } from '../../../util/errors.ts';
import type { KeptGuest } from '../decide/due.ts';
import { surplusArchives } from '../decide/surplus.ts';

/** Returns any errors; null: the guest is busy, usually because another node is pruning its archives too. */
export async function pruneArchives(
  context: ActContext,
  { guest, keeper, keep }: KeptGuest,
  own: string,
): Promise<readonly string[] | null> {
  try {
    const found = await listGuestBackups(context, guest);
    // Nothing is deleted while it is uncertain which copy is the current one.
    if (found.problems.length > 0) return [];
    const [inUse, now] = [volidsInUse(context.operations.running()), context.runtime.clock.now()];
    const entries = surplusArchives(
      found.backups,
      { own, keeper: keeper.storage, keep },
      { ...found, guest, inUse, now },
    );
    return (await pruneNow(context, guest, found, entries, `${keeper.node} has a newer backup`)).failures;
  } catch (error) {
    if (error instanceof LockedError && error.exitCode === EXIT.locked) return null;
    rethrowUnlessStepFailed(error, context.signal);
    return [`cannot prune the archives of ${guest.name} on ${own}: ${messageOf(error)}`];
  }
}
