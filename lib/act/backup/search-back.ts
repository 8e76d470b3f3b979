/** Ends a failover's search for a snapshot without a bad chunk: it tries the skipped ones, and keeps the newest good one. */

import { isMarkedDamaged, verificationAdvice } from '../../decide/backups/damaged.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { isSameBackup } from '../../model/inventory/backup-storages.ts';
import type { StepRecord } from '../../model/operation.ts';
import { warning } from '../../model/step-note.ts';
import { rethrowUnlessStepFailed } from '../../util/errors.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';
import { chooseOlderBackup, listAround } from './older-backup.ts';
import { keepInsteadOfDamaged } from './pre-outage.ts';
import { protectBackup, releaseReplacedBackup } from './protect.ts';

/** The guest stays down during the search, and each try is a full restore. No new one starts after this time. */
const SEARCH_BACK_MS = 30 * MINUTE_MS;

/**
 * Called after a successful restore. Returns whether the copy is to be replaced from a newer backup that the search has
 * skipped, which is then set in `op.data.volid`.
 */
export async function prepareNewerRestore(
  context: OperationContext,
  record: StepRecord,
  action: FailoverAction,
): Promise<boolean> {
  const { op, operations, reporter, runtime } = context;
  const { search, volid, target } = op.data;
  const { task } = record;
  if (search === undefined || volid === null || target === null || task?.upid == null) return false;
  delete op.data.incomplete;
  search.good = volid;
  search.foundAt ??= runtime.clock.now();
  const hasTime = runtime.clock.now() - search.foundAt < SEARCH_BACK_MS;
  const newer = hasTime && search.failures > 1 ? await skippedBackup(context, action, search.bad) : null;
  if (newer === null || isSameBackup(context.guest, newer, volid)) {
    // If only one node has failed to read the newer backups, they may be intact.
    if (!isMarkedDamaged(context.state.read(), search.bad)) return false;
    await runStep(context, {
      name: 'keep intact backup',
      run: async (c) => {
        // The protection now lasts as long as that of a backup from before an outage.
        await keepInsteadOfDamaged(c, { cluster: target.cluster, volid }, op.data.weProtected);
        op.data.weProtected = false;
        return warning(`the backups after ${volid} are damaged`, verificationAdvice(search.bad));
      },
    });
    return false;
  }
  const text = `${volid} is intact; trying the newer ${newer}, which was skipped`;
  reporter.report({ kind: 'note', level: 'info', container: op.container, text });
  await releaseReplacedBackup(context);
  op.data.incomplete = { node: task.node, vmid: task.vmid, upids: [task.upid] };
  op.data.volid = newer;
  record.task = null;
  operations.save(op);
  await protectBackup(context, action);
  return true;
}

/** Null if the backups cannot be listed: the restored copy is good enough. */
async function skippedBackup(
  context: OperationContext,
  action: FailoverAction,
  bad: string,
): Promise<string | null> {
  try {
    const listing = await listAround(context, action, bad);
    const { chosen } = await chooseOlderBackup(context, listing);
    const restored = listing.backups.find((b) =>
      isSameBackup(context.guest, b.volid, context.op.data.volid ?? ''),
    );
    return chosen !== null && chosen.at > (restored?.at ?? Infinity) ? chosen.volid : null;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    return null;
  }
}
