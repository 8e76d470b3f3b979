/** Deletes the surplus archives from a node's own storage. */

import { listGuestBackups } from '../../../act/backup/list.ts';
import { pruneNow, volidsInUse } from '../../../act/backup/prune.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../../util/errors.ts';
import type { KeptGuest } from '../decide/due.ts';
import { surplusArchives } from '../decide/surplus.ts';

/** Returns any errors. */
export async function pruneArchives(
  context: ActContext,
  guests: readonly KeptGuest[],
  own: string,
): Promise<string[]> {
  const errors: string[] = [];
  for (const kept of guests)
    try {
      errors.push(...(await pruneGuest(context, kept, own)));
    } catch (error) {
      rethrowUnlessStepFailed(error, context.signal);
      errors.push(`cannot prune the archives of ${kept.guest.name} on ${own}: ${messageOf(error)}`);
    }
  return errors;
}

async function pruneGuest(
  context: ActContext,
  { guest, keeper }: KeptGuest,
  own: string,
): Promise<readonly string[]> {
  const { operations, runtime } = context;
  const found = await listGuestBackups(context, guest);
  const { current, macs, line, backups, problems } = found;
  // Nothing is deleted while it is uncertain which copy is the current one.
  if (problems.length > 0 || guest.backup.copy === undefined) return [];
  const entries = surplusArchives(
    backups,
    { own, keeper: keeper.storage, keep: guest.backup.copy.keep },
    { guest, current, macs, line, inUse: volidsInUse(operations.running()), now: runtime.clock.now() },
  );
  const reason = `${keeper.node} has a newer backup`;
  return (await pruneNow(context, guest, found, entries, reason)).failures;
}
