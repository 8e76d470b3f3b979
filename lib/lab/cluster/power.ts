import { KINDS } from '../guests/kind.ts';
import { spawnShutdown } from '../guests/power.ts';
import type { World } from '../world.ts';

/**
 * How long a connection to a powered-off host takes to fail with "no route". Nothing refuses the connection, so it
 * fails when address resolution times out. Measured.
 */
export const NO_ROUTE_MS = 3_070;

/** Measured on a real cluster (docs/dev/proxmox.md, “Power”), in milliseconds after the command. */
const TIMES = { act: 2_000, lrm: 12_000, apiGone: 15_000, off: 20_000, backOn: 21_000 } as const;

/**
 * Shuts down or reboots a node cleanly, as an operator or the API does. A `stopall` task, always owned by root@pam,
 * shuts down each guest in a separate task. Then the API stops and the node powers off, which also ends any copies
 * without a config. A node that fails meanwhile is not powered on again. Returns immediately.
 */
export function shutdownNode(
  world: World,
  node: string,
  { reboot, by }: { readonly reboot: boolean; readonly by: 'hand' | 'API' },
): void {
  const { core, nodes, watchdog } = world;
  const machine = nodes.get(node);
  const { power, bootedAt } = machine;
  // systemd stops the guests only once, however often it is asked.
  if (power === 'off' || machine.stoppingBoot === bootedAt) return;
  machine.stoppingBoot = bootedAt;
  core.event(`node ${node}: ${reboot ? 'reboot' : 'shutdown'} by ${by}`);
  const at = (ms: number, work: () => void): void => {
    core.after(ms, () => {
      const { power: now, bootedAt: boot } = nodes.get(node);
      if (now === 'on' && boot === bootedAt) work();
    });
  };
  at(TIMES.act, () => stopAll(world, node));
  at(TIMES.lrm, () => watchdog.shutdown(node, reboot ? 'restart' : 'shutdown'));
  at(TIMES.apiGone, () => nodes.goDown(node));
  at(TIMES.off, () => {
    nodes.kill(node);
    if (reboot) core.after(TIMES.backOn - TIMES.off, () => nodes.revive(node));
  });
}

/** Stops all guests, as the node's pve-guests service does when the node shuts down. */
function stopAll(world: World, node: string): void {
  const { tasks, guests, cfs } = world;
  tasks.spawn(node, 'stopall', '', 'root@pam', async (worker) => {
    const stopping = guests
      .copies()
      .filter((copy) => copy.node === node && cfs.read(node, copy.vmid) !== null)
      .map(({ vmid }) => {
        worker.log(`Stopping ${KINDS[guests.kindOf(vmid)].word} ${vmid} (timeout = 180 seconds)`);
        return spawnShutdown(world, { node, vmid, owner: 'root@pam' }, { seconds: 180, force: true });
      });
    for (const task of stopping)
      await worker.wait((resume) => {
        task.ended.then(resume, resume);
        return () => undefined;
      });
  });
}
