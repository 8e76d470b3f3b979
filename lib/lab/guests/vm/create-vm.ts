import type { Caller } from '../../api/access/auth.ts';
import { ApiError, denied, parameterError } from '../../api/http.ts';
import type { Params } from '../../api/params.ts';
import { demandAllowedVmid } from '../../api/policies.ts';
import { isPbs } from '../../storage/types.ts';
import type { World } from '../../world.ts';
import { changedConfig, netKeys, type GuestConfig } from '../config.ts';
import { checkArchiveAccess, demandBridges, normalised, takenBy } from '../container/create.ts';
import { configPath } from '../kind.ts';
import { poolPrivilegesFor } from '../pool-privileges.ts';
import { demandTags } from '../tags.ts';
import { isDrive } from './vm-disks.ts';
import { demandKey } from './vm-privileges.ts';

/** A validated request to restore a VM, from a POST to …/qemu with an archive. */
export interface RestoreVmRequest {
  readonly node: string;
  readonly vmid: number;
  readonly archive: string;
  /** The storage for all disks; undefined: each disk goes to its old storage. */
  readonly storage: string | undefined;
  readonly unique: boolean;
  readonly allowsMismatch: boolean;
  readonly live: boolean;
  readonly start: boolean;
  readonly pool: string | undefined;
  /** KiB/s; 0: unlimited. */
  readonly bwlimit: number;
  /** The config keys of the call, without `description`. */
  readonly given: ReadonlyMap<string, string>;
  readonly description: string | undefined;
}

export const NOT_CONFIG = new Set(
  'node vmid archive force allow-identity-mismatch storage unique start description pool bwlimit ha-managed live-restore import-working-storage'.split(
    ' ',
  ),
);

/**
 * Validates a restore in Proxmox's order, and throws Proxmox's errors. Afterwards an empty, unlocked config reserves
 * the vmid. A failed restore leaves that config behind.
 */
export function checkRestoreVm(world: World, caller: Caller, node: string, params: Params): RestoreVmRequest {
  const { cfs, guests, nodes, storages } = world;
  const vmid = params.vmid();
  const archive = params.must('archive');
  const force = params.flag('force');
  nodes.demandQuorum(node);
  const { pool, inPool, demand } = poolPrivilegesFor(world, caller, vmid, params);
  const here = cfs.read(node, vmid, 'qemu') !== null;
  const mayCreate =
    inPool('VM.Allocate') ||
    caller.may(`/vms/${vmid}`, 'VM.Allocate') ||
    (force && here && caller.may(`/vms/${vmid}`, 'VM.Backup'));
  if (!mayCreate) throw denied();
  if (params.flag('start')) demand('VM.PowerMgmt');
  if (params.flag('ha-managed')) caller.demand('/', 'Sys.Console');
  const given = new Map(params.entries().filter(([key]) => !NOT_CONFIG.has(key)));
  const drive = [...given.keys()].toSorted().find((key) => isDrive(key) || key === 'cdrom');
  if (drive !== undefined) throw parameterError({ [drive]: "option conflicts with option 'archive'" });
  checkArchiveAccess(world, caller, node, vmid, archive, true);
  const from = storages.find(archive.split(':')[0] ?? '');
  if (from !== undefined && !isPbs(from) && storages.isCut(from, node))
    throw new ApiError(500, `storage '${from.id}' is not online`);
  if (storages.archive(archive, node) === undefined)
    throw new ApiError(500, `volume '${archive}' does not exist`);
  for (const [key, value] of [...given].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    demandKey(caller, demand, { key, value });
  if (params.has('description')) demand('VM.Config.Options');
  demandTags(world, caller, undefined, given.get('tags') ?? '');
  demandBridges(world, caller, given);
  const storage = params.text('storage');
  if (storage !== undefined) {
    storages.demand(storage, node);
    caller.demand(`/storage/${storage}`, 'Datastore.AllocateSpace');
  }
  const failed = (why: string): ApiError => new ApiError(500, `unable to restore VM ${vmid} - ${why}`);
  const owner = cfs.find(vmid);
  if (owner === null) demandAllowedVmid(world, vmid);
  if (owner !== null && !force) throw failed(takenBy(world, vmid, owner));
  if (owner !== null && !here)
    throw failed(
      `close (rename) atomic file '/etc/pve/${configPath('qemu', node, vmid)}' failed: File exists`,
    );
  if (here) {
    const lock = guests.config(node, vmid, 'qemu').config.values.get('lock');
    if (lock !== undefined) throw failed(`VM is locked (${lock})`);
  } else cfs.write(node, vmid, '', 'qemu');
  return {
    node,
    vmid,
    archive,
    storage,
    unique: params.flag('unique'),
    allowsMismatch: params.flag('allow-identity-mismatch'),
    live: params.flag('live-restore'),
    start: params.flag('start'),
    pool,
    bwlimit: params.integer('bwlimit') ?? 0,
    given: normalised(given),
    description: params.text('description'),
  };
}

/** net0 in its stored form, `virtio=BC:24:11:…,bridge=vmbr0`. An interface without a MAC address gets one. */
export function storedVmNet(value: string, newMac: () => string): string {
  const [first = '', ...rest] = value.split(',');
  const [model = '', mac = newMac()] = first.split('=');
  return [`${model}=${mac.toUpperCase()}`, ...rest].join(',');
}

/**
 * The config of the restored VM: the archived config, overridden by the call's parameters and the new `drives`.
 * `unique` gives every interface a new MAC, but a net0 in the call takes precedence.
 */
export function restoredVmConfig(
  archived: GuestConfig,
  request: RestoreVmRequest,
  drives: ReadonlyMap<string, string | null>,
  { newMac, newUuid }: { newMac: () => string; newUuid: () => string },
): GuestConfig {
  const changes = new Map<string, string | null>([['lock', null], ...drives]);
  if (request.unique) {
    for (const key of netKeys(archived)) {
      const [model = '', ...rest] = (archived.values.get(key) ?? '').split(',');
      changes.set(key, [`${model.split('=')[0] ?? ''}=${newMac()}`, ...rest].join(','));
    }
    changes.set('smbios1', `uuid=${newUuid()}`);
  }
  changes.set('vmgenid', newUuid());
  for (const [key, value] of request.given)
    changes.set(key, /^net\d+$/.test(key) ? storedVmNet(value, newMac) : value);
  return changedConfig(archived, changes, request.description);
}
