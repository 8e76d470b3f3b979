/** Lists the disks that earlier copies left on the nodes' storages, with commands to inspect them. */
import type { OldDisk } from '../../decide/leftovers/old-disks.ts';
import { formatAgo, formatSize } from '../../util/units.ts';

/** `problems`: why some storages could not be read. */
export function diskLines(disks: readonly OldDisk[], problems: readonly string[], now: number): string[] {
  if (disks.length === 0)
    return [
      problems.length === 0
        ? 'no disks of earlier copies are left'
        : 'no disks of earlier copies were found, but not all disks can be seen',
    ];
  return disks.flatMap(({ container, volume: { node, volid, size, at }, whose, look }) => [
    `${container}: ${volid} on ${node}, ${formatSize(size)}${at === null ? '' : `, made ${formatAgo(at, now)}`}, ${whose}`,
    `  to look into it, on ${node}: ${look}`,
  ]);
}
