/** Deletes the remains of ProxWarden's own interrupted restores, or names the commands that do. */
import { deletionAdvice, isBare, isHalfRestored } from '../../decide/copies/half-restored.ts';
import { copyName } from '../../decide/copies/names.ts';
import { BlockedError } from '../../errors.ts';
import type { Attempt } from '../../model/attempt.ts';
import { configPath, ctOrVm, pctOrQm } from '../../model/guest-kind.ts';
import type { Container } from '../../model/inventory.ts';
import type { GuestDetail } from '../../model/observation.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import { readCopy } from '../copy/copy.ts';
import { ownRestore } from '../copy/cut-short.ts';
import { orderDiscard } from '../copy/half-made.ts';
import { rememberAttempt } from '../copy/left.ts';
import { keepRemains } from '../copy/placeholder.ts';
import { hasOwnVmid, removeRemains } from '../copy/remove.ts';
import type { ActContext } from '../operation/context.ts';
import { journalled } from '../operation/small.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import type { Finding } from './finding.ts';
import type { StepNote } from '../../model/step-note.ts';

/** A copy without a lineage line, which a restore writes last. `op`: the journal of that restore, unless it has been pruned. */
export function remainsFinding(
  { inventory }: ActContext,
  container: Container,
  { remains, detail, op }: { remains: Attempt; detail: GuestDetail; op: Operation | undefined },
): Finding {
  const key = copyName(remains, container.cluster);
  const what = `${key} is left over from the restore of ${remains.operation ?? '?'}, which was cut short`;
  if (hasOwnVmid({ container }, remains)) return placeholderFinding(container, { remains, detail, what });
  const isOwnVmid = remains.vmid === container.vmid;
  const hasShell = (inventory.clusters[remains.cluster]?.shell ?? null) !== null;
  const canDelete = isBare(detail) || (hasShell && detail.lock === 'create');
  if (op === undefined || isOwnVmid || !canDelete || remains.unproven === true)
    return { container: container.name, text: `${what}: ${deletionAdvice(detail, isOwnVmid)}`, act: null };
  return {
    container: container.name,
    text: `${what}: it is deleted`,
    act: (context) =>
      journalled(context, container, `delete what is left of ${key}`, () => [
        { name: 'delete', run: (c, r) => deleteRemains(c, r, remains, op) },
      ]),
  };
}

/** The remains of a failback are never deleted (copy/placeholder.ts). */
function placeholderFinding(
  container: Container,
  { remains, detail, what }: { remains: Attempt; detail: GuestDetail; what: string },
): Finding {
  const tell = (advice: string): Finding => ({
    container: container.name,
    text: `${what}: ${advice}`,
    act: null,
  });
  if (detail.lock !== null)
    return tell(
      `when no restore of it runs any more, run \`${pctOrQm(detail, 'unlock')}\` on ${detail.node}; do not delete it, because its permissions would go with it`,
    );
  if (!isHalfRestored(detail)) return tell(deletionAdvice(detail, true));
  return {
    ...tell('it is marked as retired'),
    act: (context) =>
      journalled(context, container, `retire what is left of ${copyName(remains, container.cluster)}`, () => [
        { name: 'keep its vmid', run: (c) => keepRemains(c, remains) },
      ]),
  };
}

/** Throws BlockedError unless the node's task list proves that these are the remains of the restore that `op` has journaled. */
async function deleteRemains(
  context: OperationContext,
  record: StepRecord,
  remains: Attempt,
  op: Operation,
): Promise<StepNote> {
  const { cluster, node, vmid, type } = remains;
  const api = await quorateApi(context, cluster);
  const there = await readCopy(context, api, remains);
  if (there === null) return `there is no ${ctOrVm(remains)}`;
  const restore = await ownRestore({ ...context, op }, remains, there);
  if (restore === 'running') throw new BlockedError(`its restore is still running on ${node}`);
  if (restore !== 'interrupted') {
    await rememberAttempt(context, { ...remains, unproven: true });
    throw new BlockedError(`it stays, because its newest task on ${node} is not that restore`);
  }
  const shell = context.inventory.clusters[cluster]?.shell ?? null;
  if (shell === null || isBare(there)) return removeRemains(context, record, remains);
  await orderDiscard(context, api, { shell, node, vmid, type });
  return `${ctOrVm(remains)} on ${node} is deleted`;
}

/** A copy on a node that was removed with `pvecm delnode`. Its config stays, and no API call can delete it. */
export function onRemovedNode(container: Container, copy: Attempt): Finding {
  const { node } = copy;
  return {
    container: container.name,
    text: `${copyName(copy, container.cluster)} is left over from ${copy.operation ?? '?'}, and ${node} is no longer in the cluster: make sure that ${node} stays off, then run \`rm /etc/pve/${configPath(node, copy)}\` on another node`,
    act: null,
  };
}
