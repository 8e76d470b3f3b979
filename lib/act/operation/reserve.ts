/** Checks that an archive leaves enough free space on a node's own storage, which is usually its system disk. */

import {
  hasReserve,
  spaceRefusal,
  SYSTEM_STORAGE,
  type SpaceRefusal,
  type SpaceNeed,
} from '../../decide/backups/archive-space.ts';
import type { NodeStorage } from '../../decide/backups/keepers.ts';
import { mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { accountOf, floorFor, spareFor, type Writer, sharesSpace } from '../../decide/space/account.ts';
import { GROWTH_FACTOR, lastArchiveBytes, nextArchiveBytes } from '../../decide/space/archive-size.ts';
import { awaitedBytes } from '../../decide/times/forecast.ts';
import type { StorageStatus, StorageView } from '../../model/cluster/storage.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import { recordedArchives } from '../../model/copies/kept-archive.ts';
import type { ResourceDemand } from '../../model/decision.ts';
import type { TaskRecord } from '../../model/operation.ts';
import type { UnsavedRecord } from '../../model/state/nightly.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import { readDiskArchives, type DiskArchives } from '../../observe/backups/disk-archives.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError, FailedError } from '../../util/errors.ts';
import { sum } from '../../util/lists.ts';
import { formatSize } from '../../util/units.ts';
import type { GuestContext } from './current-copy.ts';
import { readThinPool, tryMeasuring } from './node-storage.ts';
import { quorateApi, type OperationContext } from './steps.ts';

export class NoSpaceError extends BlockedError {}

interface BackupPlace extends NodeStorage {
  readonly cluster: string;
  readonly vmid: number;
}

interface BackupKind {
  readonly writer: Writer;
  readonly hasTemporaryFiles: boolean | undefined;
  /** Nobody has asked for it, and its storage, such as a backup server, runs on the guest's node. */
  readonly isRoutineOnOwnNode: boolean;
}

export type Space = NonNullable<TaskRecord['space']>;

/** The parts of the floor that the `queued` restores and the `admitted` backups need. */
type Admission = Space & { readonly queued?: number; readonly admitted?: number };

export interface ArchiveWrite {
  readonly writer: Writer;
  /** What the restore that follows needs, by storage. */
  readonly needs?: ResourceDemand['needs'];
}

/** The space that is and must stay free. Throws FailedError if the storage is not active, and PveError. */
export async function readArchiveSpace(
  context: GuestContext,
  place: NodeStorage,
  { writer, needs }: ArchiveWrite,
): Promise<Space> {
  const { cluster } = context.guest;
  const { storages } = await (await quorateApi(context, cluster)).resources({ signal: context.signal });
  return readSpace(context, { ...place, cluster }, storages, writer, needs);
}

/** Returns like `readArchiveSpace`, and also throws NoSpaceError. */
export async function assertArchiveFits(
  context: GuestContext,
  place: NodeStorage,
  bytes: number,
  write: ArchiveWrite = { writer: 'copy' },
): Promise<Space> {
  const space = await readArchiveSpace(context, place, write);
  if (space.free - bytes >= space.floor) return space;
  const { text, next } = await refuseArchive(context, place, space, { bytes });
  throw new NoSpaceError(text, { hint: next });
}

export async function refuseArchive(
  context: GuestContext,
  place: NodeStorage,
  space: Space,
  need: Omit<SpaceNeed, 'free' | 'floor'>,
): Promise<SpaceRefusal> {
  const { free, floor, where } = tightest(place, space);
  const { spare } = await archivesAt(context, context.guest.cluster, place);
  return spaceRefusal(where, { ...need, free, floor }, spare);
}

/**
 * The free space, and the level at which a backup is stopped; undefined: the storage has no reserve. Only the backup itself shows its
 * size, so it starts if any space is left. Throws like `assertArchiveFits`.
 */
export async function readBackupSpace(
  context: OperationContext,
  place: BackupPlace,
  { writer, hasTemporaryFiles, isRoutineOnOwnNode }: BackupKind,
): Promise<TaskRecord['space']> {
  const { guest, signal } = context;
  const { cluster, storage } = place;
  if (guest.backup.copy === undefined && storage !== SYSTEM_STORAGE && !isRoutineOnOwnNode) return undefined;
  const { storages, guests } = await (await quorateApi(context, cluster)).resources({ signal });
  if (!isRoutineOnOwnNode && !hasReserve(guest, { cluster, storages }, place)) return undefined;
  const find = (id: string): StorageView | undefined =>
    storages.find((each) => each.storage === id && each.node === place.node);
  // For a backup server, vzdump writes the temporary files to /var/tmp.
  const isServer = find(storage)?.type === 'pbs';
  if (isServer && hasTemporaryFiles === true) {
    const system = { ...place, storage: SYSTEM_STORAGE };
    const bytes = guests.find(({ vmid }) => vmid === place.vmid)?.diskUsed ?? 0;
    const isMeasurable = find(SYSTEM_STORAGE) !== undefined || (await tryMeasuring(context, system)) !== null;
    if (isMeasurable)
      await assertSpare(
        context,
        system,
        { ...(await readSpace(context, system, storages, writer)), hasTemporaryFiles },
        bytes,
      );
  }
  const space = await readSpace(context, place, storages, writer);
  const onDisk = sharingDisk(storages, place);
  const queued = sum(onDisk.map((id) => awaitedOn(context, { ...place, storage: id }, writer)));
  const beside = queued === 0 ? {} : await admitBesideRestores(context, place, { ...space, queued }, onDisk);
  return assertSpare(
    context,
    place,
    { ...space, ...beside, hasTemporaryFiles: isServer ? undefined : hasTemporaryFiles },
    0,
  );
}

