import { InputError } from '../../util/errors.ts';
import { ApiError } from '../api/http.ts';
import type { Core } from '../core.ts';
import type { Kind } from '../guests/kind.ts';
import type { ServiceSpec, StorageSpec, SystemSpec, WorldSpec } from '../spec.ts';
import type { Task, Worker } from '../tasks.ts';
import { BackupServers, repository } from './backup-server.ts';
import { sharedSize } from './chunks.ts';
import { HungMounts } from './hung-mounts.ts';
import { isSnapshot } from './names.ts';
import { type ChunkTrouble } from './pbs.ts';
import { asSeen, type SharedArchives } from './shared-archives.ts';
import { isDirectory, isPbs, isShared, isSubvolume, isThick } from './types.ts';

/** The simulated content of a disk: the identity and the services of its guest. */
export interface DiskContent {
  /** The identity of a container without a network interface. */
  readonly identity: string;
  readonly services: readonly ServiceSpec[];
  /** The address with which a container was created. */
  readonly firstIp?: string | undefined;
  readonly usedMiB: number;
  /** The world has not said how full the disk is. Its whole size is backed up, but it is not reported as full. */
  readonly isUseAssumed?: boolean | undefined;
  /** The path of a `.pxarexclude` file. The files that it excludes are not simulated. */
  readonly pxarexclude?: string | undefined;
  /** Bytes per second that the guest always writes, as a recorder does. */
  readonly writeRate?: number;
  /** Only for VMs. */
  readonly system?: (SystemSpec & { readonly address?: string | undefined }) | undefined;
}

/** A guest's write to the volume under one key of its config (writes.ts). */
export interface Write {
  readonly at: number;
  readonly vmid: number;
  readonly hostname: string;
  readonly key: string;
  /** Backups of the guest include that volume. */
  readonly isBackedUp: boolean;
  /** The guest had no network. */
  readonly isIsolated: boolean;
  readonly before: Write | undefined;
}

export interface Disk {
  readonly volid: string;
  readonly storage: string;
  /** null: on shared storage. */
  readonly node: string | null;
  readonly vmid: number;
  readonly sizeMiB: number;
  readonly ctime: number;
  /** What a new file system takes of a thin pool without any files, once it has run for a while. */
  readonly overheadMiB?: number;
  content: DiskContent;
  written?: Write | undefined;
  /** Its key since a restore has detached it. */
  detachedAs?: string;
}

export interface Archive {
  readonly volid: string;
  readonly storage: string;
  readonly node: string | null;
  readonly vmid: number;
  /** When the backup started, in epoch ms, rounded to whole seconds because the name and ctime have that resolution. */
  readonly at: number;
  readonly size: number;
  notes: string;
  protected: boolean;
  verification: 'ok' | 'failed' | null;
  /** The fingerprint of the key; null: not encrypted. */
  readonly encrypted: string | null;
  /** The backup is still being written, or its writer was interrupted: it has no manifest. */
  unfinished: boolean;
  readonly truncated: boolean | 'header';
  /** For a pbs: the fault of one of its chunks; null: none. */
  chunk: ChunkTrouble | null;
  /** For a pbs: what records the changes since this snapshot, such as a dirty bitmap. */
  readonly tracker?: string | undefined;
  /** For a pbs: the tasks that hold its lock. */
  readonly lockedBy: Set<Task>;
  readonly config: string;
  /** The guest's firewall file, if it had one. */
  readonly firewall?: string | undefined;
  readonly content: DiskContent;
  /** By config key: the last write that it contains. */
  readonly written?: ReadonlyMap<string, Write | undefined>;
}

const MIB = 1_048_576;
/** The names that Proxmox's installer chooses. */
export const VOLUME_GROUP = 'pve';
export const DATASET = 'rpool/data';
export const TEMPLATE = 'alpine-3.19-default_20240207_amd64.tar.zst';

