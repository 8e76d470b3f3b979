/** The tasks that start and stop guests of both kinds. */

import type { Task, Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { containers } from './container/run-ct.ts';
import { KINDS, type Kind } from './kind.ts';
import type { ShutdownTimeout, Place, PowerDriver, Stop } from './power-driver.ts';
import { vms } from './vm/run-vm.ts';

const RUNNERS: Readonly<Record<Kind, PowerDriver>> = { lxc: containers, qemu: vms };

export interface Order extends Stop {
  /** `root@pam`, or a token. */
  readonly owner: string;
  /** The name in the events. Default: the owner. */
  readonly who?: string;
  /** The kind that the caller expects, even if there is no such guest. Default: the guest's own. */
  readonly kind?: Kind;
}

export function spawnStart(world: World, order: Order): Task {
  return spawn(world, order, 'start', async (runner, worker) => {
    const { who = order.owner } = order;
    if (who === 'HA') worker.log('task started by HA resource agent');
    await runner.start(world, worker, order, who);
  });
}

export function spawnStop(world: World, order: Order): Task {
  return spawn(world, order, 'stop', (runner, worker) =>
    runner.stop(world, worker, order, order.who ?? order.owner),
  );
}

export function spawnShutdown(world: World, order: Order, patience: ShutdownTimeout = {}): Task {
  return spawn(world, order, 'shutdown', (runner, worker) =>
    runner.shutdown(world, worker, order, order.owner, patience),
  );
}

export function spawnReboot(world: World, order: Order, patience: ShutdownTimeout = {}): Task {
  return spawn(world, order, 'reboot', async (runner, worker) => {
    await runner.shutdown(world, worker, order, order.owner, patience);
    await runner.start(world, worker, order, order.owner);
  });
}

/** Stops a guest on behalf of the HA manager. A VM is first asked to shut down, with a one-minute timeout. */
export function spawnHaStop(world: World, place: Place): Task {
  return world.guests.kindOf(place.vmid) === 'lxc'
    ? spawnStop(world, { ...place, owner: 'root@pam', who: 'HA' })
    : spawnShutdown(world, { ...place, owner: 'root@pam' }, { seconds: 60, force: true });
}

function spawn(
  { guests, tasks }: World,
  { node, vmid, owner, kind = guests.kindOf(vmid) }: Order,
  verb: string,
  work: (runner: PowerDriver, worker: Worker) => Promise<void>,
): Task {
  const type = `${KINDS[kind].tasks}${verb}`;
  return tasks.spawn(node, type, String(vmid), owner, (worker) => work(RUNNERS[kind], worker));
}
