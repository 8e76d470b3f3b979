/** Lists the disks that earlier copies left on the nodes' storages, with commands to inspect them. */

import type { OldDisk } from '../../decide/leftovers/old-disks.ts';
import { textOf } from '../../util/advice.ts';
import { formatAgo, formatSize } from '../../util/units.ts';

/** `problems`: why some storages could not be read. */
export function diskLines(disks: readonly OldDisk[], problems: readonly string[], now: number): string[] {
  if (disks.length === 0)
    return [
      problems.length === 0
        ? 'no leftover disks of earlier copies'
        : 'no leftover disks of earlier copies found, but some disks could not be listed',
    ];
  return disks.flatMap(({ container, volume: { node, volid, size, at }, whose, look, afterward }) => [
    `${container}: ${volid} on ${node}, ${formatSize(size)}${at === null ? '' : `, created ${formatAgo(at, now)}`}, ${whose}`,
    `  to inspect it on ${node}: ${look}`,
    ...(afterward === undefined ? [] : [`  ${textOf(afterward)}`]),
  ]);
}
