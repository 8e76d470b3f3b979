import { DAY_MS } from '../util/units.ts';
import { changedConfig, formatConfig, formatNet, formatSize, sizeMiB, parseConfig } from './guests/config.ts';
import { KINDS, type Kind } from './guests/kind.ts';
import { isCdrom, isDrive, snippetsIn, volumeIn } from './guests/vm/vm-disks.ts';
import { guestsOf, type BackupSpec, type GuestSpec } from './spec.ts';
import { archivedConfig } from './storage/archived.ts';
import { archiveVolid } from './storage/names.ts';
import { replicationJobs } from './storage/replication.ts';
import type { DiskContent } from './storage/storage.ts';
import { isPbs } from './storage/types.ts';
import type { World } from './world.ts';

const DISK_MIB = 512;

/** Fills a new world from its specification: configs, disks, running copies, backups. */
export function populate(world: World): void {
  for (const guest of guestsOf(world.spec)) addGuest(world, guest);
  for (const { name, paths = [] } of world.spec.nodes)
    for (const volid of paths.filter((path) => !path.startsWith('/'))) world.storages.addFile(volid, name);
  for (const backup of world.spec.backups ?? []) addBackup(world, backup);
}

function addGuest(world: World, spec: GuestSpec): void {
  const { cfs, core, storages, guests } = world;
  const storage = storages.demand(spec.storage ?? 'local', spec.node);
  // The specification's config lines may name the boot disk.
  const named = volumeIn(spec.config?.['scsi0'] ?? '');
  const size = spec.diskMiB ?? DISK_MIB;
  const volid =
    named === ''
      ? storages.nextVolid(storage, spec.node, spec.vmid, { kind: spec.kind, sizeMiB: size })
      : named;
  const volume = {
    volid,
    storage: storage.id,
    node: storages.placeOf(storage, spec.node),
    vmid: spec.vmid,
    sizeMiB: size,
    ctime: core.seconds() - 86_400,
    content: contentOf(spec),
  };
  storages.addDisk(volume);
  const disk = `${volid},size=${formatSize(size)}`;
  const values = new Map<string, string>(
    spec.kind === 'lxc' ? containerValues(spec, disk) : vmValues(spec, disk),
  );
  if (spec.onboot !== undefined) values.set('onboot', spec.onboot ? '1' : '0');
  if (spec.template === true) values.set('template', '1');
  if (spec.tags !== undefined && spec.tags.length > 0) values.set('tags', spec.tags.toSorted().join(';'));
  for (const [key, value] of Object.entries(spec.config ?? {}))
    if (value === '') values.delete(key);
    else values.set(key, value);
  for (const [key, value] of values) {
    if (key !== 'rootfs' && volumeIn(value) !== volid) addVolume(world, spec, key, value);
  }
  const config = changedConfig(
    { description: '', values },
    parseConfig((spec.raw ?? []).join('\n')).values,
    spec.description ?? '',
  );
  // If the directory already contains the guest's config, a stopped lab is being restarted and keeps its state.
  if (cfs.find(spec.vmid) === null) cfs.write(spec.node, spec.vmid, formatConfig(config), spec.kind);
  if (world.spec.replicas?.includes(spec.vmid) === true)
    for (const { guest, target } of replicationJobs(world))
      if (guest === spec.vmid) storages.addDisk({ ...volume, node: target });
  if (spec.running === true) guests.began(spec.node, spec.vmid, '', { at: core.now() - DAY_MS });
}

function containerValues(spec: GuestSpec, disk: string): [string, string][] {
  return [
    ['arch', 'amd64'],
    ['hostname', spec.hostname],
    ['memory', String(spec.memoryMiB ?? 128)],
    ['ostype', 'alpine'],
    ['rootfs', disk],
    ['swap', '0'],
    ['unprivileged', '1'],
    ...netOf(spec),
  ];
}

function vmValues(spec: GuestSpec, disk: string): [string, string][] {
  return [
    ...(spec.agent === undefined || spec.agent === false ? [] : [['agent', 'enabled=1'] as [string, string]]),
    ['boot', 'order=scsi0'],
    ['cores', '1'],
    ['memory', String(spec.memoryMiB ?? 512)],
    ['name', spec.hostname],
    ['net0', `virtio=${(spec.mac ?? macOf(spec.vmid)).toUpperCase()},bridge=vmbr0`],
    ['ostype', 'l26'],
    ['scsi0', disk],
    ['scsihw', 'virtio-scsi-pci'],
    ['smbios1', `uuid=${uuidOf(spec.vmid, 1)}`],
    ['vmgenid', uuidOf(spec.vmid, 2)],
  ];
}

/** A deterministic UUID for a vmid. */
function uuidOf(vmid: number, what: number): string {
  return `${what.toString().padStart(8, '0')}-0000-4000-8000-${vmid.toString(16).padStart(12, '0')}`;
}

/**
 * Adds an extra disk, ISO or snippet from the specification's config lines. Only the guest's node has it, unless its
 * storage is shared.
 */
