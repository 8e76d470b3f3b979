/** Checks that a running guest's backup would be accepted, before the guest is stopped to be backed up and moved. */
import type { FailoverAction } from '../../model/decision.ts';
import { rethrowUnlessStepFailed } from '../../util/errors.ts';
import { withLastBackupAdvice } from './last-backup-advice.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';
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
  if (volid !== null || (await pbsAcceptsBackups(context, from))) return false;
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
    throw await withLastBackupAdvice(context, action, error, 'backup');
  }
}
