/** Checks that an archive leaves enough free space on a node's own storage, which is usually its system disk. */

import {
  ARCHIVE_SHARE,
  floorOf,
  hasReserve,
  lastArchiveBytes,
  spaceRefusal,
  SYSTEM_STORAGE,
  type SpaceRefusal,
  type Writer,
} from '../../decide/backups/archive-space.ts';
import { GROWTH_FACTOR, type NodeStorage } from '../../decide/backups/keepers.ts';
import type { StorageStatus } from '../../model/cluster/storage.ts';
import type { TaskRecord } from '../../model/operation.ts';
import type { UnsavedRecord } from '../../model/state/nightly.ts';
import { readDiskArchives, type DiskArchives } from '../../observe/backups/disk-archives.ts';
import { BlockedError, FailedError } from '../../util/errors.ts';
import type { GuestContext } from './current-copy.ts';
import { quorateApi, type OperationContext } from './steps.ts';

export class NoSpaceError extends BlockedError {}

interface BackupPlace extends NodeStorage {
  readonly cluster: string;
  readonly vmid: number;
}

/** Returns the bytes that must stay free. Throws NoSpaceError, FailedError if the storage is not active, and PveError. */
export async function assertArchiveFits(
  context: GuestContext,
  place: NodeStorage,
  bytes: number,
  writer: Writer = 'copy',
): Promise<number> {
  const { cluster } = context.guest;
  const status = await statusOf(context, cluster, place);
  const [free, floor] = [status.total - status.used, floorOf(status, writer)];
  if (free - bytes >= floor) return floor;
  const { spare } = await archivesAt(context, cluster, place);
  const { text, next } = spaceRefusal(place, { free, floor, bytes }, spare);
  throw new NoSpaceError(text, { hint: next });
}

/**
 * The free space, and the level at which a backup is stopped; undefined: the storage has no reserve. Only the backup itself shows its
 * size, so it starts if any space is left. Throws like `assertArchiveFits`.
 */
export async function readBackupSpace(
  context: OperationContext,
  place: BackupPlace,
  { writer, hasTemporaryFiles }: { readonly writer: Writer; readonly hasTemporaryFiles: boolean | undefined },
): Promise<TaskRecord['space']> {
  const { guest, signal } = context;
  const { cluster, storage } = place;
  if (guest.backup.copy === undefined && storage !== SYSTEM_STORAGE) return undefined;
  const { storages } = await (await quorateApi(context, cluster)).resources({ signal });
  if (!hasReserve(guest, { cluster, storages }, place)) return undefined;
  const status = await statusOf(context, cluster, place);
  const space = { free: status.total - status.used, floor: floorOf(status, writer), hasTemporaryFiles };
  if (space.free > space.floor) return space;
  const { text, next } = await refuseBackup(context, place, space);
  throw new NoSpaceError(text, { hint: next });
}

/** Explains why a backup did not fit into the space that was `free` before it, and records that for the alert. */
export async function refuseBackup(
  context: OperationContext,
  place: BackupPlace,
  { free, floor, hasTemporaryFiles }: NonNullable<TaskRecord['space']>,
): Promise<SpaceRefusal> {
  const { op, runtime } = context;
  const { all, spare, guests } = await archivesAt(context, place.cluster, place);
  const dataBytes = guests.find(({ vmid }) => vmid === place.vmid)?.diskUsed ?? 0;
  const temporary = hasTemporaryFiles === true ? dataBytes : 0;
  const [last, tried] = [lastArchiveBytes(all, place.vmid) ?? 0, Math.max(free - floor - temporary, 0)];
  // If the last archive would have fitted, the guest has grown.
  const bytes = Math.ceil(last > tried ? last : Math.max(dataBytes * ARCHIVE_SHARE, tried * GROWTH_FACTOR));
  // The temporary files come first, so a stop tells little about the archive. It is no larger than they are.
  const refusal = spaceRefusal(place, { free, floor, bytes: Math.max(bytes, temporary), temporary }, spare);
  // The backups of a move or a cleanup are no part of the guest's protection, and their operation reports the failure.
  const isOfCurrentCopy = op.kind === 'backup' || (op.kind === 'failover' && op.data.verifiedAt !== null);
  if (isOfCurrentCopy)
    await recordUnsaved(context, { ...refusal, bytes, temporary, at: runtime.clock.now() });
  return refusal;
}

/** Null: a backup has succeeded. */
export async function recordUnsaved(
  { state, guest: { name } }: GuestContext,
  unsaved: UnsavedRecord | null,
): Promise<void> {
  if (unsaved === null && state.read().containers[name]?.unsaved === undefined) return;
  await state.update(({ containers }) => {
    const record = containers[name];
    if (unsaved === null) delete record?.unsaved;
    else if (record !== undefined) record.unsaved = unsaved;
  });
}

async function statusOf(
  context: GuestContext,
  cluster: string,
  { node, storage }: NodeStorage,
): Promise<StorageStatus> {
  const api = await quorateApi(context, cluster);
  const status = await api.storageStatus(node, storage, { signal: context.signal });
  if (status === null)
    throw new FailedError(`${storage} is not active on ${node}`, { hint: `run \`pvesm status\` on ${node}` });
  return status;
}

/** Needs no quorum, since it only serves a message. */
function archivesAt(
  { apis, guest, signal }: GuestContext,
  cluster: string,
  place: NodeStorage,
): Promise<DiskArchives> {
  return readDiskArchives(apis.get(cluster), [guest], place, signal);
}
