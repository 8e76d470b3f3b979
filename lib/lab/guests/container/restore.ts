import type { Caller } from '../../api/access/auth.ts';
import { hasRelease } from '../../release.ts';
import { configCommand, pbsTrouble } from '../../storage/pbs.ts';
import { withLocks } from '../../storage/snapshot-locks.ts';
import { VOLUME_GROUP, type Disk, type DiskContent } from '../../storage/storage.ts';
import { isDirectory, isPbs, isSubvolume, overheadOf } from '../../storage/types.ts';
import { TaskFailure } from '../../tasks.ts';
import type { Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import { changedConfig, formatSize, parseConfig, parseProperties, rawLines } from '../config.ts';
import type { GuestConfig } from '../config.ts';
import { spawnStart } from '../power.ts';
import { checkArchivedConfig, restoredConfig, storedNet, takenBy } from './create.ts';
import type { CreateRequest } from './create.ts';
import { extract } from './extract.ts';
import { mountsOf, planMounts } from './restore-disks.ts';

/** The content of a mount point that is not restored from a backup. */
const NOTHING = { services: [], usedMiB: 1 };
const EMPTY: GuestConfig = { description: '', values: new Map() };

/**
 * The worker that restores a container. It deletes data in the same order as Proxmox, with the same risks
 * (docs/dev/proxmox.md, “Data loss hazards”).
 */
export async function runRestore(
  world: World,
  worker: Worker,
  caller: Caller,
  request: CreateRequest,
): Promise<void> {
  const { guests, storages, core, cfs } = world;
  const { node, vmid } = request;
  const { pid } = worker.task;
  const failed = (reason: string): TaskFailure => new TaskFailure(`unable to restore CT ${vmid} - ${reason}`);
  if (cfs.find(vmid) !== null && !request.overwrite) throw failed(takenBy(world, vmid, cfs.find(vmid) ?? ''));
  const old = request.overwrite ? guests.workerConfig(node, vmid) : null;
  await guests.write(node, vmid, changedConfig(old ?? EMPTY, new Map([['lock', 'create']])), pid);
  worker.log(`recovering backed-up configuration from '${request.archive}'`);
  await worker.sleep(300).catch(async () => {
    await rollback(world, request, old, pid);
    throw failed('received interrupt');
  });
  const archive = storages.archive(request.archive, node);
  if (archive === undefined) {
    // The error comes before anything is destroyed, so the old container survives.
    await rollback(world, request, old, pid);
    throw failed(`volume '${request.archive}' does not exist`);
  }
  const from = storages.demand(archive.storage, node);
  if (!isPbs(from) && storages.isCut(from, node)) {
    await rollback(world, request, old, pid);
    throw failed(`storage '${from.id}' is not online`);
  }
  const refused = isPbs(from)
    ? await storages.servers.readProblem(from, archive.vmid, storages.isCut(from, node))
    : null;
  const trouble = refused ?? pbsTrouble(from, archive);
  if (trouble !== null) {
    for (const line of storages.servers.distrust(from)) worker.log(line);
    worker.log(`Error: ${trouble}`);
    await rollback(world, request, old, pid);
    throw failed(`command '${configCommand(from, archive)}' failed: exit code 255`);
  }
  const archived = parseConfig(archive.config);
  const mismatch = guests.identities.beginRestore(request, old, archived);
  if (mismatch !== null) {
    await rollback(world, request, old, pid);
    throw failed(mismatch);
  }
  const disks: Disk[] = [];
  try {
    checkArchivedConfig(world, caller, request, { config: archive.config, old });
    const plan = planMounts(caller, request, archive.config);
    const mounts = new Map(plan.paths);
    for (const volume of plan.volumes) {
      const content = volume.key === 'rootfs' ? archive.content : { ...NOTHING, identity: core.randomHex(8) };
      const disk = makeDisk(world, worker, { ...request, storage: volume.storage }, volume.sizeMiB, content);
      disk.written = archive.written?.get(volume.key);
      disks.push(disk);
      const options = volume.options === '' ? '' : `,${volume.options}`;
      mounts.set(volume.key, `${disk.volid}${options},size=${formatSize(disk.sizeMiB)}`);
    }
    if (old !== null) {
      destroyOld(world, worker, node, old, disks, failed);
      // This is all that is left of the old config, according to Proxmox's source.
      await guests.write(node, vmid, changedConfig(EMPTY, new Map([['lock', 'create']])), pid);
    }
    if ([...mounts.values()].some((value) => isSubvolume(value) && value.includes(',quota=1')))
      worker.log('cannot enable quota control for bind mounted subvolumes');
    worker.log(`restoring '${request.archive}' now..`);
    await withLocks(worker.task, isPbs(from) ? [archive] : [], () =>
      extract(world, worker, request, { archive, disks, failed }),
    );
    worker.log('merging backed-up and given configuration..');
    if (caller.id !== 'root@pam') skipRawLines(worker, archived);
    const config = restoredConfig(archived, request, { mounts, asRoot: caller.id === 'root@pam' }, () =>
      core.newMac(),
    );
    await guests.write(node, vmid, config, pid);
    guests.identities.endRestore(request);
    if (request.pool !== undefined) world.attached.pools.set(vmid, request.pool);
    if (archive.firewall !== undefined) world.attached.firewalls.set(vmid, archive.firewall);
    const name = config.values.get('hostname') ?? '';
    core.event(`${node}: CT ${vmid} (${name}) restored from ${request.archive}`);
  } catch (error) {
    // A failed restore leaves nothing, not even the old container. Without quorum the locked config cannot be removed.
    for (const disk of disks) storages.removeDisk(disk.volid, node);
    if (!world.nodes.quorate(node)) throw error;
    if (cfs.read(node, vmid) !== null) cfs.remove(node, vmid);
    world.attached.firewalls.delete(vmid);
    throw error;
  }
  if (request.start) spawnStart(world, { node, vmid, owner: caller.id });
}

/** The worker that creates a container from a template. */
export async function runCreate(
  world: World,
  worker: Worker,
  caller: Caller,
  request: CreateRequest,
): Promise<void> {
  const { guests, storages, core, cfs } = world;
  const { node, vmid } = request;
  const size = Math.floor(
    Number(/:(\d+(?:\.\d+)?)/.exec(request.given.get('rootfs') ?? '')?.[1] ?? '4') * 1024,
  );
  await guests.write(node, vmid, changedConfig(EMPTY, new Map([['lock', 'create']])), worker.task.pid);
  const disk = makeDisk(world, worker, request, size, {
    identity: core.randomHex(8),
    services: [],
    usedMiB: Math.min(5, size || 5),
  });
  if (!request.archive.endsWith(`vztmpl/${TEMPLATE_NAME}`)) {
    storages.removeDisk(disk.volid, node);
    cfs.remove(node, vmid);
    throw new TaskFailure(`unable to create CT ${vmid} - volume '${request.archive}' does not exist`);
  }
  worker.log(`extracting archive '${storages.pathOf(request.archive)}'`);
  await worker.sleep(500);
  worker.log('Total bytes read: 5150720 (5.0MiB, 177MiB/s)');
  worker.log('Detected container architecture: amd64');
  const values = new Map<string, string>([
    ['arch', 'amd64'],
    ['ostype', 'alpine'],
    ['hostname', `CT${vmid}`],
    ['memory', '512'],
    ['swap', '512'],
  ]);
  for (const [key, value] of request.given)
    values.set(key, /^net\d+$/.test(key) ? storedNet(value, () => core.newMac()) : value);
  if (values.get('unprivileged') === '0') values.delete('unprivileged');
  const options = (request.given.get('rootfs') ?? '').split(',').slice(1).toSorted();
  values.set('rootfs', [disk.volid, ...options, `size=${formatSize(disk.sizeMiB)}`].join());
  await guests.write(
    node,
    vmid,
    changedConfig({ description: '', values }, new Map(), request.description),
    worker.task.pid,
  );
  if (request.start) spawnStart(world, { node, vmid, owner: caller.id });
}

const TEMPLATE_NAME = 'alpine-3.19-default_20240207_amd64.tar.zst';

function makeDisk(
  world: World,
  worker: Worker,
  request: CreateRequest,
  mib: number,
  content: DiskContent,
): Disk {
  const { storages, core } = world;
  const { node, vmid } = request;
  const storage = storages.demand(request.storage, node);
  // 9.2 rounds down to whole MiB.
  const isWhole = hasRelease(world, node, '9.2');
  const kib = Math.floor((isWhole ? Math.floor(mib) : mib) * 1024);
  const volid = storages.nextVolid(storage, node, vmid, { kind: 'lxc', sizeMiB: mib });
  const name = volid.slice(storage.id.length + 1);
  if (storage.type === 'lvm' || storage.type === 'lvmthin') {
    if (mib === 0) {
      worker.log('  --virtualsize may not be zero.');
      throw new TaskFailure(
        `unable to restore CT ${vmid} - lvcreate '${VOLUME_GROUP}/vm-${vmid}-disk-0' error:   Run \`lvcreate --help' for more information.`,
      );
    }
    worker.log(`  Logical volume "${name}" created.`);
    worker.log(`  Logical volume ${VOLUME_GROUP}/${name} changed.`);
  }
  if (!isSubvolume(volid)) {
    if (isDirectory(storage))
      worker.log(`Formatting '${storages.pathOf(volid)}', fmt=raw size=${kib * 1024} preallocation=off`);
    for (const line of mkfsLines(kib, core.newUuid())) worker.log(line);
  }
  const disk: Disk = {
    volid,
    storage: storage.id,
    node: storages.placeOf(storage, node),
    vmid,
    sizeMiB: kib / 1024,
    ctime: core.seconds(),
    ...overheadOf(storage, mib),
    content,
  };
  storages.addDisk(disk);
  return disk;
}

function mkfsLines(kib: number, uuid: string): string[] {
  const small = kib < 512 * 1024;
  const blocks = small ? kib : Math.floor(kib / 4);
  return [
    `Creating filesystem with ${blocks} ${small ? '1k' : '4k'} blocks and ${inodes(blocks, small)} inodes`,
    `Filesystem UUID: ${uuid}`,
    'Superblock backups stored on blocks: ',
    `\t${superblocks(blocks, small).join(', ')}`,
  ];
}

/** The number of inodes: one for every four blocks, spread evenly over the groups in multiples of eight. */
function inodes(blocks: number, small: boolean): number {
  const groups = Math.ceil(blocks / (small ? 8192 : 32_768));
  return Math.floor(Math.ceil(blocks / 4 / groups) / 8) * 8 * groups;
}

/**
 * The groups with a copy of the superblock. ext4 keeps copies in group 1 and in those whose number is a power of 3, 5
 * or 7.
 */
function superblocks(blocks: number, small: boolean): number[] {
  const [group, first] = small ? [8192, 1] : [32_768, 0];
  const groups = [1, 3, 5, 7, 9, 25, 27, 49, 81, 125, 243, 343];
  return groups.map((index) => index * group + first).filter((block) => block < blocks);
}

/** With force, the old container is deleted before the new one is extracted. */
function destroyOld(
  world: World,
  worker: Worker,
  node: string,
  old: GuestConfig,
  made: readonly Disk[],
  failed: (reason: string) => TaskFailure,
): void {
  const { storages } = world;
  for (const [, value] of mountsOf(old)) {
    const volid = parseProperties(value).get('');
    if (volid === undefined || volid === '' || volid.startsWith('/')) continue;
    // The config was moved here and refers to a volume on another node. The new volume got the same name, and is
    // deleted as "old".
    const sameName = made.some((disk) => disk.volid === volid);
    if (sameName) worker.log(`disk image '${storages.pathOf(volid)}' does not exist`);
    storages.removeDisk(volid, node);
    if (sameName) throw failed(`volume '${volid}' does not exist`);
  }
}

/** Skips raw LXC lines with a warning for callers other than root (Proxmox's source; unmeasured). */
function skipRawLines(worker: Worker, config: GuestConfig): void {
  const lines = rawLines(config);
  if (lines.length === 0) return;
  worker.warn('skipping custom lxc options, restore manually as root:');
  worker.log('--------------------------------');
  for (const [key, value] of lines) worker.log(`${key}: ${value}`);
  worker.log('--------------------------------');
}

/**
 * Restores the old config, since nothing has been destroyed yet. Without one, the vmid's firewall file is deleted too
 * (Proxmox's source; unmeasured).
 */
async function rollback(
  world: World,
  request: CreateRequest,
  old: GuestConfig | null,
  pid: number,
): Promise<void> {
  if (old === null) {
    world.cfs.remove(request.node, request.vmid);
    world.attached.firewalls.delete(request.vmid);
  } else await world.guests.write(request.node, request.vmid, old, pid);
}
