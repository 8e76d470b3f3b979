/** Starts and stops a container inside a worker, with Proxmox's checks and timing. */

import { TaskFailure } from '../../tasks.ts';
import { parseProperties, type GuestConfig } from '../config.ts';
import { demandHostPaths } from '../host-paths.ts';
import { demandBridgesHere, endShutdowns, type PowerDriver } from '../power-driver.ts';

/** Measured on a real cluster, in milliseconds. */
const STOP_MS = 1_900;

export const containers: PowerDriver = {
  start(world, worker, { node, vmid }, who) {
    const { guests, storages } = world;
    return world.locks.under(worker, node, vmid, async () => {
      const config = guests.workerConfig(node, vmid);
      checkLock(config);
      if (config.values.get('template') === '1')
        throw new TaskFailure("you can't start a CT if it's a template");
      const volid = parseProperties(config.values.get('rootfs') ?? '').get('') ?? '';
      if (storages.disk(volid, node) === undefined) throw new TaskFailure(`volume '${volid}' does not exist`);
      demandBridgesHere(world, node, config);
      demandHostPaths(world, node, vmid, config);
      await guests.starts.pass(worker, node, vmid);
      if (guests.copy(node, vmid) !== undefined) throw new TaskFailure(`CT ${vmid} already running`);
      // The container may have been deleted meanwhile.
      guests.workerConfig(node, vmid);
      guests.began(node, vmid, `started by ${who}`);
    });
  },

  stop(world, worker, place, who) {
    const { guests, locks } = world;
    const { node, vmid } = place;
    endShutdowns(world, worker, place, 'vzshutdown');
    return locks.under(worker, node, vmid, async () => {
      checkLock(guests.workerConfig(node, vmid));
      // Another task stopped the container while this one waited for the lock.
      if (guests.copy(node, vmid) === undefined) return;
      await worker.sleep(STOP_MS);
      guests.ended(node, vmid, `stopped by ${who}`);
    });
  },

  shutdown({ guests, locks }, worker, { node, vmid }, who, { seconds = 180, force = true }) {
    return locks.under(worker, node, vmid, async () => {
      checkLock(guests.workerConfig(node, vmid));
      const copy = guests.copy(node, vmid);
      if (copy === undefined) return;
      // Without force, Proxmox waits twice.
      const isOff = await guests.shutdowns.request(worker, copy, seconds * (force ? 1 : 2) * 1000);
      if (!isOff && !force) throw new TaskFailure('container did not stop');
      guests.ended(node, vmid, `shut down by ${who}`);
    });
  },
};

/** Fails the task if the config is locked. */
function checkLock(config: GuestConfig): void {
  const lock = config.values.get('lock');
  if (lock !== undefined) throw new TaskFailure(`CT is locked (${lock})`);
}
