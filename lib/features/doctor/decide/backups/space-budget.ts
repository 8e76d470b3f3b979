/** Turns what is known about a cluster into the input of the budget, for `doctor` and `init`. Pure. */

import { type BudgetGuest, type BudgetNode, VOLUME } from '../../../../decide/backups/budget.ts';
import { jobsCovering } from '../../../../decide/backups/job-coverage.ts';
import type { NodeStorage } from '../../../../decide/backups/keepers.ts';
import { isCopiedOrOwn } from '../../../../decide/backups/notes.ts';
import { backupMode } from '../../../../decide/backups/vzdump-mode.ts';
import { guestForTarget, mayHaveVmid } from '../../../../decide/copies/clusters-and-vmids.ts';
import { isOnZfs, requiredDiskBytes } from '../../../../decide/placement/disk-space.ts';
import { type Purpose, accountOf, spareFor, sharesSpace } from '../../../../decide/space/account.ts';
import { lastArchiveBytes, nextArchiveBytes } from '../../../../decide/space/archive-size.ts';
import type { Mount } from '../../../../model/cluster/guest-config.ts';
import type { GuestView } from '../../../../model/cluster/observation.ts';
import type { BackupJob, BackupView, StorageView } from '../../../../model/cluster/storage.ts';
import { storageOf } from '../../../../model/cluster/volid.ts';
import type { Copy } from '../../../../model/decision.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import { DEFAULT_COPY } from '../../../../model/inventory/inventory.ts';
import { sum } from '../../../../util/lists.ts';
import type { ClusterContext, DoctorContext, GuestContext } from '../context.ts';
import type { ArchiveFacts } from '../facts.ts';
import { storageFailsWithNode } from './placement.ts';
import { jobRetention, maxRetainedCount } from './retention.ts';

/** A job adds this many archives of a guest during an outage, or if it never prunes. */
const OUTAGE_NIGHTS = 3;

/** A node's own storage. `disk`: a storage on the same file system. */
export interface Site extends NodeStorage {
  readonly disk: StorageView;
}

export interface SpaceFacts {
  readonly sites: readonly Site[];
  /** The storage of the jobs. */
  readonly from: string;
  readonly storages: readonly StorageView[];
  readonly guests: readonly GuestView[];
  readonly jobs: readonly BackupJob[];
  readonly measured: ArchiveFacts;
}

export type PlacedGuest = GuestContext & { readonly at: Copy };
type SizedGuest = Pick<PlacedGuest, 'guest' | 'at' | 'detail'>;
type ClusterFacts = Pick<ClusterContext, 'view'> & {
  readonly facts: Pick<ClusterContext['facts'], 'storages'>;
};

/** The protected guests that are in their own cluster. */
export function placedGuests({ containers, name }: ClusterContext): PlacedGuest[] {
  return containers.filter((each): each is PlacedGuest => each.isProtected && each.at?.cluster === name);
}

/** Whether all storages of the guest fail with that node, apart from those that receive copies. */
export function isExposedOn(
  { inventory, facts }: DoctorContext,
  { guest }: GuestContext,
  node: string,
): boolean {
  const { cluster } = guest;
  const isLost = storageFailsWithNode(inventory, facts, { cluster, node });
  const isShared = (id: string): boolean =>
    facts.observation.clusters[cluster]?.storages.every(({ storage, shared }) => storage !== id || shared) ===
    true;
  return backupStoragesIn(guest, cluster).every((id) => isLost(id) || !isShared(id));
}

