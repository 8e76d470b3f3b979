/** Restores a copy, and checks that it is ours. For its start see start.ts, for its removal remove.ts. */

import { volidInCluster } from '../../../decide/copies/clusters-and-vmids.ts';
import { isHalfRestored } from '../../../decide/copies/half-restored.ts';
import { originOf, planBridges } from '../../../decide/placement/bridges.ts';
import { returningSettings, wantedSettings } from '../../../decide/placement/left-out.ts';
import { dataNotInBackup, excludedFromBackup } from '../../../decide/placement/omissions.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../../model/cluster/observation.ts';
import { vmidOfVolid, archiveOf, storageOf } from '../../../model/cluster/volid.ts';
import type { AttemptCopy } from '../../../model/copies/attempt-copy.ts';
import { lineageMatchesGuest, isRetired, parseLineage } from '../../../model/copies/lineage.ts';
import type { FailoverAction } from '../../../model/decision.ts';
import type { StepRecord } from '../../../model/operation.ts';
import { markRestored } from '../../../model/phase.ts';
import type { PveApi } from '../../../pve/api.ts';
import { isConfigMissing, isUnknownNode } from '../../../pve/http/failure.ts';
import { BlockedError, FailedError, PveError, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { prepareNewerRestore } from '../../backup/search-back.ts';
import { CancelledError } from '../../operation/outcome.ts';
import { quorateApi, type OperationContext } from '../../operation/steps.ts';
import { runTask } from '../../operation/task.ts';
import { copyNotes, copyTags } from '../notes.ts';
import { replacesRetiredCopy } from '../overwrite-check.ts';
import { assertRootSettings, assertRestoredAsShown } from '../root-config.ts';
import { assertBridges, replacedNets } from './bridges.ts';
import { detachFromSource } from './detach.ts';
import { isIncomplete } from './incomplete-restore.ts';
import { ownRestoreStatus } from './interrupted-restore.ts';
import { reportSkippedDisks, reportStrandedDisks } from './leftover-disks.ts';
import { buildRestoreCall } from './restore-call.ts';

/** Attempts one restore. Throws like `restoreCopy`, and throws PveError if the restore fails partway. */
export async function restoreOnce(
  context: OperationContext,
  record: StepRecord,
  copy: AttemptCopy,
  action: FailoverAction,
): Promise<string> {
  const { op, guest, operations } = context;
  if (op.data.volid === null) throw new FailedError(`${op.container}: no backup is selected`);
  const volid = volidInCluster(guest, copy.cluster, op.data.volid);
  const api = await quorateApi(context, copy.cluster);
  const archived = await api.archivedConfig(copy.node, volid, { signal: context.signal });
  assertRootSettings(context, archived.config, action.rootSettings);
  const settings = wantedSettings(
    archived.config,
    guest.failover,
    returningSettings(context.state.read().containers[guest.name], action.from, action.ownVmid?.carried),
  );
  if (settings.length > 0 || (op.data.hostSettings ?? action.hostSettings) !== undefined)
    op.data.hostSettings = settings;
  await recordBackupCompleteness(context, action, archived.config);
  const origin = originOf(guest, action.from, { vmid: vmidOfVolid(volid) ?? guest.vmid, archived });
  const nets = await replacedNets(
    context,
    api,
    { ...copy, volid },
    planBridges(guest, archived.config, origin, copy),
  );
  const description = copyNotes(context, copy, action, { phase: 'restored', previous: archived.description });
  try {
    await runTask(context, record, {
      cluster: copy.cluster,
      node: copy.node,
      type: copy.type,
      verb: 'restore',
      work: { storage: storageOf(volid), bytes: op.data.backupSize },
      vmid: copy.vmid,
      ...(await buildRestoreCall(
        context,
        record,
        copy,
        archived.config,
        { vmid: copy.vmid, volid, description, tags: copyTags(archived.tags), nets },
        async () => action.ownVmid !== undefined && replacesRetiredCopy(context, action.ownVmid),
      )),
    });
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    const detail = await readCopy(context, api, copy);
    if (detail === null) await reportStrandedDisks(context, record, copy);
    // There is no copy, and the retired one that it was to replace is untouched.
    if (detail === null || (action.ownVmid !== undefined && isRetired(detail) && detail.lock === null))
      throw error;
    if ((await ownRestoreStatus(context, copy, detail)) !== null) throw error;
    assertOwnCopy(context, detail, copy, { cause: error });
    if (detail.lock !== null || isIncomplete(context, copy)) throw error;
  }
  const made = await readCopy(context, api, copy);
  if (made !== null) assertOwnCopy(context, made, copy, { hasRestored: true });
  if (made?.node !== copy.node)
    throw new FailedError(`${guestLabel(copy)} is not on ${copy.node} after its restore`);
  if (made.onboot)
    throw new FailedError(`${guestLabel(copy)} on ${copy.node} has onboot=1 after its restore`);
  if (await prepareNewerRestore(context, record, action)) return restoreOnce(context, record, copy, action);
  assertRestoredAsShown(context, made, archived.config);
  await assertBridges(context, api, copy, nets);
  await detachFromSource(context, api, made);
  await reportSkippedDisks(context, copy, made);
  markRestored(op);
  op.data.onboot ??= archived.onboot;
  operations.save(op);
  context.slotSignal.over();
  const over = action.ownVmid?.over ?? null;
  return `${volid} restored on ${copy.node} as ${guestLabel(copy)}${over === null ? '' : `, replacing the older copy`}`;
}

/**
 * Records whether the backup contains all data of the source that was stopped for it. If so, the source may later be
 * removed automatically.
 */
async function recordBackupCompleteness(
  { op, apis, guest, signal }: OperationContext,
  { from }: FailoverAction,
  config: ArchivedConfig,
): Promise<void> {
  const { volid, ownBackup, whole } = op.data;
  // No task shows that someone has mounted the stopped source since an earlier backup.
  if (volid === null || ownBackup == null || whole === volid || op.data.isBackupReused === true) return;
  // Another cluster may use a different storage name, so compare only the archives.
  if (archiveOf(volid) !== archiveOf(ownBackup)) return;
  const storage = storageOf(volidInCluster(guest, from.cluster, ownBackup));
  try {
    const { paths } =
      (await apis.get(from.cluster)?.inspect.backupDefaults(from.node, storage, { signal })) ?? {};
    if (paths === undefined) return;
    const excluded = excludedFromBackup({ paths, jobs: [] }, from, null);
    if (dataNotInBackup(from.type === 'qemu' ? config : { ...config, excluded }).length === 0)
      op.data.whole = volid;
  } catch (error) {
    // If completeness is unknown, only an operator may remove the source.
    rethrowUnlessRequestFailed(error, signal);
  }
}

/**
 * Throws if the vmid is in use, or if a restore adopted after a lost response turns out to be another host's:
 * CancelledError if that host is restoring the same copy, BlockedError if the guest is unrelated.
 */
function assertOwnCopy(
  context: OperationContext,
  detail: GuestDetail,
  copy: AttemptCopy,
  { cause, hasRestored = false }: { readonly cause?: unknown; readonly hasRestored?: boolean } = {},
): void {
  const { op } = context;
  const line = parseLineage(detail.description);
  // Another host may be restoring from this backup, so it stays protected.
  if (!isCopyOfOperation(context, detail, copy)) op.data.weProtected = false;
  if (
    line !== null &&
    line.operation !== op.id &&
    line.container === op.container &&
    line.epoch === copy.epoch
  )
    throw new CancelledError(
      `another ProxWarden host has already created ${guestLabel(copy)} on ${detail.node} (generation ${line.epoch}, operation ${line.operation})`,
    );
  // A restore writes the description at its end. Until then the copy has that of the guest that it replaces.
  if (isHalfRestored(detail) && (line === null || isRetired(detail)))
    throw new CancelledError(
      `${guestLabel(copy)} is already being created on ${detail.node}, possibly by another ProxWarden host`,
    );
  if (line === null && hasRestored)
    throw new BlockedError(
      `${op.container}: ${guestLabel(copy)} on ${detail.node} lacks the notes that its restore should have set, so it cannot be identified as the copy; check it, and delete it if it is not needed`,
    );
  if (!isCopyOfOperation(context, detail, copy))
    throw new BlockedError(
      `${op.container}: vmid ${copy.vmid} is in use on ${detail.node} by a guest that this operation did not create; another ProxWarden host may be active`,
      { cause },
    );
}

/** The copy as its node reports it, or null if it does not exist. */
export async function readCopy(
  context: OperationContext,
  api: PveApi,
  copy: Omit<AttemptCopy, 'epoch'>,
): Promise<GuestDetail | null> {
  if (context.op.data.restored) api.expectGuests([copy.vmid]);
  const { guests } = await api.resources({ signal: context.signal });
  const listed = guests.find((g) => g.vmid === copy.vmid);
  try {
    return await api.guestDetail(listed?.node ?? copy.node, copy.vmid, { signal: context.signal });
  } catch (error) {
    // The config remains after `pvecm delnode`. A refusal to read it must not be mistaken for its absence.
    if (listed !== undefined && isUnknownNode(error))
      throw new PveError(error.message, { outcome: 'not-sent', cause: error });
    // A token whose privileges come from a pool may not read a vmid that does not exist.
    const isRefused = error instanceof PveError && error.outcome === 'refused';
    if (listed === undefined ? isRefused : isConfigMissing(error)) return null;
    throw error;
  }
}

/**
 * Whether the copy is ours: its lineage line names the operation `madeBy` (by default this one) and the copy's actual
 * cluster, node and vmid.
 */
export function isCopyOfOperation(
  { op }: OperationContext,
  detail: GuestDetail,
  copy: AttemptCopy,
  madeBy = op.id,
): boolean {
  const line = parseLineage(detail.description);
  return (
    line !== null &&
    line.operation === madeBy &&
    line.container === op.container &&
    lineageMatchesGuest(line, { ...copy, node: detail.node })
  );
}
