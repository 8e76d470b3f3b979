/** Lists disks that originals and earlier copies have left. Nothing here deletes them. Pure. */

import type { ClusterView } from '../../model/cluster/observation.ts';
import type { ReplicationJob } from '../../model/cluster/replication.ts';
import type { Volume } from '../../model/cluster/storage.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { shellWord } from '../../util/text.ts';
import type { Copies } from '../copies/find-copies.ts';
import { allCopies } from '../copies/find-copies.ts';
import { copyName } from '../copies/names.ts';

export interface OldDisk {
  readonly container: string;
  readonly volume: Volume;
  /** The owner: `belongs to the retired CT 101 on pve1`, or `not referenced by any config`. */
  readonly whose: string;
  /** The command with which an operator inspects the disk on its node. */
  readonly look: string;
  /** What that command shows or hides, and how to undo it; absent: it mounts nothing. */
  readonly afterward?: Advice;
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
        ...(isOfVm
          ? { look: `fdisk -l "$(pvesm path ${volume.volid})"` }
          : named
            ? containerInspection(volume.vmid)
            : volumeInspection(volume.volid, storage?.type ?? 'unknown')),
      },
    ];
  });
}

type Inspection = Pick<OldDisk, 'look' | 'afterward'>;

function containerInspection(vmid: number): Inspection {
  return {
    look: `pct mount ${vmid}`,
    afterward: advice`then run ${shellStep(`pct unmount ${vmid}`, 'none')}, because its lock blocks \`cleanup\``,
  };
}

/** Not /mnt itself, which would hide the node's shares in /mnt/pve. */
const MOUNT_POINT = '/mnt/old-disk';

/**
 * The command for each kind of storage, which writes nothing. After a power cut the ext4 journal is dirty: with `ro`
 * alone, the mount replays it on a logical volume, and fails on an image.
 */
function volumeInspection(volid: string, type: string): Inspection {
  const path = `"$(pvesm path ${shellWord(volid)})"`;
  const mount = (before: string, options: string): Inspection => ({
    look: `${before}mkdir -p ${MOUNT_POINT} && mount -o ${options} ${path} ${MOUNT_POINT}`,
    afterward: advice`that skips the journal, so after a power cut the last changes may be missing or appear damaged; then run ${shellStep(`umount ${MOUNT_POINT}`, 'none')}`,
  });
  if (type === 'zfspool' || volid.endsWith('.subvol')) return { look: `ls ${path}` };
  if (type === 'lvm' || type === 'lvmthin') return mount(`lvchange -ay ${path} && `, 'ro,noload');
  return ['dir', 'nfs', 'cifs', 'btrfs'].includes(type)
    ? mount('', 'ro,noload,loop')
    : { look: `pvesm path ${shellWord(volid)}` };
}