/** The storages, with their disks and archives. */
export class Storages {
  readonly #core: Core;
  #specs: readonly StorageSpec[];
  readonly #full = new Set<string>();
  /** When each unreachable storage was lost, by `storage` or `storage@node`. */
  readonly #unmounted = new Map<string, number>();
  readonly #shelves: SharedArchives;
  readonly servers: BackupServers;
  /** Nodes that corrupt every archive they read, because of a faulty memory module. */
  readonly #misreading = new Set<string>();
  /** A node for each restore whose `tar` will be killed there. */
  readonly #doomedTars: string[] = [];
  /** ISOs and snippets: `local:iso/debian.iso@pve1` */
  readonly #files = new Set<string>();
  disks: Disk[] = [];
  /** For disks being restored: the fraction of their content that has reached the storage. */
  readonly filling = new WeakMap<Disk, () => number>();
  /** Every restore, with the bytes that it has written so far. */
  readonly restores: {
    readonly node: string;
    readonly vmid: number;
    readonly at: number;
    bytes(): number;
  }[] = [];
  /** The backups that a scheduled job has pruned, and the unfinished ones that a server has dropped. */
  readonly expired = new Set<string>();
  /** The guests that a full thin pool has damaged. */
  readonly harmed: { readonly node: string; readonly storage: string; readonly vmid: number }[] = [];
  /** The deleted volumes with writes that existed nowhere else, and the user who deleted each. */
  readonly destroyed: { readonly disk: Disk; readonly writes: readonly Write[]; readonly by: string }[] = [];
  onRemoval: (disk: Disk, node: string) => void = () => undefined;
  /** By vmid: lets a backup hang or fail while its guest is frozen, or while it writes. */
  readonly backupFaults = new Map<
    number,
    Partial<Record<'frozen' | 'writing', (worker: Worker) => Promise<void>>>
  >();
  /** The volids whose `vzdump` snapshot is still in the thin pool, although no config names it. */
  readonly leftSnapshots = new Set<string>();
  readonly hung: HungMounts;
  /** For copies between nodes. `broken`: they cannot log in to each other. `stuck`: they can, but no data arrives. */
  copyLink: 'well' | 'broken' | 'stuck' = 'well';
  /** The size of the files that a storage does not list. */
  partialBytes: (storage: string, node: string) => number = () => 0;
  /** The files of backups to a node's own disk that are running, or whose worker was killed. `since`: their start. */
  readonly partialArchives = new Set<{
    storage: string;
    node: string;
    vmid?: number;
    since: number;
    bytes: () => number;
  }>();
  #archives: Archive[] = [];

  constructor(core: Core, spec: WorldSpec, shelves: SharedArchives) {
    this.#core = core;
    this.hung = new HungMounts(core);
    this.#specs = spec.storages;
    this.#shelves = shelves;
    this.servers = new BackupServers(core);
  }

  /** All archives, including those that other labs have put on a shared storage. */
  get archives(): readonly Archive[] {
    const shared = this.#specs.flatMap(({ id, export: name }) =>
      name === undefined ? [] : this.#shelf(name).map((archive) => asSeen(archive, id)),
    );
    return [...this.#archives, ...shared];
  }

