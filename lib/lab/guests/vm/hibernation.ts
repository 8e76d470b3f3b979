/**
 * VM hibernation: the memory is saved to a disk, and the VM is stopped and locked against everything but its next
 * start. Measured on 9.2.
 */

import { logStamp } from '../../storage/names.ts';
import { TaskFailure } from '../../tasks.ts';
import type { Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import { changedConfig, type GuestConfig } from '../config.ts';
import type { Place } from '../power-driver.ts';

const SAVING_MS = 4_000;

/** Saves the memory of a running VM to a disk, and stops its QEMU process. */
export async function saveState(
  { core, guests, storages }: World,
  worker: Worker,
  { node, vmid }: Place,
  owner: string,
): Promise<void> {
  const config = guests.workerConfig(node, vmid, 'qemu');
  const disk = guests.diskOf(node, config);
  const copy = guests.copy(node, vmid);
  if (copy === undefined || disk === undefined) throw new TaskFailure(`VM ${vmid} not running`);
  const day = logStamp(core.now()).slice(0, 10);
  const volid = `${disk.storage}:${vmid}/vm-${vmid}-state-suspend-${day}.raw`;
  worker.log(`Formatting '${storages.pathOf(volid)}', fmt=raw size=859832320 preallocation=off`);
  storages.addDisk({ ...disk, volid, content: { identity: '', services: [], usedMiB: 512 } });
  // Meanwhile the VM is paused and locked (Proxmox's source). One that is slow to shut down is as slow here.
  const { takesMs } = guests.shutdowns.habitOf(copy);
  await guests.write(
    node,
    vmid,
    changedConfig(config, new Map([['lock', 'suspending']])),
    worker.task.pid,
    'qemu',
  );
  guests.setState(node, vmid, 'paused', 'is saving its memory');
  await worker.sleep(takesMs === Infinity ? SAVING_MS : Math.max(SAVING_MS, takesMs));
  worker.log('State saved, quitting');
  const state = new Map([
    ['lock', 'suspended'],
    ['vmstate', volid],
  ]);
  await guests.write(node, vmid, changedConfig(config, state), worker.task.pid, 'qemu');
  guests.ended(node, vmid, `hibernated by ${owner}`);
}

/** Removes the hibernation state from a VM's config, and deletes the state disk, which has already been loaded. */
export function withoutState({ storages }: World, node: string, config: GuestConfig): GuestConfig {
  storages.removeDisk(config.values.get('vmstate') ?? '', node);
  return changedConfig(
    config,
    new Map([
      ['lock', null],
      ['vmstate', null],
    ]),
  );
}
