/** Restores a copy, and checks that it is ours. For its start see start.ts, for its removal remove.ts. */
import { ctOrVm } from '../../model/guest-kind.ts';
import type { GuestKind } from '../../model/guest-kind.ts';
import { isAtHome, isRetired, parseLineage } from '../../model/lineage.ts';
import { notInBackup } from '../../decide/leftovers/spare.ts';
import type { ArchivedConfig } from '../../model/guest-config.ts';
import type { GuestDetail } from '../../model/observation.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { isHalfRestored } from '../../decide/copies/half-restored.ts';
import { containerIn, volidIn } from '../../decide/copies/clusters-and-vmids.ts';
import { archiveOf } from '../../model/volid.ts';
import { BlockedError, FailedError, PveError, rethrowUnlessRequestFailed } from '../../errors.ts';
import { isUnknownNode } from '../../pve/failure.ts';
import type { PveApi } from '../../pve/api.ts';
import type { StepRecord } from '../../model/operation.ts';
import { markRestored } from '../../model/phase.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { Cancelled } from '../operation/outcome.ts';
import { replacesOld } from './own-vmid.ts';
import { ownRestore } from './cut-short.ts';
import { notesOf, tagsOf } from './notes.ts';
import { takeOutMedia } from './media.ts';
import { restoring } from './restore-call.ts';
import { runTask } from '../operation/task.ts';

/** The copy of an attempt. After an attempt whose copy was started, the next one takes the next epoch and vmid. */
export interface Copy {
  readonly cluster: string;
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
  readonly epoch: number;
}

/** Tries a restore once. Throws as `restoreCopy` does, and PveError when the restore breaks off. */
export async function restoreOnce(
  context: OperationContext,
  record: StepRecord,
  copy: Copy,
  action: FailoverAction,
): Promise<string> {
  const { op, container, operations } = context;
  if (op.data.volid === null) throw new FailedError(`${op.container}: no backup has been chosen`);
  const volid = volidIn(container, copy.cluster, op.data.volid);
  const api = await quorateApi(context, copy.cluster);
  const archived = await api.archivedConfig(copy.node, volid, { signal: context.signal });
  await noteWhole(context, action, archived.config);
  const description = notesOf(context, copy, action, { phase: 'restored', previous: archived.description });
  try {
    await runTask(context, record, {
      cluster: copy.cluster,
      node: copy.node,
      type: copy.type,
      verb: 'restore',
      work: { storage: containerIn(container, copy.cluster).backup.storage, bytes: op.data.backupSize },
      vmid: copy.vmid,
      ...restoring(
        context,
        record,
        copy,
        archived.config,
        { vmid: copy.vmid, volid, description, tags: tagsOf(archived.tags) },
        async () => action.ownVmid !== undefined && replacesOld(context, action.ownVmid),
      ),
    });
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    const there = await readCopy(context, api, copy);
    // There is no copy, and the retired one that it was to replace is untouched.
    if (there === null || (action.ownVmid !== undefined && isRetired(there) && there.lock === null))
      throw error;
    if ((await ownRestore(context, copy, there)) !== null) throw error;
    assertOurs(context, there, copy, error);
    if (there.lock !== null) throw error;
  }
  const made = await readCopy(context, api, copy);
  if (made !== null) assertOurs(context, made, copy);
  if (made?.node !== copy.node)
    throw new FailedError(`${ctOrVm(copy)} is not on ${copy.node} after its restore`);
  if (made.onboot) throw new FailedError(`${ctOrVm(copy)} on ${copy.node} has onboot=1 after its restore`);
  await takeOutMedia(context, api, made);
  markRestored(op);
  op.data.onboot ??= archived.onboot;
  operations.save(op);
  context.turns.over();
  const over = action.ownVmid?.over ?? null;
  return `${volid} restored on ${copy.node} as ${ctOrVm(copy)}${over === null ? '' : `, in the place of the one before`}`;
}

/** Notes whether the backup holds all data of the source that was stopped for it. If so, the source may be removed some day. */
async function noteWhole(
  { op, apis, container, signal }: OperationContext,
  { from }: FailoverAction,
  config: ArchivedConfig,
): Promise<void> {
  const { volid, ownBackup, whole } = op.data;
  if (volid === null || ownBackup == null || whole === volid) return;
  // Another cluster may call its storage otherwise, so only the archives are compared.
  if (archiveOf(volid) !== archiveOf(ownBackup)) return;
  const { storage } = containerIn(container, from.cluster).backup;
  try {
    const leftOut = await apis.get(from.cluster)?.inspect.leftOut(from.node, storage, { signal });
    if (leftOut !== undefined && notInBackup(config, leftOut).length === 0) op.data.whole = volid;
  } catch (error) {
    // If this is not known, only a person may remove the source.
    rethrowUnlessRequestFailed(error, signal);
  }
}

/**
 * Throws when the vmid is taken, or when a restore that was adopted after a lost answer turns out to be another runner's:
 * Cancelled when that runner is making the same copy, BlockedError when the container is somebody else's.
 */
function assertOurs(context: OperationContext, there: GuestDetail, copy: Copy, cause?: unknown): void {
  const { op } = context;
  const line = parseLineage(there.description);
  // Another runner may be restoring from this backup, so it stays protected.
  if (!isOurs(context, there, copy)) op.data.weProtected = false;
  if (
    line !== null &&
    line.operation !== op.id &&
    line.container === op.container &&
    line.epoch === copy.epoch
  )
    throw new Cancelled(
      `another runner is at it: ${line.operation} has made ${ctOrVm(copy)} on ${there.node}, epoch ${line.epoch}`,
    );
  // A restore writes the description at its end. Until then the copy has that of the guest that it replaces.
  if (isHalfRestored(there) && (line === null || isRetired(there)))
    throw new Cancelled(
      `${ctOrVm(copy)} is being made on ${there.node} right now: another runner may be at work`,
    );
  if (!isOurs(context, there, copy))
    throw new BlockedError(
      `${op.container}: vmid ${copy.vmid} is taken by a guest on ${there.node} that this operation did not make: another runner may be at work`,
      { cause },
    );
}

/** The copy as its node says, or null when it isn't there. */
export async function readCopy(
  context: OperationContext,
  api: PveApi,
  copy: Omit<Copy, 'epoch'>,
): Promise<GuestDetail | null> {
  const { guests } = await api.resources({ signal: context.signal });
  const listed = guests.find((g) => g.vmid === copy.vmid);
  try {
    return await api.guestDetail(listed?.node ?? copy.node, copy.vmid, { signal: context.signal });
  } catch (error) {
    // After `pvecm delnode` the config stays. The refusal to read it must not pass for its absence.
    if (listed !== undefined && isUnknownNode(error))
      throw new PveError(error.message, { outcome: 'not-sent', cause: error });
    if (error instanceof PveError && error.outcome === 'refused') return null;
    throw error;
  }
}

/**
 * Whether the copy is ours: a journalled operation made it, by default this one (its line says so), and the line names this
 * very cluster, node and vmid.
 */
export function isOurs({ op }: OperationContext, detail: GuestDetail, copy: Copy, madeBy = op.id): boolean {
  const line = parseLineage(detail.description);
  return (
    line !== null &&
    line.operation === madeBy &&
    line.container === op.container &&
    isAtHome(line, { ...copy, node: detail.node })
  );
}
