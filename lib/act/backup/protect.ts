/** Protects the backup that a copy was restored from against pruning, until the copy has its own backup. */

import { volidInCluster } from '../../decide/copies/clusters-and-vmids.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf, storageOf, vmidOfVolid } from '../../model/cluster/volid.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { isSameBackup } from '../../model/inventory/backup-storages.ts';
import type { Operation } from '../../model/operation.ts';
import { phaseOf } from '../../model/phase.ts';
import { isWarning, warning, type StepNote } from '../../model/step-note.ts';
import { listBackupsViaNodes } from '../../observe/backups/backups.ts';
import type { PveApi } from '../../pve/api.ts';
import { FailedError, messageOf, rethrowUnlessRequestFailed, orUnknown } from '../../util/errors.ts';
import { setProtection } from '../operation/read-back.ts';
import { SnapshotLockedError } from '../operation/snapshot-lock.ts';
import { quorateApi, type OperationContext, nodeResponds } from '../operation/steps.ts';

/** Protects the chosen backup against pruning while it is in use, and remembers whether we set the protection. */
export async function protectBackup(context: OperationContext, action: FailoverAction): Promise<StepNote> {
  const { op, operations, guest, signal } = context;
  const chosen = op.data.volid ?? action.volid;
  if (chosen === null) throw new FailedError(`${op.container}: no backup is selected`);
  const { cluster } = action.target;
  const api = await quorateApi(context, cluster);
  // Another cluster may use a different storage, so look for the backup there before the source is retired.
  const volid = volidInCluster(guest, cluster, chosen);
  const storage = storageOf(volid);
  // Any node can protect the backup. If the target has just lost the storage, its restore fails, and the next target is
  // tried.
  const nodes = [action.target, ...action.alternatives]
    .filter((t) => t.cluster === cluster)
    .map((t) => t.node);
  const { node, entry } = await findBackup(api, nodes, volid, signal);
  if (entry === undefined)
    throw new FailedError(
      cluster === action.from.cluster
        ? `${volid} is no longer on ${storage}`
        : `${volid} was not found on ${storage} in cluster ${cluster}`,
    );
  op.data.volid = volid;
  // Use this host's clock, like all times that this one is compared with.
  op.data.backupAt = chosen === action.volid ? (action.backupAt ?? entry.at) : entry.at;
  op.data.backupSize = entry.size;
  // Also take over a protection left by an operation that ended in an error, so that it gets removed.
  const left = stillProtectedBackups(operations.list().operations);
  const earlier = left.some((leftVolid) => isSameBackup(guest, leftVolid, volid));
  if (entry.protected && earlier) op.data.weProtected = true;
  if (entry.protected && !op.data.weProtected)
    return { note: `${volid} is already protected`, result: 'skipped' };
  op.data.weProtected = true;
  operations.save(op);
  try {
    await setProtection(context, api, { node, storage, volid }, true);
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    // The storage has a limit, the token lacks a privilege, or the server is too old. A job may prune the unprotected
    // backup, but that risk is better than leaving the service down. If the protection may have been set, it is removed
    // at the end as if it had been.
    if (error.outcome !== 'unknown') op.data.weProtected = false;
    // Nothing prunes a locked snapshot, and the restore locks it next. After an outage, later runs retry (pre-outage.ts).
    if (error instanceof SnapshotLockedError)
      return { note: `${error.message}, so it is not protected yet`, result: 'skipped' };
    return warning(`${volid} could not be protected from pruning while in use (${messageOf(error)})`);
  }
  return `${volid} is protected from pruning while in use`;
}

/** Finds the backup through the first of `nodes` that has it. One that has lost its mount lists the directory below. */
async function findBackup(
  api: PveApi,
  nodes: readonly string[],
  volid: string,
  signal: AbortSignal | undefined,
): Promise<{ readonly node: string; readonly entry: BackupView | undefined }> {
  const vmid = vmidOfVolid(volid) ?? undefined;
  const { node, listed } = await listBackupsViaNodes(api, nodes, storageOf(volid), signal, {
    patient: true,
    vmid,
  });
  const [entry, others] = [
    listed.find((backup) => backup.volid === volid),
    nodes.slice(nodes.indexOf(node) + 1),
  ];
  if (entry !== undefined || others.length === 0) return { node, entry };
  return (await orUnknown(findBackup(api, others, volid, signal), signal)) ?? { node, entry };
}

