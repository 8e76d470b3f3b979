/** Tries whether a container's backup would be accepted, before the living container is stopped to be backed up and moved. */
import type { FailoverAction } from '../../model/decision.ts';
import { rethrowUnlessStepFailed } from '../../util/errors.ts';
import { withLastBackupAdvice } from './last-backup-advice.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';
import { pbsAcceptsBackups } from './pbs-write-check.ts';
import { createBackup } from './vzdump.ts';

/**
 * Returns when a backup server accepts backups of the source. If asking proves nothing, it makes one while the source runs; the
 * backup of the stopped source then only adds the changes. Resolves to whether one was made, which may have taken hours. Throws
 * BlockedError, or the error of a failed backup of a living source.
 */
export async function ensureBackupPossible(
  context: OperationContext,
  action: FailoverAction,
): Promise<boolean> {
  const { from, volid } = action;
  if (volid !== null || (await pbsAcceptsBackups(context, from))) return false;
  try {
    await runStep(context, {
      name: 'backup while it runs',
      run: async (c, record) => {
        const what = { ...from, mode: 'snapshot', purpose: 'before a failover' } as const;
        return `${(await createBackup(c, record, what)).volid}: the server takes its backups`;
      },
    });
    return true;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    throw await withLastBackupAdvice(context, action, error, 'backup');
  }
}
