/** Finds the backup of a failed automatic move that the next attempt can use, because the guest is unchanged. */

import { createHash } from 'node:crypto';
import { isMarkedDamaged } from '../../decide/backups/damaged.ts';
import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { mayChangeData } from '../../decide/leftovers/copy-history.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { storageOf, volidOnStorage } from '../../model/cluster/volid.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { isFailedStart } from '../../pve/replies/never-ran.ts';
import { orUnknown } from '../../util/errors.ts';
import { formatMoment } from '../../util/units.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import type { CreatedBackup } from './vzdump.ts';

/** A failover and its rollback write these. */
const OWN_KEYS = new Set(['description', 'digest', 'lock', 'onboot', 'tags']);

/** A checksum of the source's settings. Undefined: they cannot be read. */
export async function configChecksum(
  context: OperationContext,
  { from }: FailoverAction,
): Promise<string | undefined> {
  const { signal } = context;
  const api = await quorateApi(context, from.cluster);
  const config = await orUnknown(api.config(from.node, from.vmid, { signal }), signal);
  if (config === undefined) return undefined;
  const keys = Object.keys(config.values).filter((key) => !OWN_KEYS.has(key));
  const text = JSON.stringify([keys.toSorted().map((key) => [key, config.values[key]]), config.raw]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** Null: there is none, or a read has failed, so a new backup is needed. */
export async function earlierBackup(
  context: OperationContext,
  { from, target, takes }: FailoverAction,
): Promise<Pick<CreatedBackup, 'volid' | 'at'> | null> {
  const { op, operations, state, signal } = context;
  if (op.data.backedUpConfig === undefined) return null;
  const earlier = operations
    .recent()
    .operations.findLast(
      ({ id, container, data }) => id !== op.id && container === op.container && data.ownBackup !== undefined,
    );
  const { ownBackup: volid, backedUpConfig } = earlier?.data ?? {};
  if (volid === undefined || earlier?.action == null || !isSameLocation(earlier.action.from, from))
    return null;
  if (backedUpConfig !== op.data.backedUpConfig || isMarkedDamaged(state.read(), volid)) return null;
  const api = await quorateApi(context, from.cluster);
  // Without shared storage, the archive is deleted on the source's node once it has been copied to the target.
  const [node, kept] =
    takes?.copy === undefined ? [from.node, volid] : [target.node, volidOnStorage(takes.copy.storage, volid)];
  const [backups, tasks] = await Promise.all([
    orUnknown(api.backups(node, storageOf(kept), { signal }), signal),
    orUnknown(api.tasks(from.node, { vmid: from.vmid, since: 0 }, { signal }), signal),
  ]);
  const backup = backups?.find((each) => each.volid === kept && each.unfinished === null);
  // The log must reach back to that backup, by the node's own clock.
  if (backup === undefined || tasks?.some(({ startedAt }) => startedAt <= backup.at) !== true) return null;
  const wasUsed = tasks.some(
    (task) => (task.endedAt ?? Infinity) >= backup.at && mayChangeData(task) && !isFailedStart(task),
  );
  return wasUsed || (state.read().containers[op.container]?.lastHealthyAt ?? 0) > earlier.createdAt
    ? null
    : { volid, at: backup.at };
}

/** No task shows that someone has mounted the stopped guest, so the owner must know which data the copy has. */
export function reusedBackupNotes({ op, runtime }: OperationContext, { from }: FailoverAction): string[] {
  const { isBackupReused, backupAt } = op.data;
  if (isBackupReused !== true || backupAt === null) return [];
  return [
    `it was restored from the backup of an earlier attempt (${formatMoment(backupAt, runtime.clock.now())}), so any files that you have edited since are only in ${guestLabel(from)} on ${from.node}`,
  ];
}