/**
 * The backups (volids) that this guest's operations protected and left protected. `operations` is ordered oldest first,
 * and the newest operation on a backup determines its state.
 */
export function stillProtectedBackups(operations: readonly Operation[], guest?: string): string[] {
  const newest = new Map<string, Operation>();
  for (const op of operations)
    if (op.status !== 'running' && op.data.volid !== null) newest.set(archiveOf(op.data.volid), op);
  return [...newest.values()].flatMap(({ data, container: whose }) =>
    data.weProtected && data.volid !== null && (guest ?? whose) === whose ? [data.volid] : [],
  );
}

/** Removes the protection only if we set it, and not while the copy lacks its own backup. */
export async function removeBackupProtection(context: OperationContext): Promise<StepNote> {
  const { op, guest } = context;
  // An operation that was rolled back before its first attempt has only the decision's target.
  const target = op.data.target ?? op.action?.target ?? null;
  if (!op.data.weProtected || op.data.volid === null || target === null)
    return { note: 'no backup protection to remove', result: 'skipped' };
  // The size is recorded once the backup is listed. A warning may then only be about its storage.
  const unprotectedCopy = op.steps.some(
    (s) => s.name === 'backup copy' && isWarning(s) && s.task?.bytes === undefined,
  );
  if (unprotectedCopy) return warning(`${op.data.volid} stays protected until the copy has been backed up`);
  // After a rolled-back move the target may be offline, but the source's node can reach the backup that it created.
  const source = phaseOf(op) === 'rolling-back' && op.action?.sourceAlive === true ? op.action.from : null;
  const isOnlyOnTarget = op.action?.takes?.copy !== undefined;
  // A later run removes the protection (release.ts).
  if (isOnlyOnTarget && !(await nodeResponds(context, target)))
    return {
      note: `${target.node} does not respond, so the backup stays protected for now`,
      result: 'skipped',
    };
  const { cluster, node } = source === null || isOnlyOnTarget ? target : source;
  const api = await quorateApi(context, cluster);
  const volid = volidInCluster(guest, cluster, op.data.volid);
  const storage = storageOf(volid);
  try {
    await setProtection(context, api, { node, storage, volid }, false);
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    // A later run removes the protection (release.ts).
    if (error instanceof SnapshotLockedError)
      return { note: `${error.message}, so it stays protected for now`, result: 'skipped' };
    if (error.outcome === 'refused') throw error;
    // The target has failed, but any other node with this storage can remove the protection.
    const other = await onlineNodeWithStorage(context, api, { node, storage });
    if (other === null) throw error;
    await setProtection(context, api, { node: other, storage, volid }, false);
  }
  op.data.weProtected = false;
  return `${op.data.volid} is no longer protected`;
}

/** Removes the protection of a backup that the operation no longer uses. A failure is only reported. */
export async function releaseReplacedBackup(context: OperationContext): Promise<void> {
  const { op, reporter, signal } = context;
  let why = 'it is locked';
  try {
    await removeBackupProtection(context);
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    why = messageOf(error);
  }
  const text = `${op.data.volid ?? ''} stays protected: ${why}`;
  if (op.data.weProtected) reporter.report({ kind: 'note', level: 'warn', container: op.container, text });
  op.data.weProtected = false;
}

/** Another responding node that has the storage; null if there is none. */
async function onlineNodeWithStorage(
  { signal }: OperationContext,
  api: PveApi,
  { node, storage }: { readonly node: string; readonly storage: string },
): Promise<string | null> {
  const { storages } = await api.resources({ signal });
  for (const candidate of storages)
    if (candidate.storage === storage && candidate.node !== node && candidate.active)
      if (await api.nodeAnswers(candidate.node, { signal })) return candidate.node;
  return null;
}
