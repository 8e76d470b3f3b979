import { KINDS } from '../guests/kind.ts';
import { spawnStart, spawnStop, type Order } from '../guests/power.ts';
import type { Task } from '../tasks.ts';
import type { World } from '../world.ts';

const TASK_MS = 300;

/**
 * Starts a guest as the API or the GUI does. If the guest has an HA entry, the task only changes the requested state,
 * and ends long before the guest runs.
 */
export function requestStart(world: World, order: Order): Task {
  return asked(world, order, { verb: 'start', state: 'started' }, () => spawnStart(world, order));
}

/**
 * Stops a guest in the same way. With an inert entry, the task ends with OK but the guest keeps running
 * (docs/dev/proxmox.md, “Autostart block”).
 */
export function requestStop(world: World, order: Order): Task {
  return asked(world, order, { verb: 'stop', state: 'stopped' }, () => spawnStop(world, order));
}

function asked(
  { ha, cfs, tasks, guests }: World,
  { node, vmid, owner }: Order,
  { verb, state }: { verb: 'start' | 'stop'; state: string },
  plainly: () => Task,
): Task {
  const managed = ha.managing(vmid);
  if (managed === undefined || cfs.find(vmid) !== node) return plainly();
  return tasks.spawn(node, `ha${verb}`, String(vmid), owner, async (worker) => {
    worker.log(`Requesting HA ${verb} for ${KINDS[guests.kindOf(vmid)].word} ${vmid}`);
    await worker.sleep(TASK_MS);
    ha.setState(managed, state);
  });
}
