/** The one exception to invariant 2 for archives: what ProxWarden may delete unasked with `backup.copy`. */

import type { Archive, Write } from '../../../lib/lab/storage/storage.ts';

const OURS =
  /\(copied from \S+ by ProxWarden\)$|^ProxWarden: \S+ epoch \d+, (by hand|nightly|before a failover|of a new copy),/;

const isOnNodeStorage = ({ storage }: Archive): boolean => storage.startsWith('proxwarden-');

function descendsFrom(write: Write | undefined, earlier: Write | undefined): boolean {
  for (let each = write; each !== undefined; each = each.before) if (each === earlier) return true;
  return earlier === undefined;
}

/** ProxWarden has copied or made it, on a node's own storage. */
export function isOwnArchive(volid: string, archives: readonly Archive[]): boolean {
  return archives.some((each) => each.volid === volid && isOnNodeStorage(each) && OURS.test(each.notes));
}

/**
 * ProxWarden has copied or made it, and an intact archive has all of its writes and would survive the guest's node, or
 * is on the same storage.
 * `running`: the guests that run now.
 */
export function isSurplusArchive(
  volid: string,
  archives: readonly Archive[],
  running: readonly { readonly vmid: number; readonly node: string }[],
): boolean {
  const own = archives.find((archive) => archive.volid === volid);
  if (own === undefined || !isOwnArchive(volid, archives)) return false;
  return archives.some(
    (other) =>
      other !== own &&
      isOnNodeStorage(other) &&
      other.truncated === false &&
      other.content.identity === own.content.identity &&
      other.at >= own.at &&
      (other.storage === own.storage ||
        !running.some(({ vmid, node }) => vmid === other.vmid && node === other.node)) &&
      [...(own.written ?? [])].every(([key, write]) => descendsFrom(other.written?.get(key), write)),
  );
}
