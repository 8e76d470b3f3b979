/** Deletes the remains of ProxWarden's own interrupted restores, or names the commands that do. */

import { deletionAdvice, isBareVm, isHalfRestored } from '../../decide/copies/half-restored.ts';
import { copyName } from '../../decide/copies/names.ts';
import { configPath, guestLabel } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { AbandonedCopy } from '../../model/copies/abandoned-copy.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import type { StepNote } from '../../model/step-note.ts';
import { guestStep, onNode, shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { BlockedError } from '../../util/errors.ts';
import { recordAttempt } from '../copy/abandoned.ts';
import { setCopyAside } from '../copy/config-aside.ts';
import { runDiscardCommand } from '../copy/partial-copy.ts';
import { keepPartialAsPlaceholder } from '../copy/placeholder.ts';
import { hasOwnVmid, removePartialVm } from '../copy/remove.ts';
import { ownRestoreStatus } from '../copy/restore/interrupted-restore.ts';
import { reportLeftoverDisks } from '../copy/restore/leftover-disks.ts';
import { readCopy } from '../copy/restore/restore-once.ts';
import type { ActContext } from '../operation/context.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { type ReconcileFinding } from './finding.ts';
import { SET_ASIDE_STEP } from './set-aside.ts';

/**
 * A copy without a lineage line, which a restore writes last. `op`: the journal of that restore, unless it has been
 * pruned.
 */
export function partialRestoreFinding(
  { inventory }: ActContext,
  guest: ProtectedGuest,
  { remains, detail, op }: { remains: AbandonedCopy; detail: GuestDetail; op: Operation | undefined },
): ReconcileFinding {
  const key = copyName(remains, guest.cluster);
  const what = `${key} is left over from the interrupted restore of ${remains.operation ?? '?'}`;
  if (hasOwnVmid({ guest }, remains)) return placeholderFinding(guest, { remains, detail, what });
  // The next run moves the original's config back.
  if (op?.data.moved != null)
    return {
      container: guest.name,
      text: `${what}; planned action: set its config aside`,
      act: reconcileAction(
        guest,
        `set aside the partial restore ${key}`,
        [{ name: SET_ASIDE_STEP, run: (c) => setPartialRestoreAside(c, remains, op) }],
        TIDYING,
      ),
    };
  const isOwnVmid = remains.vmid === guest.vmid;
  const hasShell = (inventory.clusters[remains.cluster]?.shell ?? null) !== null;
  const canDelete = isBareVm(detail) || (hasShell && detail.lock === 'create');
  if (op === undefined || isOwnVmid || !canDelete || remains.unproven === true)
    return {
      container: guest.name,
      text: what,
      next: deletionAdvice(detail, isOwnVmid),
      act: null,
      isHarmless: true,
    };
  return {
    container: guest.name,
    text: `${what}; planned action: delete it`,
    act: reconcileAction(
      guest,
      `delete the partial restore ${key}`,
      [{ name: 'delete', run: (c, r) => deletePartialRestore(c, r, remains, op) }],
      TIDYING,
    ),
  };
}

/** The remains of a failback are never deleted (copy/placeholder.ts). */
function placeholderFinding(
  guest: ProtectedGuest,
  { remains, detail, what }: { remains: AbandonedCopy; detail: GuestDetail; what: string },
): ReconcileFinding {
  const toFinding = (next: Advice): ReconcileFinding => ({
    container: guest.name,
    text: what,
    next,
    act: null,
    isHarmless: true,
  });
  if (detail.lock !== null)
    return toFinding(
      advice`once no restore of ${guestLabel(detail)} is running, run ${onNode(detail.node, guestStep(detail, 'unlock'))}; do not delete it, because its permissions would be deleted too`,
    );
  if (!isHalfRestored(detail)) return toFinding(deletionAdvice(detail, true));
  return {
    container: guest.name,
    text: `${what}; planned action: mark it as retired`,
    isHarmless: true,
    act: reconcileAction(
      guest,
      `retire the partial restore ${copyName(remains, guest.cluster)}`,
      [
        { name: 'list disks', run: (c) => reportLeftoverDisks(c, remains) },
        { name: 'keep its vmid', run: (c) => keepPartialAsPlaceholder(c, remains) },
      ],
      TIDYING,
    ),
  };
}

/** Frees the vmid for the original, whose config `op` has moved aside. This deletes nothing, so it needs less proof. */
async function setPartialRestoreAside(
  context: OperationContext,
  remains: AbandonedCopy,
  op: Operation,
): Promise<string> {
  const detail = await readCopy(context, await quorateApi(context, remains.cluster), remains);
  const restore = await ownRestoreStatus({ ...context, op }, remains, detail);
  if (detail === null || restore === null || restore === 'running')
    throw new BlockedError(`${copyName(remains)} has changed, or is still being restored`);
  return setCopyAside(context, remains.cluster, detail);
}

/**
 * Throws BlockedError unless the node's task list proves that these are the remains of the restore that `op` has
 * journaled.
 */
async function deletePartialRestore(
  context: OperationContext,
  record: StepRecord,
  remains: AbandonedCopy,
  op: Operation,
): Promise<StepNote> {
  const { cluster, node, vmid, type } = remains;
  const api = await quorateApi(context, cluster);
  const detail = await readCopy(context, api, remains);
  if (detail === null) return { note: `${guestLabel(remains)} no longer exists`, result: 'skipped' };
  const restore = await ownRestoreStatus({ ...context, op }, remains, detail);
  if (restore === 'running')
    throw new BlockedError(`the restore of ${guestLabel(remains)} is still running on ${node}`);
  if (restore !== 'interrupted') {
    await recordAttempt(context, { ...remains, unproven: true });
    throw new BlockedError(
      `${guestLabel(remains)} was not deleted, because its latest task on ${node} is not the interrupted restore`,
    );
  }
  const shell = context.inventory.clusters[cluster]?.shell ?? null;
  if (shell === null || isBareVm(detail)) return removePartialVm(context, record, remains);
  await runDiscardCommand(context, api, { shell, node, vmid, type });
  return `deleted ${guestLabel(remains)} on ${node}`;
}

/** A copy on a node that was removed with `pvecm delnode`. Its config stays, and no API call can delete it. */
export function removedNodeFinding(guest: ProtectedGuest, copy: AbandonedCopy): ReconcileFinding {
  const { node } = copy;
  return {
    container: guest.name,
    text: `${copyName(copy, guest.cluster)} is left over from ${copy.operation ?? '?'}, and ${node} is no longer in the cluster`,
    next: advice`make sure that ${node} stays powered off, then run ${shellStep(`rm /etc/pve/${configPath(node, copy)}`, 'lose-data')} on another node`,
    act: null,
    isHarmless: true,
  };
}
