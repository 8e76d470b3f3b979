/** When the failed node rejoins, the original takes precedence, and must not wait for the end of the restore. */

import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import type { Copy, FailoverAction } from '../../model/decision.ts';
import type { StepRecord } from '../../model/operation.ts';
import { hasRequestedStart } from '../../model/phase.ts';
import type { StepNote } from '../../model/step-note.ts';
import { orUnknown } from '../../util/errors.ts';
import { asAttempt, forgetAttemptAt, recordAttempt } from '../copy/abandoned.ts';
import { hasRejoined } from '../operation/rejoined.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';
import { yieldingToFailover } from '../operation/yield-to-failover.ts';
import { unblockOriginal } from '../original/restore-onboot.ts';

const POLL_MS = 10_000;

/** Runs `restore`. Throws its error, or CancelledError if it was stopped. */
export function unlessOriginalReturns<T>(
  context: OperationContext,
  record: StepRecord,
  { copy, action }: { readonly copy: AttemptCopy; readonly action: FailoverAction },
  restore: () => Promise<T>,
): Promise<T> {
  const { from, sourceAlive, retire, ownVmid } = action;
  // A stopped restore to the guest's own vmid would take that vmid's permissions with it.
  if (sourceAlive || retire === 'config-moved' || ownVmid !== undefined || hasRequestedStart(context.op))
    return restore();
  // A stopped restore can leave a locked container, which only root can delete. Without a shell it runs to its end, where
  // the start gate refuses the copy.
  const mayStop = copy.type === 'qemu' || context.inventory.clusters[copy.cluster]?.shell != null;
  const reasonToStop = async (signal: AbortSignal): Promise<string | null> => {
    await context.runtime.clock.sleep(POLL_MS, signal);
    if ((await orUnknown(canRunAgain(context, from, signal), signal)) !== true) return null;
    if (mayStop) return `${from.node} is back online, with newer data than the backup`;
    if (context.op.data.guard !== null && record.task?.ran === true)
      await runStep(context, { name: 'unblock original', run: (c, r) => startBeside(c, r, copy, action) });
    return null;
  };
  return yieldingToFailover(context, record, copy.cluster, reasonToStop, restore);
}

/** Unless it is recorded as never started, the start gate takes the partial copy for another host's. */
async function startBeside(
  context: OperationContext,
  record: StepRecord,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<StepNote> {
  const attempt = asAttempt(context, copy, action);
  if (attempt !== null) await recordAttempt(context, attempt);
  const note = await unblockOriginal(context, record, action);
  await forgetAttemptAt(context, copy);
  return note;
}

async function canRunAgain(context: OperationContext, original: Copy, signal: AbortSignal): Promise<boolean> {
  const { cluster, node, vmid } = original;
  const api = context.apis.get(cluster);
  if (api === undefined) return false;
  // The cluster's list comes first, because a request for a failed node would block an API worker.
  const { nodes, storages } = await api.resources({ signal });
  if (!nodes.some(({ name, status }) => name === node && status === 'online')) return false;
  if (!(await hasRejoined(context, original, { signal }))) return false;
  const { status, lock, storages: needed = [] } = await api.guestDetail(node, vmid, { signal });
  const isActive = (name: string): boolean =>
    storages.some((each) => each.node === node && each.storage === name && each.active);
  return status !== null && lock === null && needed.every(isActive);
}
