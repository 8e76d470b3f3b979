/**
 * The worker that restores a VM. It deletes data in the same order as Proxmox and leaves the same remnants, including
 * the dangerous ones. Measured on 9.2.
 */

import type { Caller } from '../../api/access/auth.ts';
import { bridgePath } from '../../api/network.ts';
import { hasIdentities } from '../../release.ts';
import { formatOf, isSaved } from '../../storage/archived.ts';
import { withLocks } from '../../storage/snapshot-locks.ts';
import { DATASET, VOLUME_GROUP, type Archive, type Disk } from '../../storage/storage.ts';
import { isDirectory, isPbs, isThick, allowsContent } from '../../storage/types.ts';
import { TaskAborted, TaskFailure } from '../../tasks.ts';
import type { Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import { changedConfig, formatConfig, netKeys, parseConfig, parseProperties, sizeMiB } from '../config.ts';
import type { GuestConfig } from '../config.ts';
import { spawnStart } from '../power.ts';
import { restoredVmConfig, type RestoreVmRequest } from './create-vm.ts';
import { readSnapshot } from './pbs-images.ts';
import { bootDisk, disksOf, drivesOf, isCdrom, isCloudInit, unusedOf, volumeIn } from './vm-disks.ts';
import { deviceProblem } from './vm-privileges.ts';
import { readFile, type Source } from './vma.ts';

/**
 * The config while the disks are being written, which remains if the restore is interrupted. It has no lock and no
 * disk, and the VM can be started.
 */
const BARE: GuestConfig = { description: '', values: new Map([['memory', '128']]) };

/** The config while the disks are being read from a backup server, and since 9.3 from a file (Proxmox's source). */
const LOCKED = changedConfig(BARE, new Map([['lock', 'create']]));

/** The config of a new VM until the archive's header has been read. A loss of quorum or power then leaves the lock. */
const RESERVED: GuestConfig = { description: '', values: new Map([['lock', 'create']]) };

export async function runRestoreVm(
  world: World,
  worker: Worker,
  caller: Caller,
  request: RestoreVmRequest,
): Promise<void> {
  const { node, vmid } = request;
  const removesRemains = hasIdentities(world, node) && world.cfs.read(node, vmid) === '';
  try {
    await restore(world, worker, caller, request);
  } catch (error) {
    if (!(error instanceof TaskFailure || error instanceof TaskAborted)) throw error;
    if (world.cfs.read(node, vmid) === formatConfig(RESERVED) && world.nodes.quorate(node))
      world.cfs.write(node, vmid, '', 'qemu');
    if (removesRemains && world.nodes.quorate(node)) world.cfs.remove(node, vmid);
    else
      worker.log(
        `error before or during data restore, some or all disks were not completely restored. VM ${request.vmid} state is NOT cleaned up.`,
      );
    throw error;
  }
  if (!request.start) return;
  worker.log('Execute autostart');
  spawnStart(world, { node, vmid, owner: caller.id, kind: 'qemu' });
}

async function restore(
  world: World,
  worker: Worker,
  caller: Caller,
  request: RestoreVmRequest,
): Promise<void> {
  const { core, guests, storages } = world;
  const { node, vmid } = request;
  const { pid } = worker.task;
  const old = guests.workerConfig(node, vmid, 'qemu');
  const refuse = (why: string): TaskFailure => new TaskFailure(`unable to restore VM ${vmid} - ${why}`);
  if (old.values.get('protection') === '1') throw refuse('protection mode enabled');
  if (guests.copy(node, vmid) !== undefined) throw refuse('vm is running');
  const archive = storages.archive(request.archive, node);
  if (archive === undefined) throw new TaskFailure(`volume '${request.archive}' does not exist`);
  const from = storages.demand(archive.storage, node);
  if (request.live)
    throw new TaskFailure(
      isPbs(from)
        ? 'the lab has no live restore'
        : 'live-restore is only compatible with backup images from a Proxmox Backup Server',
    );
  // The map of the drives follows the config as comments.
  const archived = parseConfig(archive.config.replaceAll(/^#qmdump#.*\n?/gm, ''));
  checkArchived(world, caller, request, archived);
  const mismatch = guests.identities.beginRestore(request, old, archived);
  if (mismatch !== null) throw new TaskFailure(mismatch);
  const locks = isPbs(from) || hasIdentities(world, node);
  const source = isPbs(from)
    ? readSnapshot(world, worker, request, { archive, server: from })
    : readFile(world, worker, request, archive);
  const saved = disksOf(archived).filter(([, value]) => isSaved(value));
  if (world.cfs.read(node, vmid) === '') world.cfs.write(node, vmid, formatConfig(RESERVED), 'qemu');
  await source.open(saved.map(([key, value]) => [key, sizeMiB(parseProperties(value).get('size'))]));
  const targets = new Map(
    saved.map(([key, value]) => [key, targetOf(world, request, source, volumeIn(value))]),
  );
  removeOld(world, worker, node, old, new Set(targets.keys()));
  await guests.write(node, vmid, locks ? LOCKED : BARE, pid, 'qemu');
  const { made, drives } = makeDrives(world, worker, request, { archive, archived, targets });
  try {
    await withLocks(worker.task, isPbs(from) ? [archive] : [], () => source.read(made));
  } catch (error) {
    for (const { volid } of made) {
      storages.removeDisk(volid, node);
      worker.log(`temporary volume '${volid}' successfully removed`);
    }
    if (locks) await guests.write(node, vmid, BARE, pid, 'qemu');
    else worker.log("no lock found trying to remove 'create'  lock");
    throw error;
  }
  worker.log('rescan volumes...');
  const config = restoredVmConfig(withMissing(archived, drives), request, drives, {
    newMac: () => core.newMac(),
    newUuid: () => core.newUuid(),
  });
  await guests.write(node, vmid, withSurvivors(world, node, { old, config, made }), pid, 'qemu');
  guests.identities.endRestore(request);
  if (request.pool !== undefined) world.attached.pools.set(vmid, request.pool);
  if (archive.firewall !== undefined) world.attached.firewalls.set(vmid, archive.firewall);
  core.event(`${node}: VM ${vmid} (${config.values.get('name') ?? ''}) restored from ${request.archive}`);
}

/**
 * Rejects settings that only root may restore, and bridges that the caller may not use. The existing VM is still
 * untouched at this point.
 */
function checkArchived(
  world: World,
  caller: Caller,
  { given }: RestoreVmRequest,
  archived: GuestConfig,
): void {
  const merged = new Map([...archived.values, ...given]);
  for (const key of netKeys(archived)) {
    const bridge = parseProperties(merged.get(key) ?? '').get('bridge');
    const path = bridgePath(world, bridge ?? '');
    if (bridge !== undefined && !caller.may(path, 'SDN.Use'))
      throw new TaskFailure(`403 Permission check failed (${path}, SDN.Use)`);
  }
  for (const [key, value] of [...merged].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    const refused = deviceProblem(caller, { key, value });
    if (refused !== null) throw new TaskFailure(`${refused.status === 403 ? '403 ' : ''}${refused.message}`);
  }
}

/** The storage for a disk: the one in the call, otherwise the original one, otherwise `local`. */
function targetOf({ storages }: World, request: RestoreVmRequest, source: Source, volid: string): string {
  const [was = ''] = volid.split(':', 1);
  const exists = storages.on(request.node).some(({ id }) => id === was);
  const id = request.storage ?? (exists ? was : 'local');
  if (!allowsContent(storages.demand(id, request.node), 'images'))
    throw source.failed(`Content type 'images' is not available on storage '${id}'`);
  return id;
}

/**
 * Creates the new disks, and returns the new values of the config's drives; null: the disk was excluded from the
 * backup.
 */
function makeDrives(
  world: World,
  worker: Worker,
  request: RestoreVmRequest,
  from: {
    readonly archive: Archive;
    readonly archived: GuestConfig;
    readonly targets: ReadonlyMap<string, string>;
  },
): { readonly made: readonly Disk[]; readonly drives: ReadonlyMap<string, string | null> } {
  const { archive, archived, targets } = from;
  const { node, vmid } = request;
  const made: Disk[] = [];
  const drives = new Map<string, string | null>();
  const map: string[] = [];
  for (const [key, value] of drivesOf(archived)) {
    const storage = isCdrom(value) ? cloudInitStorage(request, value) : targets.get(key);
    if (storage === undefined) {
      if (!isCdrom(value)) drives.set(key, null);
      continue;
    }
    const disk = makeDisk(world, worker, { node, vmid, storage }, value, contentFor(archive, archived, key));
    disk.written = archive.written?.get(key);
    made.push(disk);
    drives.set(key, value.replace(volumeIn(value), disk.volid));
    if (!isCdrom(value))
      map.push(`map 'drive-${key}' to '${world.storages.pathOf(disk.volid)}' (write zeros = 0)`);
  }
  for (const line of map) worker.log(line);
  return { made, drives };
}

/** The storage for the cloud-init image, which is recreated. Other CD-ROMs are unchanged. */
function cloudInitStorage({ storage }: RestoreVmRequest, value: string): string | undefined {
  return isCloudInit(value) ? (storage ?? volumeIn(value).split(':', 1)[0]) : undefined;
}

function contentFor(archive: Archive, archived: GuestConfig, key: string): Disk['content'] {
  return bootDisk(archived)?.[0] === key
    ? archive.content
    : { identity: archive.content.identity, services: [], usedMiB: 1 };
}

/**
 * With force, deletes the old disks as soon as the header has been read. Disks that are not in the archive are kept
 * (Proxmox's source).
 */
function removeOld(
  { storages }: World,
  worker: Worker,
  node: string,
  old: GuestConfig,
  replaced: ReadonlySet<string>,
): void {
  for (const [key, value] of disksOf(old)) {
    const volid = volumeIn(value);
    // The config was moved here and refers to a disk on another node, which is harmless.
    if (replaced.has(key) && !storages.removeDisk(volid, node))
      worker.log(`disk image '${storages.pathOf(volid)}' does not exist`);
  }
}

function makeDisk(
  { core, storages }: World,
  worker: Worker,
  { node, vmid, storage: id }: { node: string; vmid: number; storage: string },
  value: string,
  content: Disk['content'],
): Disk {
  const storage = storages.demand(id, node);
  const mib = sizeMiB(parseProperties(value).get('size')) || 4;
  // A storage for files keeps the format of the backup (recording vm/08).
  const format = formatOf(value);
  const volid = isCdrom(value)
    ? `${id}:${vmid}/vm-${vmid}-cloudinit.qcow2`
    : storages.nextVolid(storage, node, vmid, { format });
  if (isThick(storage, volid) && mib * 1_048_576 > storages.usage(storage, node).avail)
    throw new TaskFailure(
      storage.type === 'lvm'
        ? `Volume group "${VOLUME_GROUP}" has insufficient free space`
        : `zfs error: cannot create '${DATASET}/${volid.slice(id.length + 1)}': out of space`,
    );
  if (isDirectory(storage))
    worker.log(
      `Formatting '${storages.pathOf(volid)}', fmt=${format} size=${Math.floor(mib * 1_048_576)} preallocation=off`,
    );
  worker.log(`new volume ID is '${volid}'`);
  const disk: Disk = {
    volid,
    storage: id,
    node: storages.placeOf(storage, node),
    vmid,
    sizeMiB: mib,
    ctime: core.seconds(),
    content,
  };
  storages.addDisk(disk);
  return disk;
}

/** Comments out the disks that were excluded from the backup, since the copy does not have them. */
function withMissing(archived: GuestConfig, drives: ReadonlyMap<string, string | null>): GuestConfig {
  const missing = [...drives].filter(([, value]) => value === null).map(([key]) => key);
  const lines = missing.map((key) => `${key}: ${archived.values.get(key) ?? ''}\n`);
  return changedConfig(archived, new Map(), `${lines.join('')}${archived.description}`);
}

/** Adds the old disks that the restore has not replaced as unused disks (Proxmox's source). */
function withSurvivors(
  { storages }: World,
  node: string,
  { old, config, made }: { old: GuestConfig; config: GuestConfig; made: readonly Disk[] },
): GuestConfig {
  const unused = new Map<string, string>();
  for (const [, value] of [...unusedOf(old), ...disksOf(old)]) {
    const disk = storages.disk(volumeIn(value), node);
    if (disk === undefined || made.includes(disk)) continue;
    disk.detachedAs = `unused${unused.size}`;
    unused.set(disk.detachedAs, disk.volid);
  }
  return changedConfig(config, unused);
}
