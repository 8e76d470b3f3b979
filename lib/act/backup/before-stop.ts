/** Checks that a running guest's backup would be accepted, before the guest is stopped to be backed up and moved. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { hasSeveralStorages } from '../../model/inventory/backup-storages.ts';
import { dataOf } from '../../model/operation.ts';
import {
  rethrowUnlessStepFailed,
  BlockedError,
  messageOf,
  rethrowUnlessRequestFailed,
} from '../../util/errors.ts';
import { assertArchiveFits } from '../operation/reserve.ts';
import { runStep, type OperationContext, quorateApi } from '../operation/steps.ts';
import { assertMayPull, copyingAdvice } from './copy-archive.ts';
import { storageOfMove } from './destination.ts';
import { fallbackAfter, withLastBackupAdvice } from './last-backup-advice.ts';
import { pbsAcceptsBackups } from './pbs-write-check.ts';
import { createBackup } from './vzdump.ts';

/**
 * Returns once the backup server is known to accept backups of the source. If the write check is inconclusive, backs up
 * the running source, so that the backup after the stop adds only the changes. Resolves to whether it created a backup,
 * which may have taken hours. Throws BlockedError, or the error of that backup.
 */
export async function ensureBackupPossible(
  context: OperationContext,
  action: FailoverAction,
): Promise<boolean> {
  const { from, volid } = action;
  const storage = storageOfMove(context.guest, context.op, from);
  if (volid !== null || storage === null) return false;
  await assertStillActive(context, action, storage);
  if (context.op.data.isRepeat === true) await assertBackAgain(context, action, storage);
  await assertTransferPossible(context, action, storage);
  if (await pbsAcceptsBackups(context, from, storage)) return false;
  try {
    await runStep(context, {
      name: 'backup while it runs',
      run: async (c, record) => {
        const what = { ...from, mode: 'snapshot', purpose: 'before a failover' } as const;
        return `${(await createBackup(c, record, what)).volid} created, so the backup server accepts this guest's backups`;
      },
    });
    return true;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    if ((await fallbackAfter(context, action, error)) !== null) return true;
    throw await withLastBackupAdvice(context, action, error, 'backup');
  }
}

/** With several storages, the preflight also passes if the one that the plan chose has failed since. */
async function assertStillActive(
  context: OperationContext,
  { from }: FailoverAction,
  storage: string,
): Promise<void> {
  if (!hasSeveralStorages(context.guest)) return;
  const api = await quorateApi(context, from.cluster);
  try {
    await api.backups(from.node, storage, { vmid: from.vmid, signal: context.signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    throw new BlockedError(`the plan is out of date: ${messageOf(error)}`, { cause: error });
  }
}

/** Fails a repeated attempt without another stop. The cluster's list shows a lost storage as active for five minutes. */
async function assertBackAgain(
  context: OperationContext,
  action: FailoverAction,
  storage: string,
): Promise<void> {
  const { cluster, node } = action.from;
  const api = await quorateApi(context, cluster);
  try {
    await api.activateStorage(node, storage, { signal: context.signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    throw await withLastBackupAdvice(context, action, error, 'backup');
  }
}

/** For a backup that is copied to the target: both nodes still have space, and the target can reach the source. */
async function assertTransferPossible(
  context: OperationContext,
  { from, target, takes }: FailoverAction,
  storage: string,
): Promise<void> {
  if (takes?.copy === undefined) return;
  const own = { node: from.node, storage };
  try {
    await assertArchiveFits(
      context,
      own,
      0,
      dataOf(context.op, 'failover')?.failback === true ? 'failback' : 'backup',
    );
    await assertArchiveFits(context, { node: target.node, storage: takes.copy.storage }, 0);
    await assertMayPull(context, from.node, { node: target.node, storage: takes.copy.storage });
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    throw new BlockedError(`${guestLabel(from)} was not stopped: ${messageOf(error)}`, {
      hint: error.hint ?? copyingAdvice(from.node, target.node),
      cause: error,
    });
  }
}
