/** Deletes the remains of ProxWarden's own interrupted restores, or names the commands that do. */

import { deletionAdvice, isBareVm, isHalfRestored } from '../../decide/copies/half-restored.ts';
import { copyName } from '../../decide/copies/names.ts';
import { configPath, guestLabel, guestCommand, isTask } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { AbandonedCopy } from '../../model/copies/abandoned-copy.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import type { StepNote } from '../../model/step-note.ts';
import { readOldDisks } from '../../observe/cluster/old-disks.ts';
import { BlockedError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { listed, shellWord } from '../../util/text.ts';
import { recordAttempt } from '../copy/abandoned.ts';
import { runDiscardCommand } from '../copy/partial-copy.ts';
import { keepPartialAsPlaceholder } from '../copy/placeholder.ts';
import { hasOwnVmid, removePartialVm } from '../copy/remove.ts';
import { ownRestoreStatus } from '../copy/restore/interrupted-restore.ts';
import { readCopy } from '../copy/restore/restore-once.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { withStep, type ReconcileFinding } from './finding.ts';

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
  const isOwnVmid = remains.vmid === guest.vmid;
  const hasShell = (inventory.clusters[remains.cluster]?.shell ?? null) !== null;
  const canDelete = isBareVm(detail) || (hasShell && detail.lock === 'create');
  if (op === undefined || isOwnVmid || !canDelete || remains.unproven === true)
    return {
      container: guest.name,
      ...withStep(what, deletionAdvice(detail, isOwnVmid)),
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
  const toFinding = (advice: string): ReconcileFinding => ({
    container: guest.name,
    ...withStep(what, advice),
    act: null,
    isHarmless: true,
  });
  if (detail.lock !== null)
    return toFinding(
      `once no restore of ${guestLabel(detail)} is running, run \`${guestCommand(detail, 'unlock')}\` on ${detail.node}; do not delete it, because its permissions would be deleted too`,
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

/**
 * Names the disks that no config refers to any more. They are not deleted, because those of a VM may include disks that
 * the restore would have kept.
 */
async function reportLeftoverDisks(context: OperationContext, remains: AbandonedCopy): Promise<StepNote> {
  const { guest, inventory, reporter, state } = context;
  const observation = await observeGuestFresh(context, guest, { services: false, backups: false });
  const { disks, problems } = await readOldDisks({
    ...context,
    inventory: { ...inventory, guests: { [guest.name]: guest } },
    observation,
    state: state.read(),
  });
  const { node, vmid } = remains;
  const left = disks.filter(({ volume }) => volume.node === node && volume.vmid === vmid);
  if (left.length + problems.length === 0) return { note: 'no disk is left', result: 'skipped' };
  const free = left.map(({ volume }) => `pvesm free ${shellWord(volume.volid)}`).join(' && ');
  const [problem, next] =
    left.length > 0
      ? [
          `the interrupted restore has left disks of ${guestLabel(remains)} that no config refers to`,
          `if you need none of their data, run \`${free}\` on ${node}`,
        ]
      : [
          `the interrupted restore may have left ${listed(await loggedDisks(context, remains)) || 'disks'} on ${node}`,
          `before the next failback, run \`pvesm list ${guest.failover.restoreStorage} --vmid ${vmid}\` there, and delete what you do not need with \`pvesm free VOLID\``,
        ];
  const title = `${guest.name}: leftover disks on ${node}`;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: guest.name,
    title,
    text: `${problem}; ${next}`,
    urgent: true,
    [INTERNAL]: { isHarmless: true, next },
  });
  return 'reported';
}

/** The disks in the log of the last restore, for a token that may not list them. A power cut can lose that log. */
async function loggedDisks(
  context: OperationContext,
  { cluster, node, vmid }: AbandonedCopy,
): Promise<string[]> {
  const { signal } = context;
  const api = await quorateApi(context, cluster);
  try {
    const [last] = (await api.tasks(node, { vmid, since: 0 }, { signal }))
      .filter((task) => isTask(task, 'restore'))
      .toSorted((a, b) => b.startedAt - a.startedAt);
    const log = last === undefined ? [] : await api.taskLog(last.upid, { signal });
    const created = log.filter((line) => /^Formatting |^new volume ID | created\.$/.test(line));
    return [...new Set(created.flatMap((line) => /vm-\d+-disk-\d+/.exec(line) ?? []))];
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return [];
  }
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
  const there = await readCopy(context, api, remains);
  if (there === null) return { note: `${guestLabel(remains)} no longer exists`, result: 'skipped' };
  const restore = await ownRestoreStatus({ ...context, op }, remains, there);
  if (restore === 'running')
    throw new BlockedError(`the restore of ${guestLabel(remains)} is still running on ${node}`);
  if (restore !== 'interrupted') {
    await recordAttempt(context, { ...remains, unproven: true });
    throw new BlockedError(
      `${guestLabel(remains)} was not deleted, because its latest task on ${node} is not the interrupted restore`,
    );
  }
  const shell = context.inventory.clusters[cluster]?.shell ?? null;
  if (shell === null || isBareVm(there)) return removePartialVm(context, record, remains);
  await runDiscardCommand(context, api, { shell, node, vmid, type });
  return `deleted ${guestLabel(remains)} on ${node}`;
}

/** A copy on a node that was removed with `pvecm delnode`. Its config stays, and no API call can delete it. */
export function removedNodeFinding(guest: ProtectedGuest, copy: AbandonedCopy): ReconcileFinding {
  const { node } = copy;
  return {
    container: guest.name,
    ...withStep(
      `${copyName(copy, guest.cluster)} is left over from ${copy.operation ?? '?'}, and ${node} is no longer in the cluster`,
      `make sure that ${node} stays powered off, then run \`rm /etc/pve/${configPath(node, copy)}\` on another node`,
    ),
    act: null,
    isHarmless: true,
  };
}
