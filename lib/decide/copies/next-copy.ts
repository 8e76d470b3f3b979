/**
 * Chooses the epoch and vmid of a guest's next copy. All ProxWarden hosts reach the same result without communicating.
 * Pure.
 */

import { detailOf, guestsAt, lineAt } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { lineageMatchesGuest } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { epochsAfter, poolIndex, vmidOfEpoch } from '../../model/inventory/vmid-pool.ts';
import type { State } from '../../model/state/state.ts';
import { clustersOf, copyVmids, isCopyVmid } from './clusters-and-vmids.ts';

type GuestsView = Pick<ClusterView, 'cluster' | 'guests' | 'details' | 'lineages' | 'nodes'>;

/** The lowest possible epoch of the guest's copy on `vmid` in a cluster; null: none of its copies takes that vmid. */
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
 * The epoch of the next copy, after `highest`. Each epoch maps to a vmid, and is skipped if an older copy or an
 * unrelated guest occupies that vmid. It is not skipped if the occupant may be this very copy, created by another
 * ProxWarden host: Proxmox then refuses the vmid, and that refusal is the mutex between hosts. If all vmids are
 * occupied, the result is the next epoch, and the occupant of its vmid is reported. `outside`: see
 * `vmidsOutside`.
 */
export function nextEpoch(
  guest: ProtectedGuest,
  view: GuestsView | undefined,
  highest: number,
  outside: ReadonlySet<number> = new Set(),
): number {
  if (guest.failover.identity === 'same-vmid') return highest + 1;
  let first: number | null = null;
  for (const epoch of epochsAfter(guest, highest)) {
    first ??= epoch;
    const vmid = vmidOfEpoch(guest, epoch);
    if (outside.has(vmid) && mayBeUsedOutside(guest, vmid)) continue;
    if (view === undefined || !isVmidOccupied(guest, view, vmid, highest)) return epoch;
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
  // Earlier versions cycled through nine vmids, occupied or not. A state that knows any copy would know this one too.
  if (!known && vmids[highest % vmids.length] === vmid) return true;
  for (const epoch of epochsAfter(guest, highest)) {
    const candidate = vmidOfEpoch(guest, epoch);
    if (candidate === vmid) return true;
    if (!isVmidOccupied(guest, view, candidate, highest) && !mayBeUsedOutside(guest, candidate)) return false;
  }
  return false;
}

/** Whether a vmid is taken by a guest that is certainly no copy after `highest`. */
function isVmidOccupied(guest: ProtectedGuest, view: GuestsView, vmid: number, highest: number): boolean {
  if (guest.failover.othersVmids?.includes(vmid) === true) return true;
  return guestsAt(view, vmid).some((ref) => {
    const at = { cluster: view.cluster, node: ref.node, vmid };
    const line = lineAt(view, ref);
    if (line !== undefined)
      return line.container !== guest.name || !lineageMatchesGuest(line, at) || line.epoch <= highest;
    const detail = detailOf(view, ref);
    if (detail !== undefined) return detail.lock !== 'create';
    // On a failed node, an unreadable guest is either an older copy or is reported as a possible later one. On an
    // online node it may be a copy that is being created.
    return !apiResponds(view, ref.node);
  });
}

/**
 * Whether a vmid of the home cluster's pool may also be given to a copy in another cluster: it is in `failover.vmids`,
 * or a guest there derives the same vmids.
 */
function mayBeUsedOutside({ elsewhere, vmidShare }: ProtectedGuest, vmid: number): boolean {
  return Object.values(elsewhere).some(({ vmids }) => vmidShare !== undefined || vmids.includes(vmid));
}

/**
 * Returns, for one of a guest's clusters, the vmids in use in the others. Those clusters share the backup storages,
 * where Proxmox VE groups and prunes by vmid. A job for all guests also backs up stopped ones, so a copy with such a
 * vmid would lose its backups to them. `copies` and the state stand in for clusters that don't respond.
 */
export function vmidsOutside(
  guest: ProtectedGuest,
  { clusters }: Pick<Observation, 'clusters'>,
  { containers }: Pick<State, 'containers'>,
  copies: readonly Pick<Copy, 'cluster' | 'vmid'>[],
): (cluster: string) => ReadonlySet<number> {
  return (cluster) => {
    const others = clustersOf(guest, undefined).filter((other) => other !== cluster);
    const vmids = others.flatMap((other) => [
      ...(clusters[other]?.guests ?? []),
      ...[...copies, ...Object.values(containers).flatMap(({ current }) => current ?? [])].filter(
        (copy) => copy.cluster === other,
      ),
    ]);
    return new Set(vmids.map(({ vmid }) => vmid));
  };
}

/**
 * The vmid for a copy in another cluster that has these guests: the first that is free there and not used `outside`;
 * null: there is none. It is never the original's, to which a failback returns. Two hosts that see different guests may
 * choose different vmids. Both then find two copies with one epoch at the start gate, and neither starts its copy. A
 * move keeps its `planned` vmid, although a deletion may since have freed an earlier one.
 */
export function vmidInOtherCluster(
  guest: ProtectedGuest,
  cluster: string,
  guests: readonly { readonly vmid: number }[],
  outside: ReadonlySet<number>,
  planned?: number,
): number | null {
  const isFree = (vmid: number): boolean =>
    vmid !== guest.vmid && !outside.has(vmid) && !guests.some((g) => g.vmid === vmid);
  const vmids = copyVmids(guest, cluster);
  return vmids.find((vmid) => vmid === planned && isFree(vmid)) ?? vmids.find(isFree) ?? null;
}