/** The input for these guests. One that has no target among the sites is left out. */
export function budgetInput(
  context: { readonly facts: Pick<DoctorContext['facts'], 'state'> },
  cluster: ClusterFacts,
  exposed: readonly SizedGuest[],
  space: SpaceFacts,
): { readonly nodes: BudgetNode[]; readonly guests: BudgetGuest[] } {
  const pools = new Map(space.sites.map(({ node }) => [node, poolOf(exposed, node, space)]));
  // A guest without space gets the retention of the others once it has some.
  const usualKeep =
    Math.max(0, ...exposed.map(({ guest }) => guest.backup.copy?.keep ?? 0)) || DEFAULT_COPY.keep;
  const guests = exposed.map((each): BudgetGuest => {
    const { guest, at } = each;
    const { unsaved, identity } = context.facts.state.containers[guest.name] ?? {};
    const listed = space.guests.find(({ vmid }) => vmid === at.vmid);
    const volumes = (each.detail?.config.mounts ?? []).filter(({ backup }) => backup);
    const data = sum(
      volumes.map((mount) => dataOf(mount, at, listed?.diskUsed || identity?.diskUsed, space)),
    );
    const stored = space.sites.map((site) => [site.node, storedBytes(each, site, space)] as const);
    const last = lastArchiveBytes(archivesOf(space), at.vmid);
    const retained = jobsCovering(at, jobsOnNode(at.node, space)).map((job) => retainedBy(job, cluster));
    const targets = targetsOf(each, space);
    const content = {
      rootUsed: listed?.diskUsed || identity?.diskUsed || null,
      backup: archivesOf(space).find(({ vmid, size }) => vmid === at.vmid && size === last) ?? null,
    };
    const restoreOn = (pool: StorageView | undefined): number =>
      pool === undefined
        ? 0
        : requiredDiskBytes(
            pool,
            { restoreStorage: pool.storage, mountStorage: {} },
            each.detail?.config ?? null,
            content,
          );
    return {
      name: guest.name,
      node: at.node,
      targets,
      keep: guest.backup.copy?.keep || usualKeep,
      archive: archiveBytes(last, unsaved?.bytes ?? 0, data),
      temporary: isSuspended(each, volumes, space) ? data : 0,
      // The placement asks only for what is known to be needed, but all of the data will be written.
      restore: Math.max(data, ...targets.map((node) => restoreOn(pools.get(node)))),
      memory: listed?.memUsed || (listed?.memMax ?? 0),
      ofJob: sum(retained.map((count) => Math.min(count ?? Infinity, OUTAGE_NIGHTS))),
      stored: Object.fromEntries(stored),
      isServed:
        guest.backup.copy?.keep !== 0 && stored.some(([node, bytes]) => node !== at.node && bytes > 0),
    };
  });
  const nodes = space.sites.map((site): BudgetNode => {
    const { node, disk } = site;
    const { memTotal, memUsed } = cluster.view?.nodes.find(({ name }) => name === node) ?? {};
    const pool = pools.get(node);
    const hasVolume =
      disk.storage !== space.from &&
      pool?.type === 'lvmthin' &&
      space.measured.get(node)?.volumes.has(VOLUME) === true;
    const isOfJobs = ({ node: at, storage }: StorageView): boolean => at === node && storage === space.from;
    const hasJobs = sharesSpace(disk, space.storages.find(isOfJobs));
    const sizeOf = (vmid: number): number | undefined =>
      guests.find(({ name }) => exposed.some(({ guest, at }) => guest.name === name && at.vmid === vmid))
        ?.archive;
    return {
      name: node,
      free:
        Math.min(spareOn(disk, 'backup'), hasVolume ? spareOn(pool, 'backup') : Infinity) -
        (hasJobs ? pendingJobBytes(node, cluster, space, sizeOf) : 0),
      pool: spareOn(pool, 'restore'),
      isOneDisk: sharesSpace(disk, pool),
      hasVolume,
      hasJobs,
      memoryFree: (memTotal ?? 0) - (memUsed ?? 0),
    };
  });
  return { nodes, guests: guests.filter(({ targets }) => targets.length > 0) };
}

/** The budget promises nothing on a storage of unknown size. */
function spareOn(storage: StorageView | undefined, purpose: Purpose): number {
  const account = accountOf(storage);
  return account === null ? 0 : spareFor(account, purpose);
}

/** The last archive says nothing about a guest whose backup has since been stopped at a larger size. */
function archiveBytes(last: number | undefined, refused: number, data: number): number {
  return Math.max(refused, nextArchiveBytes((last ?? 0) < refused ? undefined : last, data).likely);
}

function archivesOf({ measured }: SpaceFacts): BackupView[] {
  return [...measured.values()].flatMap(({ archives }) => archives);
}

