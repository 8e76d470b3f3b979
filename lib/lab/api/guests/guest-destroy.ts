/** DELETE of a guest, for both kinds. */

import { parseProperties } from '../../guests/config.ts';
import { mountsOf } from '../../guests/container/restore-disks.ts';
import { configPath, KINDS, type Kind } from '../../guests/kind.ts';
import { drivesOf, unusedOf } from '../../guests/vm/vm-disks.ts';
import { TaskFailure } from '../../tasks.ts';
import type { Worker } from '../../tasks.ts';
import { ApiError } from '../http.ts';
import type { Call } from '../route.ts';

/** The checks that Proxmox makes before it starts a task. */
export function demandDestroyable({ world, node, params }: Call, kind: Kind): void {
  const vmid = params.vmid();
  const { word } = KINDS[kind];
  const { values } = world.guests.config(node, vmid, kind).config;
  if (values.get('protection') === '1')
    throw new ApiError(500, `can't remove ${word} ${vmid} - protection mode enabled`);
  const lock = values.get('lock');
  // For a VM, the task reports the lock.
  if (lock !== undefined && kind === 'lxc') throw new ApiError(500, `CT is locked (${lock})`);
  if (params.flag('purge')) return;
  if (world.ha.managing(vmid) !== undefined)
    throw new ApiError(
      500,
      `unable to remove ${word} ${vmid} - used in HA resources and purge parameter not set.`,
    );
  if (world.spec.replicated?.includes(vmid) === true)
    throw new ApiError(
      500,
      `There is a replication job '${vmid}-0' for guest '${vmid}' - Please remove that first.`,
    );
}

/**
 * Deletes the disks first and the config last: without quorum, the disks are gone and the config stays
 * (docs/dev/proxmox.md, “Data loss hazards”).
 */
export async function runDestroy({ world, node, params }: Call, worker: Worker, kind: Kind): Promise<void> {
  const { guests, storages, ha, nodes } = world;
  const vmid = params.vmid();
  const { word, ha: prefix } = KINDS[kind];
  const before = guests.workerConfig(node, vmid, kind);
  const lock = before.values.get('lock');
  if (lock !== undefined) throw new TaskFailure(`${word} is locked (${lock})`);
  await worker.sleep(500);
  if (guests.copy(node, vmid) !== undefined)
    throw new TaskFailure(
      kind === 'lxc'
        ? `unable to destroy CT ${vmid} - container is running`
        : `VM ${vmid} is running - destroy failed`,
    );
  for (const [, value] of [...mountsOf(before), ...drivesOf(before), ...unusedOf(before)]) {
    const volid = parseProperties(value).get('') ?? '';
    if (!/^[^/:]+:(?!iso\/)/.test(volid)) continue;
    if (!storages.removeDisk(volid, node) && kind === 'lxc')
      worker.log(`disk image '${storages.pathOf(volid)}' does not exist`);
  }
  if (params.flag('destroy-unreferenced-disks'))
    for (const { volid } of storages.disks.filter((disk) => disk.vmid === vmid))
      storages.removeDisk(volid, node);
  await nodes.settled(node);
  if (!nodes.quorate(node))
    throw new TaskFailure(
      `unable to open file '/etc/pve/${configPath(kind, node, vmid)}.tmp.${worker.task.pid}' - Permission denied`,
    );
  world.attached.removed(vmid);
  if (params.flag('purge')) {
    worker.log(`purging ${word} ${vmid} from related configurations..`);
    if (ha.resources.has(`${prefix}:${vmid}`)) {
      ha.remove(`${prefix}:${vmid}`);
      ha.purge(`${prefix}:${vmid}`);
      worker.log(`NOTE: removed ${word} ${vmid} from HA resource configuration.`);
    }
  }
  world.cfs.remove(node, vmid);
  world.core.event(`${node}: ${word} ${vmid} (${before.values.get(KINDS[kind].name) ?? ''}) destroyed`);
}
