/** Lists disks that originals and earlier copies have left. Nothing here deletes them. Pure. */

import type { ClusterView } from '../../model/cluster/observation.ts';
import type { ReplicationJob } from '../../model/cluster/replication.ts';
import type { Volume } from '../../model/cluster/storage.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { shellWord } from '../../util/text.ts';
import type { Copies } from '../copies/find-copies.ts';
import { allCopies } from '../copies/find-copies.ts';
import { copyName } from '../copies/names.ts';

export interface OldDisk {
  readonly container: string;
  readonly volume: Volume;
  /** The owner: `belongs to the retired CT 101 on pve1`, or `not referenced by any config`. */
  readonly whose: string;
  /** The command with which an operator inspects the disk on its node, without writing to it. */
  readonly look: string;
}

/** The guest's volumes that belong neither to the current copy nor to one that is being created. */
export function oldDisks(
  guest: ProtectedGuest,
  view: ClusterView,
  copies: Copies,
  volumes: readonly Volume[],
  jobs: readonly ReplicationJob[],
): OldDisk[] {
  const all = allCopies(copies).filter((i) => i.cluster === view.cluster);
  const isOfVm = copies.current?.type === 'qemu';
  return volumes.flatMap((volume): OldDisk[] => {
    const storage = view.storages.find((s) => s.storage === volume.storage && s.node === volume.node);
    const ref = view.guests.find(
      (g) => g.vmid === volume.vmid && (g.node === volume.node || storage?.shared === true),
    );
    // A replica has the volid of its original, and no config on its node.
    const isReplica = jobs.some(
      ({ vmid, source, target }) => vmid === volume.vmid && [source, target].includes(volume.node),
    );
    if (ref === undefined && isReplica && storage?.type === 'zfspool') return [];
    const detail = view.details.find((d) => d.vmid === ref?.vmid && d.node === ref.node);
    // A config that can't be read may name the volume.
    if (ref !== undefined && detail === undefined) return [];
    const { mounts = [], unused = [] } = detail?.config ?? {};
    const named = [...mounts, ...unused].some(({ source }) => source === volume.volid);
    const owner = all.find((i) => i.vmid === ref?.vmid && i.node === ref.node);
    // The volume belongs to another guest, or to a copy that is or will be in service.
    if (named && (owner === undefined || !copies.superseded.includes(owner))) return [];
    return [
      {
        container: guest.name,
        volume,
        whose:
          named && owner !== undefined
            ? `belongs to the retired ${copyName(owner, guest.cluster)}`
            : 'not referenced by any config',
        look: isOfVm
          ? `fdisk -l "$(pvesm path ${volume.volid})"`
          : named
            ? `pct mount ${volume.vmid}`
            : inspectCommand(volume.volid, storage?.type ?? 'unknown'),
      },
    ];
  });
}

/** The command for each kind of storage (pvesm knows where a volume is; unmeasured for all but directories). */
function inspectCommand(volid: string, type: string): string {
  const path = `"$(pvesm path ${shellWord(volid)})"`;
  switch (type) {
    case 'lvm':
    case 'lvmthin':
      return `lvchange -ay ${path} && mount -o ro ${path} /mnt`;
    case 'zfspool':
      return `ls ${path}`;
    case 'dir':
    case 'nfs':
    case 'cifs':
    case 'btrfs':
      return `mount -o ro,loop ${path} /mnt`;
    default:
      return `pvesm path ${shellWord(volid)}`;
  }
}