  #shelf(name: string): Archive[] {
    const shelf = this.#shelves.get(name) ?? [];
    this.#shelves.set(name, shelf);
    return shelf;
  }

  all(): readonly StorageSpec[] {
    return this.#specs;
  }

  /** `pvesm add` */
  add(storage: StorageSpec): void {
    this.#specs = [...this.#specs, storage];
  }

  /** `pvesm remove` */
  remove(id: string): void {
    this.#specs = this.#specs.filter((storage) => storage.id !== id);
  }

  find(id: string): StorageSpec | undefined {
    return this.#specs.find((storage) => storage.id === id);
  }

  on(node: string): readonly StorageSpec[] {
    return this.#specs.filter((storage) => storage.nodes === undefined || storage.nodes.includes(node));
  }

  /** Returns the storage. Throws Proxmox's 500 unless it exists and is available on the node. */
  demand(id: string, node: string): StorageSpec {
    const storage = this.find(id);
    if (storage === undefined) throw new ApiError(500, `storage '${id}' does not exist`);
    if (storage.nodes !== undefined && !storage.nodes.includes(node))
      throw new ApiError(500, `storage '${id}' is not available on node '${node}'`);
    return storage;
  }

  /** When the storage became unreachable from the node; null: it is reachable. */
  lostSince(id: string, node: string): number | null {
    const cut = this.#cutSince(id, node);
    const storage = this.find(id);
    return cut ?? (storage !== undefined && isPbs(storage) ? this.servers.awaySince(storage) : null);
  }

  #cutSince(id: string, node: string): number | null {
    return this.#unmounted.get(id) ?? this.#unmounted.get(`${id}@${node}`) ?? null;
  }

  /** Whether the connection from the node to the storage is cut. */
  isCut({ id }: StorageSpec, node: string): boolean {
    return this.#cutSince(id, node) !== null;
  }

  /** Throws Proxmox's error for listing a storage that it can't activate. */
  async demandReachable(storage: StorageSpec, node: string): Promise<void> {
    const cut = this.isCut(storage, node);
    if (isPbs(storage)) await this.servers.demandList(storage, cut);
    else if (cut) throw new ApiError(500, `storage '${storage.id}' is not online`);
  }

  /** The status of any one storage activates all storages of the node, and so waits for each silent backup server. */
  async awaitSilentServers(node: string): Promise<void> {
    for (const storage of this.on(node).filter(isPbs))
      await this.servers.awaitActivation(storage, this.isCut(storage, node));
  }

  unmount(id: string, node?: string): void {
    this.#unmounted.set(node === undefined ? id : `${id}@${node}`, this.#core.now());
    this.#core.event(`storage ${id}: out of reach${node === undefined ? '' : ` of ${node}`}`);
  }

  mount(id: string, node?: string): void {
    this.#unmounted.delete(node === undefined ? id : `${id}@${node}`);
    this.#core.event(`storage ${id}: in reach${node === undefined ? '' : ` of ${node}`} again`);
  }

  verify(volid: string, result: 'ok' | 'failed'): void {
    const archive = this.archives.find((candidate) => candidate.volid === volid);
    const storage = archive === undefined ? undefined : this.find(archive.storage);
    if (archive === undefined || storage === undefined || !isPbs(storage))
      throw new InputError(`${volid} is not on a backup server, and nothing else verifies backups`);
    archive.verification = result;
    this.#core.event(`backup ${volid}: verification ${result}`);
  }

  /** Removes or corrupts a chunk of a backup. Throws if the backup is not on a backup server. */
  spoilChunk(volid: string, trouble: ChunkTrouble): void {
    const archive = this.archives.find((candidate) => candidate.volid === volid);
    if (archive === undefined || !isSnapshot(archive))
      throw new InputError(`${volid} is not on a backup server`);
    archive.chunk = trouble;
    this.#core.event(`backup ${volid}: a chunk is ${trouble}`);
  }

  /** All lines of a backup's notes; empty if the backup doesn't exist. */
  notesOf(volid: string): string {
    return this.archives.find((archive) => archive.volid === volid)?.notes ?? '';
  }

  misread(node: string, wrongly: boolean): void {
    if (wrongly) this.#misreading.add(node);
    else this.#misreading.delete(node);
    this.#core.event(`${node}: reads ${wrongly ? 'every archive wrongly' : 'archives rightly again'}`);
  }

  misreads(node: string): boolean {
    return this.#misreading.has(node);
  }

  /** Kills the `tar` of the node's next restore of an unprivileged container, as the OOM killer does. */
  killTar(node: string): void {
    this.#doomedTars.push(node);
  }

  /** Whether the `tar` that runs on the node now is killed. */
  losesTar(node: string): boolean {
    const at = this.#doomedTars.indexOf(node);
    return at >= 0 && this.#doomedTars.splice(at, 1).length > 0;
  }

  /** Fills a storage. `node`: only there, for storages that are not shared. */
  fill(id: string, node?: string): void {
    this.#full.add(node === undefined ? id : `${id}@${node}`);
    this.#core.event(`storage ${id}: full${node === undefined ? '' : ` on ${node}`}`);
  }

  drain(id: string, node?: string): void {
    this.#full.delete(node === undefined ? id : `${id}@${node}`);
    this.#core.event(`storage ${id}: has space again${node === undefined ? '' : ` on ${node}`}`);
  }

  isFull(id: string, node: string): boolean {
    return this.#full.has(id) || this.#full.has(`${id}@${node}`);
  }

  /** The size and use of a storage, in bytes. */
  usage(storage: StorageSpec, node: string): { total: number; used: number; avail: number } {
    const root = this.#fileSystemOf(storage, node);
    const pool = root.type === 'zfspool' ? root : this.find(root.within ?? '');
    const size = totalOf(pool?.type === 'zfspool' ? pool : storage, node);
    const taken = this.#demanded(pool?.type === 'zfspool' ? pool : root, node, 'now');
    const avail = this.isFull(storage.id, node) ? 0 : Math.max(size - taken, 0);
    if (pool?.type !== 'zfspool') return { total: size, used: size - avail, avail };
    // A dataset's size is its own use and the free space of the pool.
    const used = size - avail - (taken - this.#ownBytes(root, node, 'now'));
    return { total: used + avail, used, avail };
  }

  /** Whether the storage is too small for its volumes: now, or when all running restores have written their data. */
  isOverfull(id: string, node: string, when: 'now' | 'when written'): boolean {
    const storage = this.demand(id, node);
    return this.#demanded(this.#fileSystemOf(storage, node), node, when) > totalOf(storage, node);
  }

  /** A directory below that of another storage is on the same file system, unless it has a volume. */
  #fileSystemOf(storage: StorageSpec, node: string): StorageSpec {
    if (isShared(storage) || storage.within !== undefined) return storage;
    const outer = this.on(node).find(
      (other) => !isShared(other) && storage.path.startsWith(`${other.path}/`),
    );
    return outer === undefined ? storage : this.#fileSystemOf(outer, node);
  }

  /** What a file system or a pool contains, including the datasets and volumes in it. */
  #demanded(root: StorageSpec, node: string, when: 'now' | 'when written'): number {
    return this.on(node)
      .filter(({ within }) => within === root.id)
      .reduce((sum, inner) => sum + this.#ownBytes(inner, node, when), this.#ownBytes(root, node, when));
  }

  #ownBytes(root: StorageSpec, node: string, when: 'now' | 'when written'): number {
    return this.on(node)
      .filter((other) => other.id !== root.id && this.#fileSystemOf(other, node).id === root.id)
      .reduce(
        (sum, other) => sum + this.#contentBytes(other, node, when),
        (4 + (root.otherMiB ?? 0)) * MIB + this.#contentBytes(root, node, when),
      );
  }

  #contentBytes(storage: StorageSpec, node: string, when: 'now' | 'when written'): number {
    const taken = (disk: Disk): number =>
      isThick(storage, disk.volid)
        ? disk.sizeMiB
        : (disk.overheadMiB ?? 0) +
          disk.content.usedMiB * (when === 'now' ? (this.filling.get(disk)?.() ?? 1) : 1);
    const here = (volume: { storage: string; node: string | null }): boolean =>
      volume.storage === storage.id && (volume.node === null || volume.node === node);
    const disks = this.disks.filter(here).reduce((sum, disk) => sum + taken(disk) * MIB, 0);
    const archives = this.archives.filter(here);
    const backups = isPbs(storage) ? sharedSize(archives) : archives.reduce((sum, { size }) => sum + size, 0);
    const partial = [...this.partialArchives].filter(here).reduce((sum, { bytes }) => sum + bytes(), 0);
    return Math.round(disks + backups + partial + this.partialBytes(storage.id, node));
  }

  /** The node that a volume on this storage belongs to, seen from `node`; null if the storage is shared. */
  placeOf(storage: StorageSpec, node: string): string | null {
    if (storage.unmountedOn?.includes(node) === true) return node;
    return storage.unmarked === true || (isShared(storage) && storage.separate !== true) ? null : node;
  }

  /** Whether the node sees a disk or an archive. */
  sees(volume: Pick<Archive, 'storage' | 'node'>, node: string): boolean {
    return volume.node === null
      ? this.find(volume.storage)?.unmountedOn?.includes(node) !== true
      : volume.node === node;
  }

  disk(volid: string, node: string): Disk | undefined {
    return this.disks.find((disk) => disk.volid === volid && (disk.node === null || disk.node === node));
  }

  /** Whether the node has this disk, ISO or snippet. */
  hasVolume(volid: string, node: string): boolean {
    const [id = ''] = volid.split(':', 1);
    const place = this.find(id) === undefined || isShared(this.demand(id, node)) ? '' : node;
    return this.disk(volid, node) !== undefined || this.#files.has(`${volid}@${place}`);
  }

  /** The ISOs and snippets that a node sees on a storage. */
  filesOn(storage: StorageSpec, node: string): string[] {
    const place = `@${this.placeOf(storage, node) ?? ''}`;
    return [...this.#files]
      .filter((file) => file.startsWith(`${storage.id}:`) && file.endsWith(place))
      .map((file) => file.slice(0, -place.length));
  }

  addFile(volid: string, node: string): void {
    const storage = this.demand(volid.split(':', 1)[0] ?? '', node);
    this.#files.add(`${volid}@${this.placeOf(storage, node) ?? ''}`);
  }

  addDisk(disk: Disk): void {
    this.disks.push(disk);
  }

  /** Removes a disk. Returns false if it didn't exist. */
  removeDisk(volid: string, node: string): boolean {
    const disk = this.disk(volid, node);
    this.disks = this.disks.filter((candidate) => candidate !== disk);
    if (disk !== undefined) this.onRemoval(disk, node);
    return disk !== undefined;
  }

  /** The name of the next free volume for a vmid on the storage. */
  nextVolid(
    storage: StorageSpec,
    node: string,
    vmid: number,
    {
      kind,
      sizeMiB,
      format = 'raw',
    }: { readonly kind?: Kind; readonly sizeMiB?: number; readonly format?: string } = {},
  ): string {
    const isSubvol = kind === 'lxc' && (storage.type === 'zfspool' || sizeMiB === 0);
    for (let index = 0; ; index += 1) {
      const name = `${isSubvol ? 'subvol' : 'vm'}-${vmid}-disk-${index}`;
      const volid = isDirectory(storage)
        ? `${storage.id}:${vmid}/${name}.${isSubvol ? 'subvol' : format}`
        : `${storage.id}:${name}`;
      const twins = ['.raw', '.qcow2', '.vmdk'].map((suffix) => volid.replace(/\.(raw|qcow2|vmdk)$/, suffix));
      if (twins.every((twin) => this.disk(twin, node) === undefined)) return volid;
    }
  }

  archive(volid: string, node: string): Archive | undefined {
    return this.archives.find((archive) => archive.volid === volid && this.sees(archive, node));
  }

  addArchive(archive: Archive): void {
    const name = this.find(archive.storage)?.export;
    (name === undefined ? this.#archives : this.#shelf(name)).push(archive);
  }

  removeArchive(archive: Archive): void {
    const { storage } = archive;
    this.#archives = this.#archives.filter((candidate) => candidate !== archive);
    const name = this.find(storage)?.export;
    if (name === undefined) return;
    const others = this.#shelf(name).filter(
      (candidate) => asSeen(candidate, storage).volid !== archive.volid,
    );
    this.#shelves.set(name, others);
  }

  /** The path of a volume on the node's file system. */
  pathOf(volid: string): string {
    const at = volid.indexOf(':');
    const storage = this.find(volid.slice(0, at));
    const base = storage?.path ?? '';
    const name = volid.slice(at + 1);
    if (storage !== undefined && isPbs(storage))
      return `pbs://${repository(storage.id)}/${name.replace(/^backup\//, '')}`;
    if (name.startsWith('backup/')) return `${base}/dump/${name.slice('backup/'.length)}`;
    if (name.startsWith('vztmpl/')) return `${base}/template/cache/${name.slice('vztmpl/'.length)}`;
    if (name.includes('/')) return `${base}/images/${name}`;
    if (storage?.type !== 'zfspool') return `/dev/${VOLUME_GROUP}/${name}`;
    return `${isSubvolume(volid) ? '' : '/dev/zvol'}/${DATASET}/${name}`;
  }
}

function totalOf({ sizeMiB = 102_400, sizeMiBOn }: StorageSpec, node: string): number {
  return (sizeMiBOn?.[node] ?? sizeMiB) * MIB;
}