function addVolume(world: World, spec: GuestSpec, key: string, value: string): void {
  const { core, storages } = world;
  if (key === 'hookscript')
    for (const { name, paths } of world.spec.nodes)
      if (name === spec.node || paths === undefined) storages.addFile(value, name);
  if (key === 'cicustom') {
    for (const volid of snippetsIn(value)) storages.addFile(volid, spec.node);
    return;
  }
  if (isDrive(key) && isCdrom(value)) {
    if (volumeIn(value).includes(':')) storages.addFile(volumeIn(value), spec.node);
    return;
  }
  const [, mounted, on, size] = /^(([^:/,]+):[^,]+),.*\bsize=(\w+)/.exec(value) ?? [];
  if (!(isDrive(key) || /^mp\d+$/.test(key)) || mounted === undefined || on === undefined) return;
  storages.addDisk({
    volid: mounted,
    storage: on,
    node: storages.placeOf(storages.demand(on, spec.node), spec.node),
    vmid: spec.vmid,
    sizeMiB: sizeMiB(size),
    ctime: core.seconds() - 86_400,
    content: { identity: `${spec.hostname}-${key}`, services: [], usedMiB: 1 },
  });
}

/** A network interface, if the container has an address or a MAC. */
function netOf(spec: GuestSpec): [string, string][] {
  if (spec.mac === undefined && spec.ip === undefined) return [];
  const parts = new Map([
    ['name', 'eth0'],
    ['bridge', 'vmbr0'],
    ['hwaddr', (spec.mac ?? macOf(spec.vmid)).toUpperCase()],
    ['type', 'veth'],
  ]);
  if (spec.ip !== undefined) parts.set('ip', spec.ip);
  if (spec.gateway !== undefined) parts.set('gw', spec.gateway);
  return [['net0', formatNet(parts)]];
}

/** A deterministic MAC address for a vmid. */
export function macOf(vmid: number): string {
  const digits = vmid.toString(16).padStart(6, '0').slice(-6);
  return `BC:24:11:${digits.slice(0, 2)}:${digits.slice(2, 4)}:${digits.slice(4, 6)}`;
}

function contentOf(spec: GuestSpec): DiskContent {
  const { bootSeconds, agent, ignoresPowerButton, ip, lease } = spec;
  const address = ip === 'dhcp' ? lease : ip;
  return {
    identity: `${KINDS[spec.kind].ha}-${spec.hostname}`,
    services: spec.services ?? [],
    usedMiB: spec.usedMiB ?? spec.diskMiB ?? DISK_MIB,
    isUseAssumed: spec.usedMiB === undefined,
    ...(spec.kind === 'lxc'
      ? { firstIp: ip?.split('/')[0] }
      : { system: { bootSeconds, agent, ignoresPowerButton, address } }),
  };
}

function addBackup(world: World, backup: BackupSpec): void {
  const { cfs, core, storages, spec } = world;
  const guest = guestsOf(spec).find((guestSpec) => guestSpec.vmid === backup.vmid);
  const kind = guest?.kind ?? 'lxc';
  const node = guest?.node ?? spec.nodes[0]?.name ?? '';
  const storage = storages.demand(backup.storage, node);
  const at = Math.floor(core.now() / 1000) * 1000 - backup.ageSeconds * 1000;
  const content =
    guest === undefined
      ? { identity: `ct-${backup.vmid}`, services: [], usedMiB: DISK_MIB, isUseAssumed: true }
      : contentOf(guest);
  const own = cfs.read(node, backup.vmid);
  const text =
    own ??
    `arch: amd64\nhostname: CT${backup.vmid}\nostype: alpine\nrootfs: local:${backup.vmid}/vm-${backup.vmid}-disk-0.raw,size=${DISK_MIB}M\nunprivileged: 1\n`;
  // A backup server lists the uncompressed size, which for a VM is that of its disks.
  const uncompressedMiB = kind === 'qemu' ? (guest?.diskMiB ?? DISK_MIB) : content.usedMiB;
  const listedMiB =
    (backup.truncated ?? false) !== false
      ? content.usedMiB * 0.1
      : isPbs(storage)
        ? uncompressedMiB
        : content.usedMiB * 0.6;
  storages.addArchive({
    volid: archiveVolid(storage, { kind, vmid: backup.vmid }, at, kind === 'lxc' ? 'tar.zst' : 'vma.zst'),
    storage: storage.id,
    node: storages.placeOf(storage, node),
    vmid: backup.vmid,
    at,
    size: Math.round(listedMiB * 1_048_576),
    notes: backup.notes ?? '',
    protected: backup.protected ?? false,
    verification: backup.verification ?? null,
    encrypted: backup.encrypted ?? null,
    unfinished: backup.unfinished ?? false,
    truncated: backup.truncated ?? false,
    chunk: null,
    lockedBy: new Set(),
    firewall: guest?.firewall,
    config: archivedConfig(
      kind,
      backup.foreign === undefined ? text : foreignConfig(kind, text, backup.foreign),
    ),
    content:
      backup.foreign === undefined ? content : { ...content, identity: `ct-${backup.foreign.hostname}` },
  });
}

function foreignConfig(
  kind: Kind,
  text: string,
  { hostname, mac }: NonNullable<BackupSpec['foreign']>,
): string {
  const name = KINDS[kind].name;
  const renamed = text
    .replace(new RegExp(`^${name}: .*$`, 'm'), `${name}: ${hostname}`)
    .replace(/^net0: .*\n/m, '');
  return kind === 'lxc'
    ? `${renamed}net0: name=eth0,bridge=vmbr0,hwaddr=${mac.toUpperCase()},type=veth\n`
    : renamed.replace(
        /^smbios1: .*$/m,
        `smbios1: uuid=${uuidOf(Number.parseInt(mac.replaceAll(':', ''), 16), 3)}`,
      ) + (/^net0: /m.test(text) ? `net0: virtio=${mac.toUpperCase()},bridge=vmbr0\n` : '');
}
