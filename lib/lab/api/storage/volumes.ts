/** The content of the lab's storages: backups, disks and templates. */

import { HOUR_MS } from '../../../util/units.ts';
import { KINDS } from '../../guests/kind.ts';
import { hasRelease } from '../../release.ts';
import type { StorageSpec } from '../../spec.ts';
import { archiveOwner, archiveVmid, badVolume } from '../../storage/names.ts';
import { isLocked } from '../../storage/snapshot-locks.ts';
import { TEMPLATE } from '../../storage/storage.ts';
import type { Archive, Disk } from '../../storage/storage.ts';
import { isPbs, isShared, isSubvolume, allowsContent, VOLUME_TYPES } from '../../storage/types.ts';
import { TaskFailure } from '../../tasks.ts';
import type { Caller } from '../access/auth.ts';
import { ApiError } from '../http.ts';
import type { Call, Route } from '../route.ts';
import { READ } from './storage.ts';

const VOLUME = '/nodes/{node}/storage/{storage}/content/{volume}';

export const volumeRoutes: readonly Route[] = [
  { endpoint: 'GET /nodes/{node}/storage/{storage}/content', demands: READ, answer: content },
  { endpoint: `GET ${VOLUME}`, answer: attributes },
  { endpoint: `PUT ${VOLUME}`, answer: change },
  { endpoint: `DELETE ${VOLUME}`, answer: remove },
];

async function content({ world, caller, node, params }: Call): Promise<unknown> {
  const storage = world.storages.demand(params.must('storage'), node);
  await world.storages.demandReachable(storage, node);
  const type = params.text('content');
  const vmid = params.integer('vmid');
  const wanted = (kind: string): boolean =>
    (type === undefined ? true : type === kind) && allowsContent(storage, kind);
  const here = (volume: { storage: string; node: string | null }): boolean =>
    volume.storage === storage.id && world.storages.sees(volume, node);
  const entries: Record<string, unknown>[] = [];
  if (wanted('backup'))
    for (const archive of world.storages.archives)
      if (here(archive) && mayRead(caller, archive.storage, archive.vmid))
        if (!isPbs(storage)) entries.push(archiveEntry(archive, world.spec.zone));
        else if (world.storages.servers.lists(storage, archive.vmid)) entries.push(snapshotEntry(archive));
  const hasVolumeTypes = hasRelease(world, node, '9.2.29');
  // A container's disk is listed as rootdir while its config names it, and in 9.3 so is any subvolume.
  for (const disk of world.storages.disks) {
    if (!here(disk)) continue;
    const owner = world.cfs.find(disk.vmid);
    const used = owner !== null && (world.cfs.read(owner, disk.vmid) ?? '').includes(disk.volid);
    const orphaned = hasVolumeTypes && isSubvolume(disk.volid) ? 'rootdir' : 'images';
    const kind = used ? KINDS[world.guests.kindOf(disk.vmid)].content : orphaned;
    const pool = world.attached.pools.get(disk.vmid);
    // Callers without the privilege get a shorter list and no error, whether or not they asked for that guest.
    const shown =
      caller.may(`/storage/${storage.id}`, 'Datastore.Allocate') ||
      (caller.may(`/storage/${storage.id}`, 'Datastore.Audit') &&
        [`/vms/${disk.vmid}`, ...(pool === undefined ? [] : [`/pool/${pool}`])].some((path) =>
          caller.may(path, 'VM.Config.Disk'),
        ));
    if (!wanted(kind) || !shown) continue;
    entries.push({
      volid: disk.volid,
      content: kind,
      ...(hasVolumeTypes ? { vtype: VOLUME_TYPES[kind] } : {}),
      format: formatOf(disk),
      vmid: disk.vmid,
      size: Math.floor(disk.sizeMiB * 1_048_576),
      ...diskFields(storage, disk),
    });
  }
  // Snippets are listed only with Datastore.Allocate (Proxmox's source).
  for (const volid of world.storages.filesOn(storage, node))
    if (volid.includes(':iso/') && wanted('iso'))
      entries.push({ volid, content: 'iso', format: 'iso', size: 1_048_576, ctime: 1_795_378_456 });
    else if (
      volid.includes(':snippets/') &&
      wanted('snippets') &&
      caller.may(`/storage/${storage.id}`, 'Datastore.Allocate')
    )
      entries.push({ volid, content: 'snippets', format: 'snippet', size: 90, ctime: 1_795_378_456 });
  if (wanted('vztmpl') && vmid === undefined)
    entries.push({
      volid: `${storage.id}:vztmpl/${TEMPLATE}`,
      content: 'vztmpl',
      format: 'tzst',
      size: 4_082_397,
      ctime: 1_795_378_456,
    });
  return entries.filter((entry) => vmid === undefined || entry['vmid'] === vmid);
}

