/**
 * Chooses the epoch and vmid of a container's next copy. All runners come to the same result without talking to each
 * other. Pure.
 */
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { detailOf, guestsAt, lineagesAt } from '../../model/cluster/guest-lookup.ts';
import { lineageMatchesGuest } from '../../model/copies/lineage.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { epochsAfter, poolIndex, vmidOfEpoch } from '../../model/inventory/vmid-pool.ts';
import { copyVmids, isCopyVmid } from './clusters-and-vmids.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';

type GuestsView = Pick<ClusterView, 'cluster' | 'guests' | 'details' | 'lineages' | 'nodes'>;

/** The lowest epoch that the container's copy on a cluster's `vmid` can have; null: no copy of it takes that vmid. */
export function lowestEpochOf(guest: ProtectedGuest, cluster: string, vmid: number): number | null {
  if (cluster !== guest.cluster) return isCopyVmid(guest, cluster, vmid) ? 1 : null;
  if (vmid === guest.vmid) return 0;
  const index = poolIndex(guest, vmid);
  return index === null ? null : index + 1;
}

/** The vmid that the copy of `epoch` takes over from `current`. */
export function nextVmid(guest: ProtectedGuest, current: Pick<Copy, 'vmid' | 'type'>, epoch: number): number {
  return guest.failover.identity === 'same-vmid' ? current.vmid : vmidOfEpoch(guest, epoch);
}

/**
 * The epoch of the next copy, after `highest`. Each epoch has its vmid, so an epoch is skipped if an older copy or a
 * stranger holds that vmid. It is not skipped if the holder may be that very copy, made by another runner: Proxmox
 * then refuses the vmid, and that refusal is the mutex that all runners share. When all vmids are held, the result is
 * the next epoch, and people are told who holds its vmid.
 */
export function nextEpoch(guest: ProtectedGuest, view: GuestsView | undefined, highest: number): number {
  if (guest.failover.identity === 'same-vmid') return highest + 1;
  let first: number | null = null;
  for (const epoch of epochsAfter(guest, highest)) {
    first ??= epoch;
    if (view === undefined || !isVmidOccupied(guest, view, vmidOfEpoch(guest, epoch), highest)) return epoch;
  }
  return first ?? highest + 1;
}

/** How many more copies can find a free vmid now; counted up to `enough`. */
export function freeVmidCount(
  guest: ProtectedGuest,
  view: GuestsView,
  highest: number,
  enough: number,
): number {
  let free = 0;
  for (const epoch of epochsAfter(guest, highest)) {
    if (!isVmidOccupied(guest, view, vmidOfEpoch(guest, epoch), highest)) free += 1;
    if (free === enough) break;
  }
  return free;
}

/** Whether a copy after `highest` could have taken this vmid: by the rule above, or by that of earlier versions. */
export function mayBeLaterCopyVmid(
  guest: ProtectedGuest,
  view: GuestsView,
  { vmid, highest, known }: { vmid: number; highest: number; known: boolean },
): boolean {
  const { vmids } = guest.failover;
  // Earlier versions took nine vmids in turn, whatever was there. If the state knows copies, it would know this one,
  // too.
  if (!known && vmids[highest % vmids.length] === vmid) return true;
  for (const epoch of epochsAfter(guest, highest)) {
    const candidate = vmidOfEpoch(guest, epoch);
    if (candidate === vmid) return true;
    if (!isVmidOccupied(guest, view, candidate, highest)) return false;
  }
  return false;
}

/** Whether a vmid is taken by a guest that is certainly no copy after `highest`. */
function isVmidOccupied(guest: ProtectedGuest, view: GuestsView, vmid: number, highest: number): boolean {
  if (guest.failover.othersVmids?.includes(vmid) === true) return true;
  return guestsAt(view, vmid).some((ref) => {
    const at = { cluster: view.cluster, node: ref.node, vmid };
    const line = lineagesAt(view, vmid).find((l) => l.node === ref.node)?.line;
    if (line !== undefined)
      return line.container !== guest.name || !lineageMatchesGuest(line, at) || line.epoch <= highest;
    const detail = detailOf(view, ref);
    if (detail !== undefined) return detail.lock !== 'create';
    // If the node is dead, an unreadable guest is an older copy, or people are told that it may be a later one. On a
    // living node it may be in the making.
    return !apiResponds(view, ref.node);
  });
}

/**
 * The vmid for a copy in another cluster with these guests: the first free one, the container's own before others;
 * null: none of its vmids is free there. Two runners that see different guests may choose different vmids. Then both
 * find two copies of one epoch at the start gate, and neither starts.
 */
export function vmidInOtherCluster(
  guest: ProtectedGuest,
  cluster: string,
  guests: readonly { readonly vmid: number }[],
): number | null {
  return copyVmids(guest, cluster).find((vmid) => !guests.some((g) => g.vmid === vmid)) ?? null;
}
