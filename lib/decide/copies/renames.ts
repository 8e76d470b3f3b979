/**
 * Recognizes renamed guests. An entry is identified by its cluster and vmid, so a stored name is only a label: the vmids
 * beside it show which entry it refers to now. Pure.
 */

import type { Lineage } from '../../model/copies/lineage.ts';
import type { Inventory, ProtectedGuest } from '../../model/inventory/inventory.ts';
import { POOL_STEP } from '../../model/inventory/vmid-pool.ts';
import { REHEARSAL_GUEST_NAME } from '../../model/rehearsal.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { getOwn } from '../../util/lists.ts';
import { clustersOf, isSameVmid, mayHaveVmid } from './clusters-and-vmids.ts';
import { copyOfKey } from './names.ts';

/** A stored name, and the copy that it was stored for. The notes of a backup name no cluster. */
export type Mark = Pick<Lineage, 'container' | 'vmid'> &
  Partial<Pick<Lineage, 'cluster' | 'supersedes' | 'adopted'>>;

export interface Rename {
  readonly from: string;
  readonly to: string;
}

type Entries = Pick<Inventory, 'guests' | 'removed'>;

/** The present name of a mark's guest. The stored name stays unless it does not fit and exactly one entry does. */
export function presentName({ guests, removed = [] }: Entries, mark: Mark): string {
  const { container, cluster, vmid } = mark;
  const named = [getOwn(guests, container), ...removed.filter(({ name }) => name === container)].filter(
    (guest) => guest !== undefined,
  );
  // An operator may have put the vmid of a copy into the entry.
  const isRelated = (guest: ProtectedGuest): boolean =>
    guest.cluster === cluster && guest.vmid >= POOL_STEP && guest.vmid % POOL_STEP === vmid % POOL_STEP;
  if (container === REHEARSAL_GUEST_NAME || named.some((guest) => fits(guest, mark) || isRelated(guest)))
    return container;
  const all = [...Object.values(guests), ...removed].filter((guest) => fits(guest, mark));
  // Guests of two stand-alone nodes may have the same vmid, and so have the same vmids for their standbys.
  const [only, second] =
    all.length > 1
      ? all.filter(({ standby }) => standby !== undefined && standby.target.cluster === cluster)
      : all;
  return only === undefined || second !== undefined ? container : only.name;
}

function fits(guest: ProtectedGuest, { cluster, vmid, supersedes = '', adopted }: Mark): boolean {
  const replaced = copyOfKey(supersedes, cluster ?? guest.cluster);
  if (adopted === undefined && replaced?.epoch === 0) return isSameVmid(replaced, guest);
  return clustersOf(guest, undefined).some(
    (one) =>
      one === (cluster ?? one) &&
      (adopted === undefined ? mayHaveVmid(guest, one, vmid) : adopted === guest.vmid),
  );
}

function markOf(container: string, { current, known }: GuestState): Mark | null {
  if (current === null) return null;
  return { ...(known?.line?.epoch === current.epoch ? known.line : {}), ...current, container };
}

/** The records of the state whose guests have another name in the inventory. */
export function pendingRenames({ guests }: Entries, { containers }: Pick<State, 'containers'>): Rename[] {
  return Object.entries(containers).flatMap(([from, record]) => {
    const mark = markOf(from, record);
    const to = mark === null ? from : presentName({ guests }, mark);
    return to === from || to === record.notRenamedTo ? [] : [{ from, to }];
  });
}

/**
 * The next step. It never takes the name of another guest's record, so it is safe to repeat. Such a record first moves
 * aside to `NAME-VMID`, which also resolves swapped names.
 */
export function nextRename(inventory: Entries, state: Pick<State, 'containers'>): Rename | undefined {
  const pending = pendingRenames(inventory, state);
  const occupant = ({ to }: Rename): Mark | null => {
    const [record, guest] = [getOwn(state.containers, to), inventory.guests[to]];
    const mark = record === undefined ? null : markOf(to, record);
    return mark === null || (guest !== undefined && fits(guest, mark)) ? null : mark;
  };
  const next = pending.find((rename) => occupant(rename) === null) ?? pending[0];
  const other = next === undefined ? null : occupant(next);
  if (other === null) return next;
  let to = other.container;
  while (Object.hasOwn(state.containers, to) || Object.hasOwn(inventory.guests, to)) to += `-${other.vmid}`;
  return { from: other.container, to };
}