/**
 * Throws NoSpaceError unless the archive fits beside the queued restores, and the unfinished backups that were admitted
 * beside them. The stop level cannot count the restores, since they lower the same free space. `onDisk`: the storages
 * that share that space.
 */
async function admitBesideRestores(
  context: OperationContext,
  place: BackupPlace,
  space: Space & { readonly queued: number },
  onDisk: readonly string[],
): Promise<Pick<Space, 'expected'>> {
  const { op, guest, operations } = context;
  const { last, dataBytes } = await knownSizes(context, place);
  // Without a listed archive, a move still knows the one that it has restored, or what its restore writes.
  const restored = Object.values(op.action?.takes?.needs ?? {}).map(({ bytes }) => bytes);
  const archive = last === 0 ? (op.data.backupSize ?? undefined) : last;
  const expected = nextArchiveBytes(archive, dataBytes === 0 ? sum(restored) : dataBytes).likely;
  if (expected === 0)
    throw new NoSpaceError(
      `the size of the archive is unknown, and queued restores need the space of ${place.storage} on ${place.node}`,
      { hint: advice`after the failovers, run ${proxwarden('backup', guest.name)}` },
    );
  const admitted = sum(
    operations
      .running()
      .flatMap(({ id, steps }) => (id === op.id ? [] : steps))
      .flatMap(({ status, task }) => (status === 'started' && task?.node === place.node ? task : []))
      .filter(({ endedAt, storage }) => endedAt === undefined && onDisk.includes(storage ?? place.storage))
      .map((task) => task.space?.expected ?? 0),
  );
  const floor = space.floor + space.queued + admitted;
  await assertSpare(context, place, { ...space, floor, admitted, expected }, expected);
  return { expected };
}

async function assertSpare(
  context: OperationContext,
  place: BackupPlace,
  space: Admission,
  bytes: number,
): Promise<Space> {
  if (space.free - bytes > space.floor) return space;
  const { text, next } = await refuseBackup(context, place, space);
  throw new NoSpaceError(text, { hint: next });
}

/** The sizes of the guest's last archive there and of its data, each 0 if unknown, and the archives that can go. */
async function knownSizes(
  context: OperationContext,
  place: BackupPlace,
): Promise<{ last: number; dataBytes: number; spare: DiskArchives['spare'] }> {
  const { all, spare, guests } = await archivesAt(context, place.cluster, place);
  // A new copy has no archive yet, but is about as large as the one before it.
  const [earlier] = all
    .filter(({ vmid }) => mayHaveVmid(context.guest, place.cluster, vmid))
    .toSorted((a, b) => b.at - a.at);
  return {
    last: lastArchiveBytes(all, place.vmid) ?? earlier?.size ?? 0,
    dataBytes: guests.find(({ vmid }) => vmid === place.vmid)?.diskUsed ?? 0,
    spare,
  };
}

