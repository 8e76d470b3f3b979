/** `startall`: how a node starts its guests after a boot. */

import { parseConfig, parseProperties } from '../guests/config.ts';
import { KINDS } from '../guests/kind.ts';
import { hasRelease } from '../release.ts';
import type { Task, Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { requestStart } from './ha-requests.ts';

/** How often `startall` checks for quorum, in milliseconds. */
const POLL_MS = 1_000;

/** From this release on, `startall` starts several guests of one order at once (PVE's source; unmeasured). */
const PARALLEL = { since: '9.1.2', starts: 8 } as const;

/**
 * Waits for quorum, and starts the guests in their order. The list comes from the node's database at the first moment
 * of quorum. Neither a later `onboot: 0` nor a later HA entry removes a guest from it (docs/dev/proxmox.md, “Outdated
 * config database”). `only`: the parameter `vms`.
 */
export function startAll(world: World, node: string, only?: readonly number[]): Task {
  const { tasks, guests, cfs, ha, nodes, checker, databases } = world;
  return tasks.spawn(node, 'startall', '', 'root@pam', async (worker) => {
    if (!nodes.quorate(node)) worker.log('waiting for quorum ...');
    while (!nodes.quorate(node)) await worker.sleep(POLL_MS);
    const wanted = cfs
      .list(node)
      .filter((vmid) => only?.includes(vmid) ?? true)
      .map((vmid) => ({ vmid, values: parseConfig(cfs.read(node, vmid) ?? '').values }))
      .filter(({ values }) => values.get('onboot') === '1' && values.get('template') !== '1')
      .filter(({ vmid }) => ha.managing(vmid) === undefined)
      .map(({ vmid, values }) => ({
        vmid,
        outdated: !nodes.get(node).bootHold && databases.missedBlock(node, vmid),
        ...startupOf(values.get('startup') ?? ''),
      }))
      .toSorted((a, b) => a.order - b.order || a.vmid - b.vmid);
    await removeStaleLocks(world, node, worker);
    const most = hasRelease(world, node, PARALLEL.since) ? PARALLEL.starts : 1;
    const starting = new Set<Task>();
    for (const [index, { vmid, outdated, order, upSeconds }] of wanted.entries()) {
      await untilAtMost(worker, starting, order === wanted[index - 1]?.order ? most - 1 : 0);
      if (guests.copy(node, vmid) !== undefined) continue;
      worker.log(`Starting ${KINDS[guests.kindOf(vmid)].word} ${vmid}`);
      checker.autostarts({ node, vmid }, { outdated });
      starting.add(requestStart(world, { node, vmid, owner: 'root@pam', who: 'autostart' }));
      if (upSeconds === 0 || index === wanted.length - 1) continue;
      await untilAtMost(worker, starting, 0);
      await worker.sleep(upSeconds * 1000);
    }
    await untilAtMost(worker, starting, 0);
  });
}

/** Waits until no more than `count` of the tasks run, and removes those that have ended. */
async function untilAtMost(worker: Worker, tasks: Set<Task>, count: number): Promise<void> {
  while (tasks.size > count) {
    await worker.wait((resume) => {
      Promise.race([...tasks].map(({ ended }) => ended)).then(resume, resume);
      return () => undefined;
    });
    for (const task of tasks) if (task.exitstatus !== null) tasks.delete(task);
  }
}

/** No backup survives a reboot, so the locks of backups are removed. */
async function removeStaleLocks({ cfs, guests }: World, node: string, worker: Worker): Promise<void> {
  for (const vmid of cfs.list(node)) {
    if (parseConfig(cfs.read(node, vmid) ?? '').values.get('lock') !== 'backup') continue;
    await guests.setLock(node, vmid, null, worker.task.pid);
    worker.log(`removed left over backup lock from '${vmid}'!`);
  }
}

/**
 * Parses `order=1,up=30,down=60` or `1`. Guests without an order start last; `up` is how long the next one waits (PVE's
 * source).
 */
function startupOf(text: string): { readonly order: number; readonly upSeconds: number } {
  const values = parseProperties(text);
  const order = values.get('order') ?? values.get('');
  return { order: order ? Number(order) : Infinity, upSeconds: Number(values.get('up') ?? 0) };
}
