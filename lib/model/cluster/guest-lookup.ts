/** Finds guests, their details and their lineage lines, without scanning the whole view for each guest. Pure. */

import { groupBy } from '../../util/lists.ts';
import type { Lineage } from '../copies/lineage.ts';
import { POOL_STEP } from '../inventory/vmid-pool.ts';
import type { ClusterView, GuestDetail, GuestView, Observation } from './observation.ts';
import type { BackupView } from './storage.ts';

/** Up to this length, a search through a list is faster than an index. */
const LINEAR_SEARCH_MAX = 32;

/** Finds the elements of a list by a key. The index is kept with the list, which never changes. */
class ListIndex<T, Key> {
  readonly #keyOf: (element: T) => Key;
  readonly #indices = new WeakMap<readonly T[], ReadonlyMap<Key, readonly T[]>>();

  constructor(keyOf: (element: T) => Key) {
    this.#keyOf = keyOf;
  }

  at(list: readonly T[], key: Key): readonly T[] {
    if (list.length <= LINEAR_SEARCH_MAX) return list.filter((element) => this.#keyOf(element) === key);
    let index = this.#indices.get(list);
    if (index === undefined) {
      index = groupBy(list, this.#keyOf);
      this.#indices.set(list, index);
    }
    return index.get(key) ?? [];
  }
}

type LineageEntry = ClusterView['lineages'][number];

const guests = new ListIndex(({ vmid }: GuestView) => vmid);
const details = new ListIndex(({ vmid }: GuestDetail) => vmid);
const lineages = new ListIndex(({ vmid }: LineageEntry) => vmid);
const lineagesByName = new ListIndex(({ line }: LineageEntry) => line.container);
const backupsByLineageName = new ListIndex(({ archived }: BackupView) => archived?.lineage?.container);
const guestsByOriginalVmid = new ListIndex(({ vmid }: GuestView) => vmid % POOL_STEP);
const detailsByOriginalVmid = new ListIndex(({ vmid }: GuestDetail) => vmid % POOL_STEP);

/** Guests with this vmid: at most one, unless the list combines reads from different times. */
export function guestsAt(view: Pick<ClusterView, 'guests'>, vmid: number): readonly GuestView[] {
  return guests.at(view.guests, vmid);
}

/** The details that were read of guests with this vmid, on whichever node they are. */
export function detailsAt(view: Pick<ClusterView, 'details'>, vmid: number): readonly GuestDetail[] {
  return details.at(view.details, vmid);
}

/** Guests whose vmids derive from the same original vmid as this one, the original included. */
export function guestsInVmidFamily(view: Pick<ClusterView, 'guests'>, vmid: number): readonly GuestView[] {
  return guestsByOriginalVmid.at(view.guests, vmid % POOL_STEP);
}

/** The details that were read of guests whose vmids derive from the same original vmid as this one. */
export function detailsInVmidFamily(
  view: Pick<ClusterView, 'details'>,
  vmid: number,
): readonly GuestDetail[] {
  return detailsByOriginalVmid.at(view.details, vmid % POOL_STEP);
}

/** The details that were read of the guest at this place; undefined: nothing was read. */
export function detailOf(
  view: Pick<ClusterView, 'details'> | undefined,
  { node, vmid }: { readonly node: string; readonly vmid: number },
): GuestDetail | undefined {
  return view === undefined ? undefined : detailsAt(view, vmid).find((d) => d.node === node);
}

/** The details that were read of a copy, in whichever cluster it is. */
export function detailOfCopy(
  observation: Pick<Observation, 'clusters'>,
  copy: { readonly cluster: string; readonly node: string; readonly vmid: number },
): GuestDetail | undefined {
  return detailOf(observation.clusters[copy.cluster], copy);
}

/** The lineage lines in the notes of guests of this vmid. */
export function lineagesAt(view: Pick<ClusterView, 'lineages'>, vmid: number): ClusterView['lineages'] {
  return lineages.at(view.lineages, vmid);
}

/** The lineage lines that name this protected guest. */
export function lineagesNaming(view: Pick<ClusterView, 'lineages'>, name: string): ClusterView['lineages'] {
  return lineagesByName.at(view.lineages, name);
}

/** The backups whose archived lineage line names this protected guest. */
export function backupsNaming(
  { backups }: Pick<Observation, 'backups'>,
  name: string,
): readonly BackupView[] {
  return backupsByLineageName.at(backups, name);
}

type GuestList = Pick<ClusterView, 'guests'> | undefined;
type ListedGuest = Pick<GuestView, 'node' | 'vmid'>;

/** The cluster list's entry for the guest at this place; undefined: it is not listed there. */
export function listedAt(view: GuestList, { node, vmid }: ListedGuest): GuestView | undefined {
  return view && guestsAt(view, vmid).find((guest) => guest.node === node);
}

/** The lineage line of the guest at this place; undefined: it has none, or it was not read. */
export function lineAt(
  view: Pick<ClusterView, 'lineages'> | undefined,
  { node, vmid }: ListedGuest,
): Lineage | undefined {
  return view && lineages.at(view.lineages, vmid).find((entry) => entry.node === node)?.line;
}

/** Bytes of memory that a guest uses, from the cluster's resource list; null: not running, or not reported. */
export function memoryUsedBy(view: GuestList, guest: ListedGuest): number | null {
  return findRunningGuest(view, guest)?.memUsed ?? null;
}

/** The same for a container's root disk. The list has 0 for every VM, so the data in its last archive counts. */
export function diskUsedBy(
  view: Pick<ClusterView, 'guests' | 'nodes'> | undefined,
  guest: ListedGuest,
): number | null {
  const { type, diskUsed } = findRunningGuest(view, guest) ?? {};
  if (type !== 'qemu') return diskUsed || null;
  const { version } = view?.nodes.find(({ name }) => name === guest.node) ?? {};
  return version?.unpacked?.guests[guest.vmid]?.bytes || null;
}

function findRunningGuest(view: GuestList, { node, vmid }: ListedGuest): GuestView | undefined {
  return view && guestsAt(view, vmid).find((guest) => guest.node === node && guest.status === 'running');
}