/** Explains why a backup did not fit into the space that was `free` before it, and records that for the alert. */
export async function refuseBackup(
  context: OperationContext,
  place: BackupPlace,
  space: Admission,
): Promise<SpaceRefusal> {
  const { op, runtime } = context;
  const { free, floor, where, pool } = tightest(place, space);
  const { last: listed, dataBytes, spare } = await knownSizes(context, place);
  const last = listed === 0 ? (space.expected ?? 0) : listed;
  const temporary = space.hasTemporaryFiles === true ? dataBytes : 0;
  const tried = Math.max(free - floor - temporary, 0);
  // If the last archive would have fitted, the guest has grown.
  const bytes = Math.ceil(
    last > tried ? last : Math.max(nextArchiveBytes(undefined, dataBytes).likely, tried * GROWTH_FACTOR),
  );
  // The temporary files come first, so a stop tells little about the archive. It is no larger than they are.
  const refusal = spaceRefusal(where, { free, floor, bytes: Math.max(bytes, temporary), temporary }, spare);
  // The backups of a move or a cleanup are no part of the guest's protection, and their operation reports the failure.
  const isOfCurrentCopy = op.kind === 'backup' || (op.kind === 'failover' && op.data.verifiedAt !== null);
  if (!isOfCurrentCopy) return refusal;
  const { name } = context.guest;
  const isKeptHere = recordedArchives(context.state.read(), name).some(
    (volid) => storageOf(volid) === place.storage,
  );
  const cleanup = proxwarden('cleanup', name, { now: true, backups: true });
  const next = isKeptHere
    ? advice`${refusal.next}; to delete the kept archive with the changes that the failover lost, run ${cleanup}`
    : refusal.next;
  await recordUnsaved(context, { ...refusal, next, bytes, temporary, pool, at: runtime.clock.now() });
  return { ...refusal, next };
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

async function readSpace(
  context: GuestContext,
  place: Omit<BackupPlace, 'vmid'>,
  storages: readonly StorageView[],
  writer: Writer,
  needs: ArchiveWrite['needs'] = {},
): Promise<Space> {
  // Unlike vzdump, a copy would not notice that the storage is inactive, which only the API reports.
  const byShell = writer === 'copy' ? null : await tryMeasuring(context, place);
  const account = accountOf(byShell?.status ?? (await statusOf(context, place.cluster, place)));
  const needOn = (id: string): number => (needs[id]?.node === place.node ? needs[id].bytes : 0);
  const restore = sum(sharingDisk(storages, place).map(needOn));
  const ofRestore = restore === 0 ? 0 : restore + floorFor(account, 'restore');
  const [free, floor] = [account.free, Math.max(floorFor(account, writer), ofRestore)];
  const thin = await readThinPool(context, place, storages);
  const direct = byShell === null ? undefined : { ...byShell.at, pool: thin?.name };
  if (thin === null) return { free, floor, direct };
  const id = storages.find(
    ({ node, storage }) => node === place.node && thin.storages.includes(storage),
  )?.storage;
  const name = id ?? thin.name;
  // The pool's own floor stays, since the restores lower its free space.
  const awaited = needOn(name) + awaitedOn(context, { ...place, storage: name }, writer);
  const ofPool = accountOf({ ...thin, type: 'lvmthin' }, awaited);
  const pool = {
    name,
    isListed: id !== undefined,
    free: ofPool.free,
    floor: floorFor(ofPool, writer),
    awaited,
  };
  // The file system counts a write at once, and the pool only once it has left the page cache.
  return { free, floor: Math.max(floor, Math.floor(free - spareFor(ofPool, writer))), pool, direct };
}

/** The storages that take their space from the same disk or ZFS pool as `place`. */
function sharingDisk(storages: readonly StorageView[], place: NodeStorage): string[] {
  const here = storages.filter(({ node }) => node === place.node);
  const disk = here.find(({ storage }) => storage === place.storage);
  return here.flatMap((each) => (sharesSpace(each, disk) ? each.storage : []));
}

/** What queued restores need there. Guests that are down get their space before a backup. */
function awaitedOn({ operations, state }: GuestContext, place: NodeStorage, writer: Writer): number {
  return writer === 'backup' ? awaitedBytes(operations.running(), state.read(), place) : 0;
}

/** The storage or its pool, whichever has less to spare. */
function tightest(
  place: NodeStorage,
  { free, floor, pool, queued = 0, admitted = 0 }: Admission,
): { free: number; floor: number; where: NodeStorage; pool?: string } {
  const awaited = pool?.awaited ?? 0;
  const includes = (bytes: number): string =>
    `whose reserve includes ${formatSize(bytes)} for queued restores`;
  if (pool === undefined || pool.free - pool.floor - awaited > free - floor) {
    const others = admitted === 0 ? '' : ` and ${formatSize(admitted)} for other backups`;
    const storage = queued === 0 ? place.storage : `${place.storage} (${includes(queued)}${others})`;
    return { free, floor, where: { ...place, storage } };
  }
  const needed = awaited === 0 ? '' : `, ${includes(awaited)}`;
  const where = { node: place.node, storage: `${pool.name} (the thin pool of ${place.storage}${needed})` };
  return { free: pool.free, floor: pool.floor + awaited, where, pool: pool.name };
}

async function statusOf(
  context: GuestContext,
  cluster: string,
  { node, storage }: NodeStorage,
): Promise<StorageStatus> {
  const api = await quorateApi(context, cluster);
  const status = await api.storageStatus(node, storage, { signal: context.signal });
  if (status === null)
    throw new FailedError(`${storage} is not active on ${node}`, {
      hint: toRun(onNode(node, shellStep('pvesm status', 'none'))),
    });
  return status;
}

/** Needs no quorum, since it only serves a message or an estimate. */
function archivesAt(
  { apis, guest, signal }: GuestContext,
  cluster: string,
  place: NodeStorage,
): Promise<DiskArchives> {
  return readDiskArchives(apis.get(cluster), [guest], place, signal);
}
