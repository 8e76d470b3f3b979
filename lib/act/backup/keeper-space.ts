/** Checks that an archive leaves enough free space on a node's own storage, which is usually its system disk. */

import { bytesPerRun } from '../../decide/backups/backup-size.ts';
import {
  GROWTH_FACTOR,
  sharesSpace,
  spaceProblem,
  type NodeStorage,
  type SpaceBudget,
  storageOfNode,
} from '../../decide/backups/keepers.ts';
import { guestForTarget } from '../../decide/copies/clusters-and-vmids.ts';
import type { StorageView } from '../../model/cluster/storage.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { BlockedError, FailedError } from '../../util/errors.ts';
import { sum } from '../../util/lists.ts';
import type { GuestContext } from '../operation/current-copy.ts';
import { quorateApi } from '../operation/steps.ts';

/** A VM does not report how much of its disks it uses. Its archive is assumed to be compressed by this factor. */
const COMPRESSION_FACTOR = 2;

export class NoSpaceError extends BlockedError {}

/** Returns the budget. Throws NoSpaceError, FailedError if the storage is not active, and PveError. */
export async function assertArchiveFits(
  context: GuestContext,
  place: NodeStorage,
  bytes: number,
): Promise<SpaceBudget> {
  const budget = await readBudget(context, place, bytes);
  const problem = spaceProblem(place, budget, bytes);
  if (problem === null) return budget;
  throw new NoSpaceError(problem, {
    hint: `free space on ${place.node}, for example by lowering the retention of its backup job (Datacenter → Backup)`,
  });
}

/** Before a backup to a storage that takes part in the copying. Throws like `assertArchiveFits`. */
export async function assertLeavesReserve(
  context: GuestContext,
  place: NodeStorage,
  vmid: number,
): Promise<void> {
  const { guest, signal } = context;
  if (guest.backup.copy === undefined) return;
  const { storages } = await (await quorateApi(context, guest.cluster)).resources({ signal });
  if (storageOfNode(guest, { cluster: guest.cluster, storages }, place.node) === place.storage)
    await assertArchiveFits(context, place, await expectedBytes(context, place, vmid));
}

/** The expected size of a new backup of the copy on `place.node`. Throws PveError. */
export async function expectedBytes(
  context: GuestContext,
  place: NodeStorage,
  vmid: number,
): Promise<number> {
  const { api, guests, storages, backups } = await readNode(context, place);
  const { mounts } = (await api.guestDetail(place.node, vmid, { signal: context.signal })).config;
  // A new copy has only the archive that it was restored from.
  const similar = [vmid, context.guest.vmid].flatMap((id) => backups.filter((each) => each.vmid === id));
  const sized = guests
    .filter((each) => each.vmid === vmid)
    .map((each) => ({ ...each, mounts, backups: similar }));
  return Math.ceil(bytesPerRun(sized, storages) * (similar.length > 0 ? GROWTH_FACTOR : 1));
}

/** `backups`: those in the node's own storage and in `backup.copy.from`, newest first. */
async function readNode(context: GuestContext, { node, storage }: NodeStorage) {
  const { guest, signal } = context;
  const api = await quorateApi(context, guest.cluster);
  const all = await api.resources({ signal });
  const guests = all.guests.filter((each) => each.node === node);
  const storages = all.storages.filter((each) => each.node === node);
  const sources = storages.filter(
    (each) => each.active && [storage, guest.backup.copy?.from].includes(each.storage),
  );
  const lists = await Promise.all(sources.map((each) => api.backups(node, each.storage, { signal })));
  return { api, guests, storages, backups: lists.flat().toSorted((a, b) => b.at - a.at) };
}

async function readBudget(context: GuestContext, place: NodeStorage, bytes: number): Promise<SpaceBudget> {
  const { guest, inventory, state, signal } = context;
  const { cluster, backup } = guest;
  const { node, storage } = place;
  const { api, guests, storages, backups } = await readNode(context, place);
  const viewOf = (id?: string): StorageView | undefined => storages.find((each) => each.storage === id);
  const [own, status] = [viewOf(storage), await api.storageStatus(node, storage, { signal })];
  if (status === null || own === undefined)
    throw new FailedError(`${storage} is not active on ${node}`, { hint: `run \`pvesm status\` on ${node}` });
  const lastSize = (vmid: number): number | undefined => backups.find((each) => each.vmid === vmid)?.size;
  const { containers } = state.read();
  const restoreBytes = (other: ProtectedGuest): number => {
    const { current, identity } = containers[other.name] ?? {};
    if (other.cluster !== cluster || current == null || current.node === node) return 0;
    const archive = other.name === guest.name ? bytes : lastSize(current.vmid);
    const { restoreStorage } = guestForTarget(other, { cluster, node }).failover;
    if (archive === undefined || !sharesSpace(own, viewOf(restoreStorage))) return 0;
    return Math.max(archive, identity?.diskUsed ?? archive * COMPRESSION_FACTOR);
  };
  const isProtected = (vmid: number): boolean =>
    Object.values(containers).some(({ current }) => current?.cluster === cluster && current.vmid === vmid);
  const nextArchives = guests.map(
    ({ vmid, diskUsed }) => lastSize(vmid) ?? (isProtected(vmid) ? diskUsed : 0) ?? 0,
  );
  return {
    ...status,
    job: sharesSpace(own, viewOf(backup.copy?.from)) ? sum(nextArchives) * GROWTH_FACTOR : 0,
    restores: sum(Object.values(inventory.guests).map(restoreBytes)),
  };
}
