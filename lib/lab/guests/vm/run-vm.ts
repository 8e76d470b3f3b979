/** Starts and stops a VM inside a worker. Measured on 9.2; the messages are Proxmox's. */

import { TaskFailure } from '../../tasks.ts';
import type { World } from '../../world.ts';
import { withPending, type GuestConfig } from '../config.ts';
import { demandHardware } from '../hardware.ts';
import { demandHostPaths } from '../host-paths.ts';
import { demandBridgesHere, endShutdowns, type PowerDriver } from '../power-driver.ts';
import { withoutState } from './hibernation.ts';
import { demandMachine } from './machine-types.ts';
import { drivesOf, isCloudInit, snippetsIn, volumeIn } from './vm-disks.ts';

/** In milliseconds. */
const TIMES = {
  stop: 1_500,
  /** How long a shutdown waits for an agent that is configured but not responding. */
  silentAgent: 3_000,
  /** How long it takes to stop an unresponsive QEMU process. */
  hungStop: 72_000,
  hungShutdown: 10_000,
} as const;

export const vms: PowerDriver = {
  start(world, worker, { node, vmid }, who) {
    const { guests } = world;
    return world.locks.under(worker, node, vmid, async () => {
      const config = guests.workerConfig(node, vmid, 'qemu');
      if (config.values.get('template') === '1')
        throw new TaskFailure("you can't start a vm if it's a template");
      const lock = config.values.get('lock');
      const copy = guests.copy(node, vmid);
      // Pitfall: if QEMU is running only for a backup, this starts its guest despite the lock.
      if (copy !== undefined && lock === 'backup') {
        guests.setState(node, vmid, 'running', `started by ${who}`);
        return;
      }
      const resumed = lock === 'suspended';
      const state = config.values.get('vmstate');
      if (resumed) worker.log('Resuming suspended VM');
      else checkLock(config);
      if (copy !== undefined) throw new TaskFailure(`VM ${vmid} already running`);
      if (drivesOf(config).some(([, value]) => isCloudInit(value))) worker.log('generating cloud-init ISO');
      demandHostPaths(world, node, vmid, config);
      demandStartable(world, node, config);
      await worker.sleep(guests.starts.takesMs());
      const next = resumed ? withoutState(world, node, config) : withPending(config);
      if (state !== undefined) worker.log(`activating and using '${state}' as vmstate`);
      if (resumed) worker.log('Resumed VM, removing state');
      if (resumed || config.pending !== undefined)
        await guests.write(node, vmid, next, worker.task.pid, 'qemu');
      guests.began(node, vmid, `started by ${who}`, {
        resumed,
        state: config.values.get('freeze') === '1' ? 'prelaunch' : 'running',
      });
      const hook = config.values.get('hookscript');
      if (hook !== undefined) world.core.event(`${node}: hookscript ${hook} of VM ${vmid} ran as root`);
    });
  },

  stop(world, worker, place, who) {
    const { guests, locks } = world;
    const { node, vmid } = place;
    endShutdowns(world, worker, place, 'qmshutdown');
    return locks.under(worker, node, vmid, async () => {
      const config = configOf(guests, node, vmid);
      const copy = guests.copy(node, vmid);
      if (copy === undefined) return;
      checkLock(config);
      if (copy.hangs) {
        worker.log('VM quit/powerdown failed - terminating now with SIGTERM');
        worker.log('VM still running - terminating now with SIGKILL');
        await worker.sleep(TIMES.hungStop);
      } else await worker.sleep(TIMES.stop);
      guests.ended(node, vmid, `stopped by ${who}`);
    });
  },

  shutdown({ guests, locks }, worker, { node, vmid }, who, { seconds, force = false }) {
    return locks.under(worker, node, vmid, async () => {
      const config = configOf(guests, node, vmid);
      const copy = guests.copy(node, vmid);
      if (copy === undefined) return;
      checkLock(config);
      if (copy.hangs) {
        await worker.sleep(TIMES.hungShutdown);
        throw new TaskFailure('VM quit/powerdown failed');
      }
      const { agent = false, ignoresPowerButton = false } = copy.disk?.content.system ?? {};
      const answers = guests.agentAnswers(copy);
      if (agent !== false && !answers) {
        await worker.sleep(TIMES.silentAgent);
        worker.log(
          `QEMU Guest Agent is not running - VM ${vmid} qga command 'guest-ping' failed - got timeout`,
        );
      }
      const obeys = guests.isBooted(copy) && (answers || !ignoresPowerButton);
      // Without a timeout, the agent has ten minutes to respond, which it does only by ending (Proxmox's source).
      const patienceMs = (seconds ?? (answers ? 600 : 60)) * 1000;
      if (!obeys) await worker.sleep(patienceMs);
      if (!obeys || !(await guests.shutdowns.request(worker, copy, patienceMs))) {
        if (!force) throw new TaskFailure('VM quit/powerdown failed - got timeout');
        worker.log('VM still running - terminating now with SIGTERM');
        await worker.sleep(TIMES.stop);
      }
      guests.ended(node, vmid, `shut down by ${who}`);
    });
  },
};

function configOf(guests: World['guests'], node: string, vmid: number): GuestConfig {
  try {
    return guests.workerConfig(node, vmid, 'qemu');
  } catch (error) {
    if (!(error instanceof TaskFailure)) throw error;
    throw new TaskFailure(`unable to find configuration file for VM ${vmid} on node '${node}'`);
  }
}

/** Fails the task if the config is locked. */
function checkLock(config: GuestConfig): void {
  const lock = config.values.get('lock');
  if (lock !== undefined) throw new TaskFailure(`VM is locked (${lock})`);
}

/**
 * Fails the task if QEMU could not start on that node. A VM without drives can start, but a VM with any volume that the
 * node lacks cannot, even if it is only a CD-ROM.
 */
export function demandStartable(world: World, node: string, config: GuestConfig): void {
  // Proxmox reads the snippets only when it generates cloud-init's image (its source).
  if (drivesOf(config).some(([, value]) => isCloudInit(value)))
    for (const volid of snippetsIn(config.values.get('cicustom') ?? ''))
      if (!world.storages.hasVolume(volid, node)) throw new TaskFailure(`volume '${volid}' does not exist`);
  for (const [, value] of drivesOf(config)) {
    const volid = volumeIn(value);
    if (['none', 'cdrom'].includes(volid) || isCloudInit(value) || world.storages.hasVolume(volid, node))
      continue;
    throw new TaskFailure(`volume '${volid}' does not exist`);
  }
  demandBridgesHere(world, node, config);
  demandMachine(world, node, config.values.get('machine') ?? '');
  demandHardware(world, node, config);
}
