/** Describes the plan of `init` for `backup.copy`, in lines for a terminal. Pure. */

import { freeBytes } from '../../../decide/backups/keepers.ts';
import { DEFAULT_COPY } from '../../../model/inventory/inventory.ts';
import { listed } from '../../../util/text.ts';
import { formatSize } from '../../../util/units.ts';
import type { NodePlace, Sizing } from '../decide/layout.ts';

/** At the default rate, a move keeps a guest with a larger archive stopped for about ten more minutes. */
const LARGE_BYTES = 10 * 60 * DEFAULT_COPY.bytesPerSecond;

export function sizingLines({ keep, needs }: Sizing, places: readonly NodePlace[]): string[] {
  return [
    ...places.map(({ node, storage, disk, params }) => {
      const where = params === null ? storage : `${storage} (new, in ${params['path'] ?? ''})`;
      return `  ${where} needs about ${formatSize(needs.get(node) ?? 0)} on ${node}, which has ${formatSize(freeBytes(disk))} free`;
    }),
    ...(keep < DEFAULT_COPY.keep ? ['  two archives of each guest do not fit, so one is kept'] : []),
  ];
}

/** Why a backup server on each node would be better; null: every guest fits, and none is large. */
export function largeGuestsText({ fitting, tooLarge }: Sizing): string | null {
  const large = fitting.filter(({ archiveBytes }) => archiveBytes > LARGE_BYTES).map(({ name }) => name);
  const names = tooLarge.map(({ name, archiveBytes }) => `${name} (up to ${formatSize(archiveBytes)})`);
  if (names.length > 0) return `The nodes have no space for the archives of ${listed(names, Infinity)}.`;
  return large.length > 0
    ? `Each backup and each move would copy all of ${listed(large)}. That works, but there is a faster alternative.`
    : null;
}
