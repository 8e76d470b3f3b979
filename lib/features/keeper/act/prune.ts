/** Deletes the surplus archives from a node's own storage. */

import { listGuestBackups } from '../../../act/backup/list.ts';
import { pruneNow, volidsInUse } from '../../../act/backup/prune.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { healthyUntil, lastBackupBefore } from '../../../decide/backups/pre-outage.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import { archiveOf } from '../../../model/cluster/volid.ts';
import { EXIT, LockedError, messageOf, rethrowUnlessStepFailed } from '../../../util/errors.ts';
import type { KeptGuest } from '../decide/due.ts';
import { surplusArchives } from '../decide/surplus.ts';

/**
 * Returns any errors; null: the guest is busy, usually because another node is pruning its archives too. `isSeparate`:
 * the keeper's storage is known to be another directory. Otherwise an archive that both list may be one file.
 */
export async function pruneArchives(
  context: ActContext,
  { guest, keeper, keep }: KeptGuest,
  own: string,
  isSeparate: boolean,
): Promise<readonly string[] | null> {
  try {
    const found = await listGuestBackups(context, guest);
    // Nothing is deleted while it is uncertain which copy is the current one.
    if (found.problems.length > 0) return [];
    const [inUse, now] = [volidsInUse(context.operations.running()), context.runtime.clock.now()];
    const ofKeeper = found.backups.filter(({ storage }) => storage === keeper.storage);
    const mayBeOnlyFile = ({ volid }: BackupView): boolean =>
      own !== keeper.storage &&
      !isSeparate &&
      ofKeeper.some((other) => archiveOf(other.volid) === archiveOf(volid));
    // A failing guest still gets backups, and the protection of its last healthy one may have been refused.
    const record = context.state.read().containers[guest.name];
    const since = record === undefined ? null : healthyUntil(record);
    const healthy = since === null ? null : lastBackupBefore(since, ofKeeper, { ...found, guest });
    const entries = surplusArchives(
      found.backups,
      { own, keeper: keeper.storage, keep },
      { ...found, guest, inUse, now },
    ).filter(({ backup }) => !mayBeOnlyFile(backup) && backup !== healthy);
    return (await pruneNow(context, guest, found, entries, `${keeper.node} has a newer backup`)).failures;
  } catch (error) {
    if (error instanceof LockedError && error.exitCode === EXIT.locked) return null;
    rethrowUnlessStepFailed(error, context.signal);
    return [`cannot prune the archives of ${guest.name} on ${own}: ${messageOf(error)}`];
  }
}
