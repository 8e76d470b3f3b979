/**
 * Creates a VM with new disks: `local:0.01` (empty), `local:0,import-from=VOLID` or `local:cloudinit`. Measured on 9.2;
 * imports and errors come from Proxmox's source.
 */

import type { Caller } from '../../api/access/auth.ts';
import { ApiError, parameterError } from '../../api/http.ts';
import type { Params } from '../../api/params.ts';
import type { Disk } from '../../storage/storage.ts';
import { isDirectory, allowsContent } from '../../storage/types.ts';
import { TaskAborted, TaskFailure, type Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import { parseProperties, type GuestConfig } from '../config.ts';
import { demandBridges, normalised, takenBy } from '../container/create.ts';
import { poolPrivilegesFor } from '../pool-privileges.ts';
import { demandTags } from '../tags.ts';
import { NOT_CONFIG, storedVmNet } from './create-vm.ts';
import { isCloudInit, isDrive } from './vm-disks.ts';
import { demandKey } from './vm-privileges.ts';

const MAKING_MS = 500;
const CLOUD_INIT_MIB = 4;
const NEW_DISK = /^([^:/\s]+):(cloudinit|\d+(?:\.\d+)?)(?:,import-from=(\S+))?$/;
/** No OS is installed, so nothing handles the power button. */
const EMPTY = { services: [], usedMiB: 1, system: { ignoresPowerButton: true } };

interface NewVmRequest {
  readonly node: string;
  readonly vmid: number;
  readonly pool: string | undefined;
  readonly given: ReadonlyMap<string, string>;
  readonly description: string;
}

/** Validates a POST to …/qemu without an archive. Afterwards a locked config reserves the vmid. */
export function checkNewVm(world: World, caller: Caller, node: string, params: Params): NewVmRequest {
  const { cfs, nodes, storages } = world;
  const vmid = params.vmid();
  nodes.demandQuorum(node);
  const { pool, demand } = poolPrivilegesFor(world, caller, vmid, params);
  demand('VM.Allocate');
  const given = new Map(params.entries().filter(([key]) => !NOT_CONFIG.has(key)));
  for (const [key, value] of given) {
    if (!isDrive(key)) {
      demandKey(caller, demand, { key, value });
      continue;
    }
    const id = NEW_DISK.exec(value)?.[1];
    if (id === undefined) throw new ApiError(501, 'the lab gives new virtual machines only new disks');
    caller.demand(`/storage/${id}`, 'Datastore.AllocateSpace');
    if (!allowsContent(storages.demand(id, node), 'images'))
      throw parameterError({ storage: `storage '${id}' does not support vm images` });
  }
  if (params.has('description')) demand('VM.Config.Options');
  demandTags(world, caller, undefined, given.get('tags') ?? '');
  demandBridges(world, caller, given);
  const owner = cfs.find(vmid);
  if (owner !== null) throw new ApiError(500, `unable to create VM ${vmid} - ${takenBy(world, vmid, owner)}`);
  cfs.write(node, vmid, 'lock: create\n', 'qemu');
  return { node, vmid, pool, given: normalised(given), description: params.text('description') ?? '' };
}

/** The worker that creates the VM. A failure leaves nothing behind; a kill leaves the locked config and the disks. */
export async function runNewVm(world: World, worker: Worker, request: NewVmRequest): Promise<void> {
  const { core, guests, storages, cfs } = world;
  const { node, vmid, pool, given, description } = request;
  const made: Disk[] = [];
  try {
    const values = new Map(given);
    for (const [key, value] of given) {
      if (/^net\d+$/.test(key))
        values.set(
          key,
          storedVmNet(value, () => core.newMac()),
        );
      if (!isDrive(key)) continue;
      const disk = makeDisk(world, worker, request, value);
      made.push(disk);
      values.set(key, `${disk.volid},${isCloudInit(value) ? 'media=cdrom' : `size=${sizeOf(disk)}`}`);
      worker.log(`${key}: successfully created disk '${values.get(key) ?? ''}'`);
    }
    await worker.sleep(MAKING_MS);
    if (!values.has('boot')) {
      const order = [...values.keys()].filter((key) => isDrive(key) || key === 'net0').toSorted();
      values.set('boot', `order=${order.toReversed().join(';')}`);
    }
    for (const [key, value] of [
      ['meta', `creation-qemu=10.2.2,ctime=${core.seconds()}`],
      ['smbios1', `uuid=${core.newUuid()}`],
      ['vmgenid', core.newUuid()],
    ] as const)
      if (!values.has(key)) values.set(key, value);
    const config: GuestConfig = { description, values };
    await guests.write(node, vmid, config, worker.task.pid, 'qemu');
    if (pool !== undefined) world.attached.pools.set(vmid, pool);
    core.event(`${node}: VM ${vmid} (${values.get('name') ?? ''}) made`);
  } catch (error) {
    if (!(error instanceof TaskFailure || error instanceof TaskAborted)) throw error;
    for (const { volid } of made) storages.removeDisk(volid, node);
    cfs.remove(node, vmid);
    throw error;
  }
}

function makeDisk(
  { core, storages }: World,
  worker: Worker,
  { node, vmid, given }: NewVmRequest,
  value: string,
): Disk {
  const [, id = '', gib, from] = NEW_DISK.exec(value) ?? [];
  const storage = storages.demand(id, node);
  const source = from === undefined ? undefined : storages.disk(from, node);
  if (from !== undefined && source === undefined) throw new TaskFailure(`volume '${from}' does not exist`);
  const kib = Math.ceil(
    (source?.sizeMiB ?? (isCloudInit(value) ? CLOUD_INIT_MIB : Number(gib) * 1024)) * 1024,
  );
  const cloudInit = isDirectory(storage) ? `${vmid}/vm-${vmid}-cloudinit.qcow2` : `vm-${vmid}-cloudinit`;
  const volid = isCloudInit(value) ? `${id}:${cloudInit}` : storages.nextVolid(storage, node, vmid);
  // An imported system takes its address from cloud-init.
  const address = parseProperties(given.get('ipconfig0') ?? '').get('ip');
  const content =
    source === undefined ? EMPTY : { ...source.content, system: { ...source.content.system, address } };
  worker.log(`Formatting '${storages.pathOf(volid)}', fmt=raw size=${kib * 1024} preallocation=off`);
  const disk = {
    volid,
    storage: id,
    node: storages.placeOf(storage, node),
    vmid,
    sizeMiB: kib / 1024,
    ctime: core.seconds(),
    content: { ...content, identity: core.randomHex(8) },
  };
  storages.addDisk(disk);
  return disk;
}

/** `8M`, `10486K` */
function sizeOf({ sizeMiB }: Disk): string {
  if (!Number.isInteger(sizeMiB)) return `${sizeMiB * 1024}K`;
  return sizeMiB % 1024 === 0 ? `${sizeMiB / 1024}G` : `${sizeMiB}M`;
}
