/**
 * Proxmox VE does not verify that a directory which is marked as shared is mounted. A node that has lost the mount lists
 * the directory below it, which has only the backups of its own guests. Read-only.
 */

import type { ClusterView } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import type { PveReads } from '../../pve/api.ts';
import { orUnknown } from '../../util/errors.ts';

interface Listing {
  readonly node: string;
  readonly listed: readonly BackupView[];
}

interface Input {
  readonly api: Pick<PveReads, 'backups'>;
  readonly view: ClusterView;
  readonly storage: string;
  /** The vmids whose backups are needed. */
  readonly wanted: ReadonlySet<number>;
  readonly signal?: AbortSignal | undefined;
}

/** Returns `first`, unless it lacks the backups of other nodes' guests and one of `nodes` has them. */
export async function findShareListing(
  { api, view, storage, wanted, signal }: Input,
  first: Listing,
  nodes: readonly string[],
): Promise<Listing & { readonly unmountedOn: readonly string[] }> {
  const isElsewhere = (vmid: number, node: string): boolean =>
    view.guests.some((guest) => guest.vmid === vmid && guest.node !== node);
  const showsShare = ({ node, listed }: Listing): boolean =>
    listed.some(({ vmid }) => isElsewhere(vmid, node));
  const isInDoubt =
    view.storages.some((each) => each.storage === storage && each.shared && each.type === 'dir') &&
    [...wanted].some((vmid) => isElsewhere(vmid, first.node)) &&
    !showsShare(first);
  const doubted = [first];
  for (const node of isInDoubt ? nodes.slice(nodes.indexOf(first.node) + 1) : []) {
    const listed = await orUnknown(api.backups(node, storage, { signal }), signal);
    if (listed === undefined) continue;
    const isApart = (other: Listing): boolean =>
      !other.listed.some(({ volid }) => listed.some((each) => each.volid === volid));
    if (!isApart(first)) break;
    if (showsShare({ node, listed }))
      return { node, listed, unmountedOn: doubted.filter(isApart).map((each) => each.node) };
    doubted.push({ node, listed });
  }
  return { ...first, unmountedOn: [] };
}
