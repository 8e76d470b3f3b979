import type { Caller } from '../../api/access/auth.ts';
import { ApiError, denied, parameterError } from '../../api/http.ts';
import { bridgePath } from '../../api/network.ts';
import type { Params } from '../../api/params.ts';
import { splitList } from '../../api/params.ts';
import { demandAllowedVmid } from '../../api/policies.ts';
import { majorOf } from '../../release.ts';
import { archiveVmid, badVolume } from '../../storage/names.ts';
import { allowsContent } from '../../storage/types.ts';
import { TaskFailure } from '../../tasks.ts';
import type { World } from '../../world.ts';
import { changedConfig, formatNet, netKeys, parseConfig, parseProperties } from '../config.ts';
import type { GuestConfig } from '../config.ts';
import { KINDS } from '../kind.ts';
import { poolPrivilegesFor } from '../pool-privileges.ts';
import { demandTags } from '../tags.ts';
import { checkGivenMounts, givenMounts } from './restore-disks.ts';

/** A validated request to create or restore a container, from a POST to …/lxc. */
export interface CreateRequest {
  readonly node: string;
  readonly vmid: number;
  readonly archive: string;
  readonly restore: boolean;
  /** The stopped container with this vmid on the same node is destroyed first. */
  readonly overwrite: boolean;
  readonly storage: string;
  readonly unique: boolean;
  readonly allowsMismatch: boolean;
  readonly start: boolean;
  readonly pool: string | undefined;
  /** The config keys of the call, without `description`. */
  readonly given: ReadonlyMap<string, string>;
  readonly description: string | undefined;
}

const NOT_CONFIG = new Set(
  'node vmid ostemplate restore force allow-identity-mismatch storage unique start description password ssh-public-keys pool bwlimit ignore-unpack-errors ha-managed'.split(
    ' ',
  ),
);

/** The privilege that a config key needs in addition to those of the call itself. */
export function privilegeOf(key: string): string {
  if (/^(net\d+|hostname|nameserver|searchdomain)$/.test(key)) return 'VM.Config.Network';
  if (/^(memory|swap)$/.test(key)) return 'VM.Config.Memory';
  if (/^(cores|cpulimit|cpuunits)$/.test(key)) return 'VM.Config.CPU';
  if (/^(rootfs|mp\d+|unused\d+|dev\d+)$/.test(key)) return 'VM.Config.Disk';
  return 'VM.Config.Options';
}

/** Validates a create or restore request in Proxmox's order, and throws Proxmox's errors. */
export function checkCreate(world: World, caller: Caller, node: string, params: Params): CreateRequest {
  const { cfs, guests, nodes, storages } = world;
  const vmid = params.vmid();
  const restore = params.flag('restore');
  const archive = params.must('ostemplate');
  nodes.demandQuorum(node);
  const owner = cfs.find(vmid);
  const overwrite = owner === node && restore && params.flag('force') && guests.kindOf(vmid) === 'lxc';
  if (!overwrite && owner !== null) throw new ApiError(500, takenBy(world, vmid, owner));
  if (owner === null) demandAllowedVmid(world, vmid);
  if (overwrite) {
    if (guests.copy(node, vmid) !== undefined) throw new ApiError(500, "can't overwrite running container");
    if (guests.config(node, vmid, 'lxc').config.values.get('protection') === '1')
      throw new ApiError(500, `unable to restore CT ${vmid} - protection mode enabled`);
  }
  const { pool, inPool, demand } = poolPrivilegesFor(world, caller, vmid, params);
  const mayCreate =
    inPool('VM.Allocate') ||
    caller.may(`/vms/${vmid}`, 'VM.Allocate') ||
    (overwrite && caller.may(`/vms/${vmid}`, 'VM.Backup'));
  if (!mayCreate) throw denied();
  const given = new Map(params.entries().filter(([key]) => !NOT_CONFIG.has(key)));
  for (const key of given.keys())
    if (key !== 'unprivileged' && !(key === 'rootfs' && !restore)) demand(privilegeOf(key));
  // The container is in no pool yet, so only its own path counts (Proxmox's source).
  if (given.has('tags')) caller.demand(`/vms/${vmid}`, 'VM.Config.Options');
  if (params.has('description')) demand('VM.Config.Options');
  demandTags(world, caller, undefined, given.get('tags') ?? '');
  if (restore) checkGivenMounts(caller, given);
  demandBridges(world, caller, given);
  const storageId = params.text('storage') ?? storageOfRootfs(params.text('rootfs')) ?? 'local';
  checkArchiveAccess(world, caller, node, vmid, archive, restore);
  const named = restore ? givenMounts(given).flatMap(([, value]) => /^([^:/]+):/.exec(value)?.[1] ?? []) : [];
  // If the call names a root disk, its `storage` is not checked.
  for (const id of named.length > 0 ? new Set(named) : [storageId]) {
    if (!allowsContent(storages.demand(id, node), 'rootdir'))
      throw parameterError({ storage: `storage '${id}' does not support container directories` });
    caller.demand(`/storage/${id}`, 'Datastore.AllocateSpace');
  }
  const lock = overwrite ? guests.config(node, vmid, 'lxc').config.values.get('lock') : undefined;
  if (lock !== undefined) throw new ApiError(500, `unable to restore CT ${vmid} - CT is locked (${lock})`);
  return {
    node,
    vmid,
    archive,
    restore,
    overwrite,
    storage: storageId,
    unique: params.flag('unique'),
    allowsMismatch: params.flag('allow-identity-mismatch'),
    start: params.flag('start'),
    pool,
    given: normalised(given),
    description: params.text('description'),
  };
}

