/**
 * Tests whether a node's storage and its keepers' are one directory, as on a share that is not marked as shared. Equal
 * paths prove nothing, since each node usually has its own disk there.
 */

import { isSameDirectory } from '../../../act/backup/copy-archive.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import type { NodeStorage } from '../../../decide/backups/keepers.ts';
import type { TransferProblem } from '../../../model/state/copying.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { shellStep } from '../../../model/steps/steps.ts';
import { advice } from '../../../util/advice.ts';
import { rethrowUnlessStepFailed } from '../../../util/errors.ts';
import { groupBy } from '../../../util/lists.ts';
import type { KeptGuest } from '../decide/due.ts';

export interface Sharing {
  /** The keepers that are proven to have another directory. */
  readonly separate: readonly string[];
  readonly sharing: TransferProblem | undefined;
}

/** `guests`: those with archives to delete. `before`: the last finding, which only a disproof ends. */
export async function findSharing(
  context: ActContext,
  own: NodeStorage,
  guests: readonly KeptGuest[],
  before: TransferProblem | undefined,
): Promise<Sharing> {
  const separate: string[] = [];
  let sharing: TransferProblem | undefined;
  const others = groupBy(
    guests.filter(({ keeper }) => keeper.node !== own.node),
    ({ keeper }) => keeper.node,
  );
  for (const [kept] of others.values()) {
    if (kept === undefined) continue;
    const isSame = await compare(context, kept, own, kept.keeper);
    if (isSame === false) separate.push(kept.keeper.node);
    if (isSame === true) sharing ??= await problemOf(context, kept, own);
  }
  const isDisproved = others.size > 0 && separate.length === others.size;
  return { separate, sharing: sharing ?? (isDisproved ? undefined : before) };
}

/** Null: unknown. Whatever prevents the test also fails the next copy, which reports it. */
async function compare(
  context: ActContext,
  { guest }: KeptGuest,
  own: NodeStorage,
  other: NodeStorage,
): Promise<boolean | null> {
  try {
    return await isSameDirectory({ ...context, guest }, own, other);
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    return null;
  }
}

async function problemOf(context: ActContext, kept: KeptGuest, own: NodeStorage): Promise<TransferProblem> {
  const { keeper, from } = kept;
  // The share may be mounted below `local`, which must never be marked as shared.
  const isFromShared = await compare(context, kept, { ...own, storage: from }, { ...keeper, storage: from });
  const [storage, flags] = isFromShared === true ? [from, ''] : [own.storage, ' --delete nodes'];
  return {
    at: context.runtime.clock.now(),
    failures: 1,
    text: `${own.storage} on ${own.node} and ${keeper.storage} on ${keeper.node} are the same directory, so each archive there exists only once`,
    next: advice`run ${shellStep(`pvesm set ${storage} --shared 1${flags}`, 'accept-risk')}; in the inventory, put ${storage} first in backup.storage, and remove backup.copy; then run ${proxwarden('doctor')}`,
    isAlerted: true,
  };
}
