/** The steps for troubles of a guest on a healthy node. */

import assert from 'node:assert/strict';
import { parseDuration } from '../../../lib/util/units.ts';
import { arm } from './armed.ts';
import type { Stage } from './stage.ts';

export function setResponse({ network }: Stage, name = '', how = '', node = ''): void {
  const [, time, status] = /^in (\w+)$|^with status (\d+)$/.exec(how) ?? [];
  const on = node === '' ? undefined : node;
  if (how === 'as usual') network.responses?.delete(name);
  else if (status !== undefined) network.responses?.set(name, { status: Number(status), node: on });
  else
    network.responses?.set(name, { afterMs: time === undefined ? Infinity : parseDuration(time), node: on });
}

export function limitBacklog({ network: { responses } }: Stage, name = '', free = ''): void {
  responses?.set(name, { ...responses.get(name), backlog: { free: Number(free) } });
}

interface Failing {
  readonly verb: string;
  readonly vmid: number;
  readonly node: string;
  readonly error: string;
  readonly isAfterWork: boolean;
  readonly fire: () => void;
}

const faults = new WeakMap<Stage, Failing[]>();

/** The copies of a guest have the same last digits. */
export function failTasks(stage: Stage, verb = '', vmid = '', node = '', how = ''): void {
  const [, runs, error = ''] = /^(runs, and )?fails with (.+)/.exec(how) ?? [];
  const added = (): Failing => {
    const fire = arm(`each ${verb} of ${vmid}${node === '' ? '' : ` on ${node}`} fails`);
    return { verb, vmid: Number(vmid), node, error, isAfterWork: runs !== undefined, fire };
  };
  const all = verb === '' ? [] : [...(faults.get(stage) ?? []), added()];
  faults.set(stage, all);
  stage.lab.failTasks(
    (task) =>
      all.find(
        (each) =>
          task.type.slice(2) === each.verb &&
          Number(task.id) % 100_000 === each.vmid &&
          [task.node, ''].includes(each.node),
      ),
    ({ fire }) => fire(),
  );
}

export function takeSnapshot({ lab, clock }: Stage, name = '', vmid = '', ago = ''): void {
  const seconds = Math.floor((clock.now() - (ago === '' ? 0 : parseDuration(ago))) / 1000);
  lab.editConfig(Number(vmid), (text) => {
    const [own = ''] = text.split(/^(?=\[)/m);
    return `${text}\n[${name}]\n${own.trimEnd()}\nsnaptime: ${seconds}\n`;
  });
}

export function fillRootDisk({ lab }: Stage, vmid = '', percent = ''): void {
  const disk = lab.storages.disks.find((each) => each.vmid === Number(vmid));
  assert.ok(disk !== undefined, `${vmid} has no disk`);
  disk.content = { ...disk.content, usedMiB: (disk.sizeMiB * Number(percent)) / 100, isUseAssumed: false };
}

export function writeSteadily({ lab }: Stage, vmid = '', megabytes = ''): void {
  const disk = lab.storages.disks.find((each) => each.vmid === Number(vmid));
  assert.ok(disk !== undefined, `${vmid} has no disk`);
  disk.content = { ...disk.content, writeRate: Number(megabytes) * 1e6 };
}

/** Without a time, the guest ignores the request. */
export function setShutdown({ labs }: Stage, name = '', time = '', serving = ''): void {
  const takesMs = time === '' ? Infinity : parseDuration(time);
  for (const lab of labs.all) lab.setShutdown(name, { takesMs, keepsServing: serving !== '' });
}

/** Presses a button of Proxmox VE's interface, which sends no timeout, and does not wait for its task. */
export async function pressButton(stage: Stage, button = '', which = ''): Promise<void> {
  const { lab, vmid } = stage.labs.withGuest(which);
  const guest = lab.status().containers.find((each) => each.vmid === vmid);
  assert.ok(guest !== undefined, `there is no guest ${vmid}`);
  const verb = button === 'Pause' ? 'suspend' : button.toLowerCase();
  await stage.run(lab.admin('POST', `/nodes/${guest.node}/${guest.type}/${vmid}/status/${verb}`, []));
}

export function fallAsleep({ labs }: Stage, which = ''): void {
  const { lab, vmid } = labs.withGuest(which);
  lab.fallAsleep(vmid);
}

export function startWithoutTask({ labs }: Stage, which = ''): void {
  const { lab, vmid } = labs.withGuest(which);
  lab.startWithoutTask(vmid);
}