function formatOf({ volid }: Disk): string {
  return isSubvolume(volid) ? 'subvol' : 'raw';
}

/** The fields of a disk's entry that depend on the type of its storage. */
function diskFields({ id, type }: StorageSpec, disk: Disk): Record<string, unknown> {
  if (type === 'lvmthin' || type === 'lvm') return { ctime: String(disk.ctime) };
  if (type === 'zfspool') return { name: disk.volid.slice(id.length + 1), parent: null };
  return { used: Math.round(disk.content.usedMiB * 1_048_576), ctime: disk.ctime, parent: null };
}

function archiveEntry(archive: Archive, zone?: string): Record<string, unknown> {
  return {
    volid: archive.volid,
    content: 'backup',
    subtype: archiveOwner(archive.volid)?.kind ?? 'lxc',
    format: archive.volid.slice(archive.volid.search(/\.(tar|vma)/) + 1),
    vmid: archive.vmid,
    ctime: Math.floor(readAgain(archive.at, zone) / 1000),
    size: archive.size,
    ...(archive.notes === '' ? {} : { notes: archive.notes }),
    ...(archive.protected ? { protected: 1 } : {}),
  };
}

/**
 * The time that PVE parses from a file name, which contains local time. The ambiguous hour at the end of daylight
 * saving time is read as its first occurrence (Perl's timelocal).
 */
function readAgain(at: number, zone = 'UTC'): number {
  if (zone === 'UTC') return at;
  const clock = clocks.get(zone) ?? new Intl.DateTimeFormat('en', { timeZone: zone, timeStyle: 'short' });
  clocks.set(zone, clock);
  return clock.format(at) === clock.format(at - HOUR_MS) ? at - HOUR_MS : at;
}

/** Formatters by time zone, cached because creating one is slow. */
const clocks = new Map<string, Intl.DateTimeFormat>();

/**
 * The entry that PVE builds from a snapshot on the server: only the first line of its notes, and size 1 if there is no
 * manifest.
 */
function snapshotEntry(archive: Archive): Record<string, unknown> {
  const { verification, encrypted, unfinished } = archive;
  const upid = `UPID:${archive.storage}:00000A01:0001E240:00000001:6B035792:verify:${archive.storage}:root@pam:`;
  const [notes = ''] = unfinished ? [] : archive.notes.split('\n', 1);
  return {
    ...archiveEntry({ ...archive, notes }),
    format: snapshotFormat(archive),
    size: unfinished ? 1 : archive.size,
    ...(verification === null || unfinished ? {} : { verification: { state: verification, upid } }),
    ...(encrypted === null || unfinished ? {} : { encrypted }),
  };
}

function snapshotFormat({ volid }: Archive): string {
  return archiveOwner(volid)?.kind === 'qemu' ? 'pbs-vm' : 'pbs-ct';
}

function mayRead(caller: Caller, storage: string, vmid: number): boolean {
  if (caller.may(`/storage/${storage}`, 'Datastore.Allocate')) return true;
  return (
    caller.may(`/storage/${storage}`, 'Datastore.AllocateSpace') && caller.may(`/vms/${vmid}`, 'VM.Backup')
  );
}

/** Requires access to one archive, in Proxmox's order: first to the storage, then to the guest. */
export function demandArchive(caller: Caller, storage: string, vmid: number): void {
  if (caller.may(`/storage/${storage}`, 'Datastore.Allocate')) return;
  caller.demand(`/storage/${storage}`, 'Datastore.AllocateSpace');
  caller.demand(`/vms/${vmid}`, 'VM.Backup');
}

/** The volume ID of a call, whose `volume` parameter may omit the storage. */
function volumeOf({ params }: Call): { storage: string; volid: string } {
  const storage = params.must('storage');
  const volume = params.must('volume');
  return { storage, volid: volume.includes(':') ? volume : `${storage}:${volume}` };
}

async function archiveOf(call: Call): Promise<{ archive: Archive; spec: StorageSpec }> {
  const { storage, volid } = volumeOf(call);
  const spec = call.world.storages.demand(storage, call.node);
  const vmid = archiveVmid(volid);
  if (vmid === null) throw badVolume(spec, volid);
  demandArchive(call.caller, storage, vmid);
  if (isPbs(spec))
    await call.world.storages.servers.demandActive(spec, call.world.storages.isCut(spec, call.node));
  const archive = call.world.storages.archive(volid, call.node);
  if (archive === undefined) throw new ApiError(500, `volume_size_info on '${volid}' failed - no format`);
  return { archive, spec };
}

