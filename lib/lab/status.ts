/** The actual state of a lab, for `lab status`, scenarios and test assertions. */

import { backupJobs } from './api/storage/backup-jobs.ts';
import { parseConfig } from './guests/config.ts';
import { nameOf } from './guests/kind.ts';
import type { LabStatus } from './types.ts';
import type { World } from './world.ts';

/** Returns the lab's actual state. */
export function statusOf({ cfs, checker, guests, nodes, storages }: World): LabStatus {
  return {
    qdevice: nodes.device,
    nodes: nodes.statuses(),
    containers: cfs.all().map(({ vmid, node }) => {
      const { values } = parseConfig(cfs.read(node, vmid) ?? '');
      const kind = guests.kindOf(vmid);
      const copy = guests.copy(node, vmid);
      const running = copy !== undefined && copy.state !== 'prelaunch';
      const off = nodes.get(node).power === 'off';
      return {
        vmid,
        type: kind,
        node,
        hostname: nameOf(kind, vmid, values),
        state: running ? 'running' : off ? 'off-with-node' : 'stopped',
        onboot: values.get('onboot') === '1',
        tags: (values.get('tags') ?? '').split(';').filter((tag) => tag !== ''),
      };
    }),
    backups: storages.archives.map((archive) => ({
      volid: archive.volid,
      vmid: archive.vmid,
      at: archive.at,
      size: archive.size,
      protected: archive.protected,
      verification: archive.verification,
    })),
    violations: checker.violations,
  };
}

/** Lists everything other than the config that refers to a guest by its vmid. */
export function attachedTo(world: World, vmid: number): string[] {
  const { attached, spec } = world;
  const pool = attached.pools.get(vmid);
  const firewall = attached.firewalls.get(vmid);
  return [
    ...attached.of(vmid).map(({ ugid, roleid }) => `${ugid} has ${roleid}`),
    ...(pool === undefined ? [] : [`in pool ${pool}`]),
    ...(firewall === undefined ? [] : [`firewall ${firewall}`]),
    ...backupJobs(world).flatMap((j) => (j.vmids?.includes(vmid) === true ? [`backup job ${j.id}`] : [])),
    ...(spec.replicated?.includes(vmid) === true ? ['replicated'] : []),
  ];
}
