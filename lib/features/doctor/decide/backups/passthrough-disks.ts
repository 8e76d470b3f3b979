/**
 * Advice for disks that are passed through to a VM: vzdump copies them whole, often terabytes, unless they have
 * `backup=0`. Pure.
 */

import type { Mount } from '../../../../model/cluster/guest-config.ts';
import { listed, shellWord } from '../../../../util/text.ts';
import { formatSize } from '../../../../util/units.ts';

export interface PassthroughDisks {
  /** `scsi1 (3.6 TiB) and scsi2 (3.6 TiB)` */
  readonly names: string;
  /** The commands that exclude them from backups. */
  readonly commands: readonly string[];
}

/** Null: no backup of the guest contains such a disk. */
export function passthroughDisks(vmid: number, mounts: readonly Mount[]): PassthroughDisks | null {
  const disks = mounts.filter(({ dumped }) => dumped);
  if (disks.length === 0) return null;
  return {
    names: listed(disks.map(({ key, bytes }) => (bytes === null ? key : `${key} (${formatSize(bytes)})`))),
    commands: disks.map(({ key, source, options }) => {
      const rest = Object.entries(options).map(([name, value]) => `${name}=${value}`);
      return `qm set ${vmid} --${key} ${shellWord([source, ...rest, 'backup=0'].join(','))}`;
    }),
  };
}
