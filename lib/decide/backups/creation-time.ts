/** Determines a backup's creation time when the nodes are in different time zones. Pure. */

import type { ClusterView } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { isPbsSnapshot } from '../../model/cluster/volid.ts';

/**
 * When the backup was created, epoch ms. Proxmox VE parses the time from the file name, which is in the local time of
 * the creating node, but interprets it in the time zone of the listing node (`lister`). If either zone is unknown, the
 * listed time is kept. Snapshots on a backup server are named in UTC.
 */
export function backupCreatedAt(
  { volid, vmid, at }: Pick<BackupView, 'volid' | 'vmid' | 'at'>,
  { guests, nodes }: Pick<ClusterView, 'guests' | 'nodes'>,
  lister: string,
): number {
  const maker = guests.find((g) => g.vmid === vmid)?.node;
  const zoneOf = (name: string | undefined): string | undefined =>
    nodes.find((n) => n.name === name)?.version?.zone;
  const [made, listed] = [zoneOf(maker), zoneOf(lister)];
  if (isPbsSnapshot(volid) || made === undefined || listed === undefined || made === listed) return at;
  const [east, here] = [offsetMs(made, at), offsetMs(listed, at)];
  return east === null || here === null ? at : at - (east - here);
}

/** How far (ms) the clocks of a zone are ahead of UTC at that time; null: the zone is not known. */
function offsetMs(timeZone: string, at: number): number | null {
  try {
    const parts = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' }).formatToParts(
      at,
    );
    const text = parts.find(({ type }) => type === 'timeZoneName')?.value ?? '';
    const [, sign, hours = '0', minutes = '0'] = /^GMT(?:([+-])(\d\d):(\d\d))?/.exec(text) ?? [];
    return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}
