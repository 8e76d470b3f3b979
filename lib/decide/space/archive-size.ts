/** Estimates the size of a guest's next archive. Pure. */

import type { BackupView } from '../../model/cluster/storage.ts';
import { isPbsSnapshot } from '../../model/cluster/volid.ts';

/** A guest may grow by this factor between two backups. */
export const GROWTH_FACTOR = 1.2;
/** Until a guest has an archive, this share of its data stands in for it. */
const ARCHIVE_SHARE = 0.5;

/** The size of the copy's newest archive; undefined: it has none. A backup server lists other sizes. */
export function lastArchiveBytes(backups: readonly BackupView[], vmid: number): number | undefined {
  return backups
    .filter((each) => each.vmid === vmid && each.unfinished === null && !isPbsSnapshot(each.volid))
    .toSorted((a, b) => b.at - a.at)[0]?.size;
}

/**
 * From the size of the last archive, or else from the guest's data. A write that is watched needs the `likely` size, and
 * any other the `most`. With neither fact, nothing is known to be needed.
 */
export function nextArchiveBytes(
  last: number | undefined,
  data: number | null | undefined,
): { readonly likely: number; readonly most: number } {
  return last === undefined
    ? { likely: (data ?? 0) * ARCHIVE_SHARE, most: data ?? 0 }
    : { likely: last, most: last * GROWTH_FACTOR };
}
