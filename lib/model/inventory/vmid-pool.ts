/**
 * The vmids that a guest's copies take in its own cluster, by epoch: first its explicit list (`failover.vmids`), then
 * those derived from its vmid. CT 101 has 1000101 … 9000101, 11000101 … and so on: 899 vmids, for as many moves. They
 * need not be listed, because a vmid's owner can be computed, even with ten thousand guests. Pure.
 */

import type { ProtectedGuest } from './inventory.ts';

/** The distance between derived vmids, so that a vmid modulo this is that of the original. */
export const POOL_STEP = 1_000_000;
/** Every tenth step is skipped: those are the vmids of other clusters' copies (inventory/resolve/vmids.ts). */
const REMOTE_STEP_INTERVAL = 10;
const LAST_STEP = 998;
const DERIVED_VMID_COUNT = LAST_STEP - Math.floor(LAST_STEP / REMOTE_STEP_INTERVAL);
/** A resolved entry has this many vmids. */
const STORED_VMID_COUNT = 9;

type Owner = Pick<ProtectedGuest, 'vmid' | 'failover'>;

/** The first vmids that derive from an original's. They are `failover.vmids` if the inventory has no list. */
export function derivedVmids(vmid: number): number[] {
  return Array.from({ length: STORED_VMID_COUNT }, (_, index) => (index + 1) * POOL_STEP + vmid);
}

/** Whether the guest's vmids derive from its own. A list that equals the default counts as the default. */
export function usesDerivedVmids({ vmid, failover: { vmids } }: Owner): boolean {
  return (
    vmid < POOL_STEP &&
    vmids.length === STORED_VMID_COUNT &&
    vmids.every((candidate, index) => candidate === (index + 1) * POOL_STEP + vmid)
  );
}

/** The index of a vmid among those derived from its original's, from 0; null: it is not a derived vmid. */
export function derivedIndex(vmid: number): number | null {
  const step = Math.floor(vmid / POOL_STEP);
  return step < 1 || step > LAST_STEP || step % REMOTE_STEP_INTERVAL === 0
    ? null
    : step - 1 - Math.floor(step / REMOTE_STEP_INTERVAL);
}

/** The number of vmids in the guest's explicit list. */
function explicitVmidCount(guest: Owner): number {
  return usesDerivedVmids(guest) ? 0 : guest.failover.vmids.length;
}

/** How many copies can be created before a vmid is reused. */
export function poolSize(guest: Owner): number {
  const { vmid, failover } = guest;
  return failover.vmids.length === 0
    ? 0
    : explicitVmidCount(guest) + (vmid < POOL_STEP ? DERIVED_VMID_COUNT : 0);
}

/** The index of a vmid in the guest's pool, from 0; null: no copy of the guest takes it. */
export function poolIndex(guest: Owner, vmid: number): number | null {
  const { vmids, othersVmids = [] } = guest.failover;
  if (vmid % POOL_STEP !== guest.vmid && !vmids.includes(vmid)) return null;
  const first = explicitVmidCount(guest);
  const place = vmids.slice(0, first).indexOf(vmid);
  if (place !== -1) return place;
  const index =
    vmids.length > 0 && vmid % POOL_STEP === guest.vmid && !othersVmids.includes(vmid)
      ? derivedIndex(vmid)
      : null;
  return index === null ? null : first + index;
}

/** The vmid of the copy of `epoch` (from 1), the same on every ProxWarden host. Throws RangeError for an empty pool. */
export function vmidOfEpoch(guest: Owner, epoch: number): number {
  const size = poolSize(guest);
  if (size === 0) throw new RangeError('there are no failover vmids');
  const place = (epoch - 1) % size;
  const index = place - explicitVmidCount(guest);
  return index < 0
    ? (guest.failover.vmids[place] ?? 0)
    : (index + 1 + Math.floor(index / (REMOTE_STEP_INTERVAL - 1))) * POOL_STEP + guest.vmid;
}

/**
 * Epochs after `highest`, one for each vmid, in the order in which the vmids are tried. Explicit vmids always come
 * first.
 */
export function* epochsAfter(guest: Owner, highest: number): Generator<number> {
  const size = poolSize(guest);
  const first = explicitVmidCount(guest);
  const named = Array.from({ length: first }, (_, index) => {
    const ahead = (index - highest) % size;
    return highest + 1 + (ahead < 0 ? ahead + size : ahead);
  });
  yield* named.toSorted((a, b) => a - b);
  for (let epoch = highest + 1; epoch <= highest + size; epoch += 1)
    if ((epoch - 1) % size >= first) yield epoch;
}

/**
 * Sorts vmids so that guests with the same original vmid prefer different ones. Proxmox VE prunes by vmid, so the
 * backup job of one node would delete the backups of an equal vmid on another node. `placeOf`: a vmid's place in its
 * series, from 0.
 */
export function ownShareFirst(
  vmids: readonly number[],
  share: ProtectedGuest['vmidShare'],
  placeOf: (vmid: number) => number,
): readonly number[] {
  if (share === undefined) return vmids;
  const isOwn = (vmid: number): boolean => placeOf(vmid) % share.count === share.index;
  return [...vmids.filter(isOwn), ...vmids.filter((vmid) => !isOwn(vmid))];
}
