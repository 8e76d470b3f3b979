/** Creates a VM with new, empty disks: `scsi0: local:0.01`. Measured on 9.2; the errors come from Proxmox's source. */
import type { Caller } from '../../api/access/auth.ts';
import { ApiError, parameterError } from '../../api/http.ts';
import type { Params } from '../../api/params.ts';
import type { Disk } from '../../storage/storage.ts';
import { TaskAborted, TaskFailure, type Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import type { GuestConfig } from '../config.ts';
import { demandBridges, normalised, takenBy } from '../container/create.ts';
import { NOT_CONFIG, storedVmNet } from './create-vm.ts';
import { poolPrivilegesFor } from '../pool-privileges.ts';
import { demandTags } from '../tags.ts';
import { isDrive } from './vm-disks.ts';
import { demandKey } from './vm-privileges.ts';

const MAKING_MS = 500;
const NEW_DISK = /^([^:/\s]+):(\d+(?:\.\d+)?)$/;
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
    if (!storages.demand(id, node).content.includes('images'))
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
      const [, id = '', gib] = isDrive(key) ? (NEW_DISK.exec(value) ?? []) : [];
      if (gib === undefined) continue;
      const disk = makeDisk(world, worker, { node, vmid, id }, Number(gib));
      made.push(disk);
      values.set(key, `${disk.volid},size=${sizeOf(disk)}`);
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
  { node, vmid, id }: { readonly node: string; readonly vmid: number; readonly id: string },
  gib: number,
): Disk {
  const storage = storages.demand(id, node);
  const kib = Math.ceil(gib * 1024 * 1024);
  const volid = storages.nextVolid(storage, node, vmid);
  worker.log(`Formatting '${storages.pathOf(volid)}', fmt=raw size=${kib * 1024} preallocation=off`);
  const disk = {
    volid,
    storage: id,
    node: storages.placeOf(storage, node),
    vmid,
    sizeMiB: kib / 1024,
    ctime: core.seconds(),
    content: { ...EMPTY, identity: core.randomHex(8) },
  };
  storages.addDisk(disk);
  return disk;
}

/** `8M`, `10486K` */
function sizeOf({ sizeMiB }: Disk): string {
  if (!Number.isInteger(sizeMiB)) return `${sizeMiB * 1024}K`;
  return sizeMiB % 1024 === 0 ? `${sizeMiB / 1024}G` : `${sizeMiB}M`;
}
