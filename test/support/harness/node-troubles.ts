/** The steps for troubles of a node that stays online. The task results follow Proxmox VE's source, and are unmeasured. */

import { mountOfContainer } from '../../../lib/lab/storage/hung-mounts.ts';
import type { TaskFault } from '../../../lib/lab/tasks.ts';
import { DAY_MS } from '../../../lib/util/units.ts';
import { setResponse } from './guest-troubles.ts';
import type { Stage } from './stage.ts';

const NO_POOL = { error: "activating LV 'pve/data' failed: Check of pool pve/data failed (status:1)" };
const ENDLESS = { error: 'interrupted by signal', afterMs: DAY_MS };

const guestsOn = ({ labs }: Stage, node: string) => labs.running().filter((copy) => copy.node === node);

/** `faults`: by a task's verb. */
function failTasksOn({ lab }: Stage, node: string, faults: Readonly<Record<string, TaskFault>>): void {
  lab.failTasks((task) => (task.node === node ? faults[task.type.slice(2)] : undefined));
}

function crashAll(stage: Stage, node: string, faults: Readonly<Record<string, TaskFault>>): void {
  failTasksOn(stage, node, faults);
  for (const { vmid } of guestsOn(stage, node)) stage.lab.crash(vmid, node);
}

const TROUBLES: Readonly<Record<string, (stage: Stage, node: string) => void>> = {
  'loses its VLAN': ({ lab }, node) => lab.detachGuests(node, Infinity),
  'restarts its bridge': ({ lab, clock }, node) => lab.detachGuests(node, clock.now()),
  'stops corosync': ({ lab }, node) => lab.stopCorosync(node),
  'starts no guest': (stage, node) => crashAll(stage, node, { start: { error: 'startup failed' } }),
  'loses its pool': (stage, node) =>
    crashAll(stage, node, { start: NO_POOL, dump: NO_POOL, restore: NO_POOL }),
  'hangs in its containers'(stage, node) {
    for (const { hostname, vmid } of guestsOn(stage, node)) {
      setResponse(stage, hostname, 'never', node);
      stage.lab.storages.hung.hang(mountOfContainer(vmid), node);
    }
  },
  'suspends its pool'(stage, node) {
    for (const { hostname } of guestsOn(stage, node)) setResponse(stage, hostname, 'never', node);
    const shutdown = { error: 'container did not stop', afterMs: 125_000 };
    failTasksOn(stage, node, { shutdown, stop: ENDLESS, dump: ENDLESS });
  },
};

export const NODE_TROUBLE = new RegExp(`^(\\S+) (${Object.keys(TROUBLES).join('|')})$`);

export function troubleNode(stage: Stage, node = '', trouble = ''): void {
  TROUBLES[trouble]?.(stage, node);
}