/** The error for a vmid that another guest of the cluster has, whatever its kind. */
export function takenBy({ guests }: World, vmid: number, owner: string): string {
  return `${KINDS[guests.kindOf(vmid)].word} ${vmid} already exists on node '${owner}'`;
}

/** Requires access to the archive: to its storage, and to the guest that it was created from. */
export function checkArchiveAccess(
  world: World,
  caller: Caller,
  node: string,
  vmid: number,
  archive: string,
  restore: boolean,
): void {
  const [storageId = ''] = archive.split(':', 1);
  if (!restore) {
    world.storages.demand(storageId, node);
    return;
  }
  if (world.storages.find(storageId) === undefined)
    throw new ApiError(500, `storage '${storageId}' does not exist`);
  const source = archiveVmid(archive);
  if (source === null) throw badVolume(world.storages.find(storageId), archive);
  if (source !== vmid) caller.demand(`/storage/${storageId}`, 'Datastore.AllocateSpace');
  caller.demand(`/vms/${source}`, 'VM.Backup');
  world.storages.demand(storageId, node);
}

/** Requires SDN.Use for every bridge in `values`. */
export function demandBridges(world: World, caller: Caller, values: ReadonlyMap<string, string>): void {
  for (const bridge of bridgesOf(values)) caller.demand(bridgePath(world, bridge), 'SDN.Use');
}

function bridgesOf(values: ReadonlyMap<string, string>): string[] {
  return [...values].flatMap(([key, value]) => {
    const bridge = /^net\d+$/.test(key) ? parseProperties(value).get('bridge') : undefined;
    return bridge === undefined ? [] : [bridge];
  });
}

function storageOfRootfs(rootfs: string | undefined): string | undefined {
  return rootfs === undefined ? undefined : rootfs.split(/[:,]/)[0];
}

/** The values as Proxmox writes them: tags are sorted and unique. */
export function normalised(values: ReadonlyMap<string, string>): Map<string, string> {
  const result = new Map(values);
  const tags = result.get('tags');
  if (tags !== undefined)
    result.set('tags', [...new Set(splitList(tags.toLowerCase()))].toSorted().join(';'));
  return result;
}

/** net0 in its stored form: with a MAC and a type, and in order. */
export function storedNet(value: string, newMac: () => string): string {
  const parts = parseProperties(value);
  if (!parts.has('hwaddr')) parts.set('hwaddr', newMac());
  parts.set('hwaddr', (parts.get('hwaddr') ?? '').toUpperCase());
  if (!parts.has('type')) parts.set('type', 'veth');
  return formatNet(parts);
}

/** The config of the restored container: the archived config, overridden by the call's parameters and the new disk. */
export function restoredConfig(
  archived: GuestConfig,
  request: CreateRequest,
  { mounts, asRoot }: { mounts: ReadonlyMap<string, string>; asRoot: boolean },
  newMac: () => string,
): GuestConfig {
  const changes = new Map<string, string | null>([['lock', null]]);
  for (const [key, value] of request.given) {
    if (/^(rootfs|mp\d+)$/.test(key)) continue;
    changes.set(key, /^net\d+$/.test(key) ? storedNet(value, newMac) : value);
  }
  for (const key of archived.values.keys())
    if (/^(rootfs|mp\d+|unused\d+)$/.test(key) || (key.startsWith('lxc.') && !asRoot)) changes.set(key, null);
  for (const [key, value] of mounts) changes.set(key, value);
  if (request.unique)
    // With unique=1, Proxmox ignores the call's net0 and gives the archive's a new MAC.
    for (const key of netKeys(archived)) {
      const parts = parseProperties(archived.values.get(key) ?? '');
      parts.set('hwaddr', newMac());
      changes.set(key, formatNet(parts));
    }
  return changedConfig(archived, changes, request.description);
}

/**
 * Checks that need the archive's config. Its features, devices and hookscript are not checked: they are restored for
 * every caller (Proxmox's source checks only those of the call; unmeasured).
 */
export function checkArchivedConfig(
  world: World,
  caller: Caller,
  { vmid, given }: CreateRequest,
  { config, old }: { readonly config: string; readonly old: GuestConfig | null },
): void {
  const { values } = parseConfig(config);
  const refuse = (text: string): never => {
    throw new TaskFailure(`unable to restore CT ${vmid} - 403 Permission check failed (${text})`);
  };
  for (const bridge of bridgesOf(new Map([...values].filter(([key]) => !given.has(key)))))
    if (!caller.may(bridgePath(world, bridge), 'SDN.Use')) refuse(`${bridgePath(world, bridge)}, SDN.Use`);
  const privileged = (given.get('unprivileged') ?? values.get('unprivileged')) !== '1';
  // A privileged container that is replaced may stay privileged (Proxmox's source).
  const becomes = privileged && (old === null || old.values.get('unprivileged') === '1');
  if (majorOf(world) >= 9 && becomes && !caller.may('/', 'Sys.Modify')) refuse('/, Sys.Modify');
}