/** The storage to which most of these guests would be restored on that node. */
function poolOf(
  guests: readonly SizedGuest[],
  node: string,
  { storages }: SpaceFacts,
): StorageView | undefined {
  const ids = guests.map(
    ({ guest }) => guestForTarget(guest, { cluster: guest.cluster, node }).failover.restoreStorage,
  );
  const uses = ({ storage }: StorageView): number => ids.filter((id) => id === storage).length;
  return storages
    .filter((each) => each.node === node && uses(each) > 0)
    .toSorted((a, b) => uses(b) - uses(a))[0];
}

/** As for `keeperOf`, any other node will do if the guest is on the only one that `nodes` lists. */
function targetsOf({ guest, at }: SizedGuest, { sites }: SpaceFacts): string[] {
  const others = sites.flatMap(({ node }) => (node === at.node ? [] : node));
  const listed = guest.nodes.flatMap(({ cluster, node }) =>
    cluster === guest.cluster && others.includes(node) ? node : [],
  );
  return listed.length > 0 ? listed : others;
}

/** A container reports the use of its root disk, which ZFS has compressed. Without a measure, the disk counts as full. */
function dataOf(
  mount: Mount,
  { node, type }: Copy,
  rootUsed: number | null | undefined,
  { measured, storages }: SpaceFacts,
): number {
  const reported = mount.key === 'rootfs' && type !== 'qemu' && rootUsed ? rootUsed : undefined;
  const allocated = measured.get(node)?.volumes.get(mount.source.replace(/^.*[:/]/, ''));
  const { used } =
    storages.find((each) => each.node === node && each.storage === storageOf(mount.source)) ?? {};
  const known = isOnZfs(mount) ? (allocated ?? reported) : (reported ?? allocated);
  return known ?? Math.min(mount.bytes || (used ?? 0), used ?? Infinity);
}

function isSuspended(
  { guest, at }: SizedGuest,
  volumes: readonly Mount[],
  { storages }: SpaceFacts,
): boolean {
  const { hasTemporaryFiles } = backupMode({
    requested: guest.backup.mode,
    running: true,
    volumes: volumes.map(({ key, source }) => ({ key, storage: storageOf(source) })),
    types: new Map(storages.map(({ storage, type }) => [storage, type ?? ''])),
    target: '',
  });
  return at.type !== 'qemu' && hasTemporaryFiles === true;
}

/** The guest's archives that ProxWarden replaces on that node. */
function storedBytes({ guest }: SizedGuest, { node, storage }: Site, { measured }: SpaceFacts): number {
  const ours = (measured.get(node)?.archives ?? []).filter(
    (each) =>
      each.storage === storage && mayHaveVmid(guest, guest.cluster, each.vmid) && isCopiedOrOwn(each.notes),
  );
  return sum(ours.map(({ size }) => size));
}

/** The jobs that write to the node's own disks. */
function jobsOnNode(node: string, { jobs, from, sites }: SpaceFacts): BackupJob[] {
  const own = sites.find((site) => site.node === node)?.storage;
  return jobs.filter(({ storage }) => storage === from || storage === own);
}

/** Null: the job is not known to prune. */
function retainedBy(job: BackupJob, { facts }: ClusterFacts): number | null {
  const keep = jobRetention(job, facts.storages ?? []);
  return keep == null ? null : maxRetainedCount(keep);
}

/** What the jobs will add on that node until they reach their retention. A job writes before it prunes. */
function pendingJobBytes(
  node: string,
  cluster: ClusterFacts,
  space: SpaceFacts,
  sizeOf: (vmid: number) => number | undefined,
): number {
  const archives = space.measured.get(node)?.archives ?? [];
  const each = space.guests
    .filter((guest) => guest.node === node)
    .flatMap(({ vmid, diskUsed }) =>
      jobsCovering({ vmid, node }, jobsOnNode(node, space)).map((job) => {
        const size = sizeOf(vmid) ?? nextArchiveBytes(lastArchiveBytes(archives, vmid), diskUsed).likely;
        const { length } = archives.filter((old) => old.vmid === vmid && old.storage === job.storage);
        const retained = retainedBy(job, cluster);
        return { size, more: retained === null ? OUTAGE_NIGHTS : Math.max(retained - length, 0) };
      }),
    );
  return sum(each.map(({ size, more }) => size * more)) + Math.max(0, ...each.map(({ size }) => size));
}
