/** Names copies: `pve1/101@0` in JSON, notes and journals, "CT 101 on pve1" in messages. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { Copy } from '../../model/decision.ts';

/** Identifies a copy in tables and lineage lines: `pve1/101@0`, or `attic/pve1/101@0` from another cluster. */
export function copyKey(
  i: Pick<Copy, 'node' | 'vmid' | 'type' | 'epoch'> & { readonly cluster?: string },
  seenFrom = i.cluster,
): string {
  const where = i.cluster === undefined || i.cluster === seenFrom ? '' : `${i.cluster}/`;
  return `${where}${i.node}/${i.vmid}@${i.epoch}`;
}

/** The copy's display name: `CT 101 on pve1`. */
export function copyName(
  i: Pick<Copy, 'node' | 'vmid' | 'type'> & { readonly cluster?: string },
  seenFrom = i.cluster,
): string {
  return `${guestLabel(i)} on ${i.cluster === undefined || i.cluster === seenFrom ? '' : `${i.cluster}/`}${i.node}`;
}

/** The parts of a copy key, or null. `cluster` null: the cluster in which the key was written. */
export function parseCopyKey(
  key: string,
): { cluster: string | null; node: string; vmid: number; epoch: number } | null {
  const match = /^(?:([^/@\s]+)\/)?([^/@\s]+)\/(\d{3,9})@(\d{1,6})$/.exec(key);
  const [, cluster = null, node, vmid, epoch] = match ?? [];
  if (node === undefined || vmid === undefined || epoch === undefined) return null;
  return { cluster, node, vmid: Number(vmid), epoch: Number(epoch) };
}

/** The copy that a key names in a lineage line of that cluster; null: the key is invalid. */
export function copyOfKey(
  key: string,
  writtenIn: string,
): Pick<Copy, 'cluster' | 'node' | 'vmid' | 'epoch'> | null {
  const parts = parseCopyKey(key);
  return parts && { ...parts, cluster: parts.cluster ?? writtenIn };
}