async function attributes(call: Call): Promise<unknown> {
  const { storages } = call.world;
  const disk = storages.disk(volumeOf(call).volid, call.node);
  if (disk !== undefined) {
    if (!call.caller.may(`/storage/${disk.storage}`, 'Datastore.Allocate'))
      call.caller.demand(`/vms/${disk.vmid}`, 'VM.Config.Disk');
    // LVM does not report how much of a volume is in use.
    const isLvm = storages.find(disk.storage)?.type?.startsWith('lvm') === true;
    return {
      path: storages.pathOf(disk.volid),
      format: formatOf(disk),
      size: Math.floor(disk.sizeMiB * 1_048_576),
      used: isLvm ? 0 : Math.round(disk.content.usedMiB * 1_048_576),
    };
  }
  const { archive, spec } = await archiveOf(call);
  return {
    path: call.world.storages.pathOf(archive.volid),
    size: archive.size,
    used: archive.size,
    format: isPbs(spec) ? snapshotFormat(archive) : 'raw',
    notes: archive.notes,
    protected: isPbs(spec) ? archive.protected : archive.protected ? 1 : 0,
  };
}

async function change(call: Call): Promise<unknown> {
  const { archive, spec } = await archiveOf(call);
  const { servers } = call.world.storages;
  if (isPbs(spec)) servers.demandChange(spec, archive.vmid);
  if (call.params.flag('protected') && !archive.protected) demandProtectable(call, archive);
  archive.notes = call.params.text('notes') ?? archive.notes;
  if (!call.params.has('protected')) return null;
  // The response is the same as in read-only maintenance.
  if (isLocked(archive)) throw new ApiError(500, '400 Bad Request');
  archive.protected = call.params.flag('protected');
  return null;
}

/** Throws if a guest has reached the storage's limit of protected backups (PVE's source; unmeasured). */
function demandProtectable({ world, caller }: Call, archive: Archive): void {
  const { storage, vmid } = archive;
  const unlimited = caller.may(`/storage/${storage}`, 'Datastore.Allocate');
  const most = world.storages.find(storage)?.maxProtected ?? (unlimited ? -1 : 5);
  const has = world.storages.archives.filter(
    (candidate) => candidate.storage === storage && candidate.vmid === vmid && candidate.protected,
  );
  if (most > -1 && most <= has.length)
    throw new ApiError(
      500,
      `The number of protected backups per guest is limited to ${most} on storage '${storage}'`,
    );
}

function remove(call: Call): unknown {
  const { world, caller, node } = call;
  const { storage, volid } = volumeOf(call);
  world.storages.demand(storage, node);
  const vmid = archiveVmid(volid);
  if (vmid === null) caller.demand(`/storage/${storage}`, 'Datastore.Allocate');
  else demandArchive(caller, storage, vmid);
  const owner = vmid ?? Number(/vm-(\d+)-/.exec(volid)?.[1] ?? '0');
  return world.tasks.spawn(node, 'imgdel', `${owner}@${storage}`, caller.id, async (worker) => {
    await world.nodes.settled(node);
    const spec = world.storages.demand(storage, node);
    if (!world.nodes.quorate(node) && isShared(spec)) {
      for (let attempt = 0; attempt < 9; attempt += 1) {
        worker.log(`trying to acquire cfs lock 'storage-${storage}' ...`);
        await worker.sleep(1_000);
      }
      throw new TaskFailure(`cfs-lock 'storage-${storage}' error: no quorum!`);
    }
    const archive = world.storages.archive(volid, node);
    const refused = isPbs(spec) ? world.storages.servers.removeProblem(spec, owner) : null;
    if (refused !== null) throw new TaskFailure(`proxmox-backup-client failed: Error: ${refused}`);
    if (archive !== undefined && isLocked(archive)) {
      const name = volid.slice(volid.indexOf(':backup/') + ':backup/'.length);
      const lock = name.replaceAll('-', '\\\\x2d').replaceAll(':', '\\\\x3a').replaceAll('/', '-');
      throw new TaskFailure(
        `proxmox-backup-client failed: Error: failed to delete snapshot - while destroying snapshot "/ds/${storage}/${name}": unable to acquire snapshot lock "/run/proxmox-backup/locks/${storage}/${lock}"`,
      );
    }
    // Removing a file that doesn't exist succeeds; on a backup server it fails.
    if (archive === undefined && isPbs(spec))
      throw new TaskFailure('proxmox-backup-client failed: Error: snapshot does not exist');
    if (archive?.protected === true)
      throw new TaskFailure(
        `cannot remove protected volume '${volid.slice(volid.indexOf(':') + 1)}' on '${storage}'`,
      );
    await worker.sleep(200);
    if (archive !== undefined) world.storages.removeArchive(archive);
    else if (!world.storages.removeDisk(volid, node))
      worker.log(`disk image '${world.storages.pathOf(volid)}' does not exist`);
    worker.log(`Removed volume '${volid}'`);
  }).upid;
}
