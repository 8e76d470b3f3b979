/** Tests a backup during a non-urgent restore, so that a damaged archive is found before a failover needs it. */

import { verificationAdvice } from '../../decide/backups/damaged.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { StepRecord } from '../../model/operation.ts';
import { FailedError } from '../../util/errors.ts';
import type { OperationContext } from '../operation/steps.ts';
import { markDamaged } from './damaged.ts';
import { diagnoseReadFailure, type RestoreReadFailure } from './restore-read-errors.ts';

/** The restore failed while reading its backup. */
export class DamagedBackupError extends FailedError {
  /**
   * The backup is marked as damaged, so failovers no longer use it. If false, only one node failed to read it, and that
   * node may be at fault.
   */
  readonly marked: boolean;

  constructor(message: string, marked: boolean) {
    super(message);
    this.marked = marked;
  }
}

/**
 * Runs `restore`, which requests the task of `record`. If it fails to read the archive, it is retried once, except in a
 * drill, where another node must retry. Throws DamagedBackupError if the retry fails too.
 */
export async function restoreWithRetry(
  context: OperationContext,
  record: StepRecord,
  what: { readonly cluster: string; readonly volid: string },
  restore: () => Promise<string>,
): Promise<string> {
  const { operations, op } = context;
  for (let again = op.kind === 'drill'; ; again = true)
    try {
      return await restore();
    } catch (error) {
      const readFailure = await diagnoseReadFailure(context, record, what, error);
      if (readFailure === null) throw error;
      if (readFailure.damaged) {
        await markDamaged(context, what.volid, readFailure.why);
        const advice = readFailure.chunk === null ? '' : `, but ${verificationAdvice(what.volid)}`;
        throw new DamagedBackupError(
          `the backup is damaged and cannot be restored (${readFailure.why}); failovers no longer use it${advice}`,
          true,
        );
      }
      if (again) throw new DamagedBackupError(singleNodeFailureText(readFailure, what.volid), false);
      record.task = null;
      operations.save(op);
    }
}

/** Describes a restore that failed on a single node. */
function singleNodeFailureText({ node, why }: RestoreReadFailure, volid: string): string {
  return `the restore on ${node} failed while reading ${volid} (${why}). The backup is not marked as damaged because no other node has tried it; the cause may be the memory of ${node} or its connection to ${storageOf(volid)}`;
}
