/** Displays the copy keys in rows that are also printed as JSON. Pure. */

import { copyName, parseCopyKey } from '../../decide/copies/names.ts';
import type { GuestRef } from '../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';

/** `pve2/1000101@1` as `CT 1000101 on pve2`; null if `key` is not a copy key. A key lacks the guest's `type`. */
export function copyKeyName(key: string, { type }: Pick<GuestRef, 'type'>): string | null {
  const copy = parseCopyKey(key);
  if (copy === null) return null;
  const { cluster, node, vmid } = copy;
  return copyName({ node: cluster === null ? node : nodeKey({ cluster, node }), vmid, type });
}
