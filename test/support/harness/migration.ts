/** The steps in which an operator migrates a guest through Proxmox VE. */

import type { Stage } from './stage.ts';

const PATIENCE_SECONDS = 7200;

function request({ lab }: Stage, vmid: number, target: string): Promise<string> {
  const guest = lab.status().containers.find((candidate) => candidate.vmid === vmid);
  if (guest === undefined) throw new Error(`the lab has no guest ${vmid}`);
  const [kind, ...mode] =
    guest.type === 'qemu' ? ['qemu', 'online=1', 'with-local-disks=1'] : ['lxc', 'restart=1'];
  return lab.admin('POST', `/nodes/${guest.node}/${kind}/${vmid}/migrate`, [`target=${target}`, ...mode]);
}

/** Migrates a guest and waits for the end, unless `background` is given. Throws if the migration fails. */
export async function migrate(stage: Stage, vmid = '', target = '', background = ''): Promise<void> {
  const answer = await stage.run(request(stage, Number(vmid), target));
  if (background !== '') return;
  const [upid = '', node = ''] = /UPID:([^:]+):[^"]+/.exec(answer) ?? [];
  for (let second = 0; second < PATIENCE_SECONDS; second += 1) {
    const status = await stage.run(stage.lab.admin('GET', `/nodes/${node}/tasks/${upid}/status`, []));
    if (status.includes('"exitstatus":"OK"')) return;
    if (status.includes('"exitstatus"')) throw new Error(`the migration of ${vmid} failed: ${status}`);
    await stage.clock.advance(1_000);
  }
  throw new Error(`the migration of ${vmid} does not end`);
}

/** For random stories: starts to migrate the copy of a guest that serves, if there is one and Proxmox VE accepts it. */
export async function migrationOf(stage: Stage, name = '', target = ''): Promise<void> {
  const copy = stage.lab
    .running()
    .find((runningCopy) => runningCopy.hostname === name && runningCopy.services.some(({ up }) => up));
  if (copy === undefined || !stage.lab.status().containers.some(({ vmid }) => vmid === copy.vmid)) return;
  // The target may be the source, or the node may be out of reach or without quorum.
  await stage.run(request(stage, copy.vmid, target).catch(() => undefined));
}
