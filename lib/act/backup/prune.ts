/** Removes backups, each with its own step in the journal. decide/backups/prune.ts decides which ones. */

import { prunePlan, type PruneEntry } from '../../decide/backups/prune.ts';
import { archiveOf, isPbsSnapshot, storageOf } from '../../model/cluster/volid.ts';
import type { ProtectedGuest, RetentionPolicy } from '../../model/inventory/inventory.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { waitForTask } from '../../pve/task.ts';
import { BlockedError, FailedError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { removeEach, type RemovalResult } from '../operation/batch-removal.ts';
import type { ActContext } from '../operation/context.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { listingNode, type BackupSurvey, type GuestBackups } from './list.ts';

/** Removing even a large file is quick, and a backup server only removes a reference. */
export const REMOVAL_LIMIT_MS = 10 * MINUTE_MS;

/** After a minute, a guest may have moved, or lost a backup that the plan would count as kept. */
export function isTooOldToPrune({ runtime }: Pick<ActContext, 'runtime'>, { at }: BackupSurvey): boolean {
  return runtime.clock.now() - at > MINUTE_MS;
}

/** Plans which backups to remove, and why the others are kept. Throws BlockedError if the current copy is ambiguous. */
export function planPrune(
  { operations, runtime }: Pick<ActContext, 'operations' | 'runtime'>,
  guest: ProtectedGuest,
  found: GuestBackups,
  { keep, all }: { keep: RetentionPolicy; all: boolean },
): PruneEntry[] {
  const { current, macs, line, backups, problems } = found;
  if (problems.length > 0)
    throw new BlockedError(`${guest.name}: nothing was pruned because ${problems.join('; ')}`);
  const inUse = volidsInUse(operations.running());
  return prunePlan(backups, { guest, current, macs, line, keep, all, inUse, now: runtime.clock.now() });
}

/** The backups that running operations are restoring from or have just created. */
export function volidsInUse(running: readonly Operation[]): Set<string> {
  return new Set(running.flatMap((op) => [op.data.volid, op.action?.volid]).filter((volid) => volid != null));
}

/** Removes the marked entries, oldest first. Throws errors that prevent the operation from starting. */
export async function pruneNow(
  context: ActContext,
  guest: ProtectedGuest,
  found: GuestBackups,
  entries: readonly PruneEntry[],
  reason = 'requested manually',
): Promise<RemovalResult> {
  const volids = entries
    .filter((e) => e.remove)
    .map((e) => e.backup.volid)
    .toReversed();
  if (volids.length === 0) return { removed: [], failures: [] };
  const result = await removeEach(context, guest, {
    kind: 'prune',
    reason,
    what: `remove ${volids.length} of ${entries.length} backups from ${[...new Set(volids.map(storageOf))].join(' and ')}`,
    verb: 'remove',
    each: volids.map((volid) => ({
      name: volid,
      run: (own, record) => removeBackup(own, record, found, volid),
    })),
  });
  if (context.state.read().containers[guest.name]?.leftBackups !== undefined)
    await context.state.update(({ containers }) => {
      const record = containers[guest.name];
      const left = record?.leftBackups?.filter((volid) => !result.removed.includes(volid)) ?? [];
      if (record !== undefined) record.leftBackups = left.length === 0 ? undefined : left;
    });
  for (const server of new Set(result.removed.filter(isPbsSnapshot).map(storageOf))) {
    const text = `${server} frees the space at its first garbage collection after 24 hours`;
    context.reporter.report({ kind: 'note', level: 'info', container: guest.name, text });
  }
  return result;
}

async function removeBackup(
  context: OperationContext,
  record: StepRecord,
  found: GuestBackups,
  volid: string,
): Promise<string> {
  const { op, operations, runtime, signal } = context;
  const { current } = found;
  const node = listingNode(found, volid);
  const api = await quorateApi(context, current.cluster);
  const entry = await findListedBackup(context, api, found, volid);
  if (entry === undefined) return `${volid} was already removed`;
  // The decision is some seconds old, and the backup may have come into use since.
  if (entry.protected) throw new FailedError('the backup is now protected');
  const inUse = volidsInUse(operations.running().filter(({ id }) => id !== op.id));
  if ([...inUse].some((used) => archiveOf(used) === archiveOf(volid)))
    throw new FailedError('the backup is now in use by an operation');
  record.task = {
    node,
    type: 'imgdel',
    vmid: entry.vmid,
    ...(current.type === 'qemu' ? { guest: current.type } : {}),
    requestedAt: runtime.clock.now(),
    before: [],
    upid: null,
    exitstatus: null,
  };
  operations.save(op);
  operations.assertLease(op);
  try {
    record.task.upid = await api.deleteBackup(node, volid, { signal });
    operations.save(op);
    if (record.task.upid !== null)
      await waitForTask(api, record.task.upid, { clock: runtime.clock, signal, limitMs: REMOVAL_LIMIT_MS });
    record.task.exitstatus = 'OK';
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    // Whatever happened to the request, all that matters is whether the backup still exists.
    if ((await findListedBackup(context, api, found, volid)) !== undefined) throw error;
  }
  return `${volid} removed`;
}

async function findListedBackup(
  { signal }: OperationContext,
  api: PveApi,
  found: GuestBackups,
  volid: string,
) {
  const vmid = found.backups.find((b) => b.volid === volid)?.vmid;
  const listed = await api.backups(listingNode(found, volid), storageOf(volid), { signal, vmid });
  return listed.find((b) => b.volid === volid);
}
