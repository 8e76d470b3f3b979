/**
 * Chooses the storages of two stand-alone nodes. Each node needs a backup storage that survives its failure, and that
 * the other node can read. Pure.
 */

import { diskContent } from '../../../../model/cluster/guest-kind.ts';
import type { StorageView, StorageWith } from '../../../../model/cluster/storage.ts';
import { isLocalhost } from '../../../../util/address.ts';
import { groupBy } from '../../../../util/lists.ts';
import type { NodeStorages, StorageChoice, SurveyedCluster, SurveyedGuest } from './draft.ts';
import { isValidName } from './names.ts';
import { freeBytes, includedGuests, isBackedUpTo, isNodeLocalStorage, storageForNode } from './storages.ts';

type Definition = StorageWith<'shared' | 'location' | 'encryptionKey'>;

/** One of the two nodes. */
export interface Member {
  readonly cluster: string;
  /** The addresses of the node. The other node reaches it at the first. */
  readonly addresses: readonly string[];
  readonly surveyed: SurveyedCluster;
  /** `address`: that of the storage's server; undefined: it has none. */
  readonly definitions: readonly (Definition & { readonly address: string | undefined })[];
}
export type Members = readonly [Member, Member];

/** A storage as one node has defined it. */
export interface Access {
  readonly member: Member;
  readonly definition: Definition;
  readonly view: StorageView;
  /** The other node has this ID for a different storage, so an inventory cannot list it. */
  readonly isAmbiguous: boolean;
}

/** One place for backups, under whatever IDs the nodes have for it. */
export interface Store {
  /** The node that is, or runs, its server; null: neither. */
  readonly host: Member | null;
  readonly accesses: readonly Access[];
}

/** Whether the plan must know where the storage is: a job writes to it, both nodes may reach its backups, or a guest serves it. */
export function affectsPair(id: string, { storages, jobs, guests }: SurveyedCluster): boolean {
  return (
    jobs?.some(({ enabled, storage }) => enabled && storage === id) === true ||
    storages.some(({ storage, shared, content }) => storage === id && shared && content.includes('backup')) ||
    guests.some(({ serves }) => serves?.includes(id))
  );
}

export function storesOf(members: Members): Store[] {
  const all = members.flatMap((member) =>
    member.definitions.flatMap((definition) => {
      const view = member.surveyed.storages.find(({ storage }) => storage === definition.storage);
      if (view?.content.includes('backup') !== true || !isValidName('storage', view.storage)) return [];
      const { address, location } = definition;
      const isOwn = address === undefined ? isNodeLocalStorage(definition) : isLocalhost(address);
      const node = isOwn ? member : members.find(({ addresses }) => addresses.includes(address ?? ''));
      const place = `${node?.cluster ?? address ?? ''} ${location.directory}`;
      const serving = members.find((each) => serverGuestOf(each, address) !== undefined);
      return [{ member, definition, view, place, host: node ?? serving ?? null }];
    }),
  );
  return [...groupBy(all, ({ place }) => place).values()].map((same) => ({
    host: same[0]?.host ?? null,
    accesses: same.map(({ member, definition, view, place }) => ({
      member,
      definition,
      view,
      isAmbiguous: all.some(
        (other) => other.member !== member && other.view.storage === view.storage && other.place !== place,
      ),
    })),
  }));
}

/** The node's guest that is the server at that address. */
function serverGuestOf(
  { surveyed, definitions }: Member,
  address: string | undefined,
): SurveyedGuest | undefined {
  if (address === undefined) return undefined;
  const ids = definitions.filter((each) => each.address === address).map(({ storage }) => storage);
  return surveyed.guests.find(
    ({ addresses, serves = [] }) => addresses.includes(address) || serves.some((id) => ids.includes(id)),
  );
}

/** Undefined: the node cannot use the store now. */
export function accessOf({ accesses }: Store, member: Member): Access | undefined {
  return accesses.find((access) => access.member === member && access.view.active && !access.isAmbiguous);
}

export function otherOf([first, second]: Members, member: Member): Member {
  return member === first ? second : first;
}

/** The enabled jobs of a node that write to the store. */
export function jobsWriting({ accesses }: Store, member: Member): string[] {
  const ids = accesses.filter((access) => access.member === member).map(({ view }) => view.storage);
  return (member.surveyed.jobs ?? []).flatMap(({ id, enabled, storage }) =>
    enabled && ids.includes(storage ?? '') ? [id] : [],
  );
}

/** The stores that both nodes can use, and that survive this node, the best first. `wanted`: the ID to prefer. */
export function survivingStores(
  stores: readonly Store[],
  members: Members,
  member: Member,
  wanted?: string,
): Store[] {
  const ranks = (store: Store, { view }: Access): number[] => [
    Number(store.accesses.some((access) => access.view.storage === wanted)),
    includedGuests(member.surveyed).filter((guest) => isBackedUpTo(view.storage, guest, member.surveyed))
      .length,
    // A third machine survives both nodes. The directory that is named after a node is meant for it.
    Number(store.host === null),
    Number(view.storage.endsWith(`-${member.cluster}`)),
    freeBytes(view),
  ];
  return stores
    .flatMap((store) => {
      const access = accessOf(store, member);
      const isCommon = access !== undefined && accessOf(store, otherOf(members, member)) !== undefined;
      return isCommon && store.host !== member ? [{ store, rank: ranks(store, access) }] : [];
    })
    .toSorted((a, b) => b.rank.map((value, at) => value - (a.rank[at] ?? 0)).find((gap) => gap !== 0) ?? 0)
    .map(({ store }) => store);
}

/** Proxmox VE prunes by vmid, so the jobs of two nodes with these must not write to one place. */
export function commonVmids([first, second]: Members): number[] {
  return first.surveyed.guests
    .filter(({ vmid, type }) =>
      second.surveyed.guests.some((guest) => guest.vmid === vmid && guest.type === type),
    )
    .map(({ vmid }) => vmid);
}

/** The store that each node's job writes to; a node is missing if it has none. */
export function chooseTargets(
  stores: readonly Store[],
  members: Members,
  wanted?: string,
): Map<Member, Store> {
  const mayShare = commonVmids(members).length === 0;
  const inOrder = (order: readonly Member[]): Map<Member, Store> => {
    const targets = new Map<Member, Store>();
    for (const member of order) {
      const other = otherOf(members, member);
      const target = survivingStores(stores, members, member, wanted).find(
        (store) => mayShare || (targets.get(other) !== store && jobsWriting(store, other).length === 0),
      );
      if (target !== undefined) targets.set(member, target);
    }
    return targets;
  };
  const [forward, backward] = [inOrder(members), inOrder(members.toReversed())];
  return backward.size > forward.size ? backward : forward;
}

export interface BackupPlan {
  readonly choice: StorageChoice;
  /** The IDs in the list that survive the node. */
  readonly surviving: readonly string[];
  /** The node's guest that serves a storage in the list. */
  readonly serverVmid: number | undefined;
}

/** A node's list: its own target, the target of the other node, whose job backs up the copies, and what else jobs use. */
export function backupPlanOf(
  member: Member,
  members: Members,
  stores: readonly Store[],
  targets: ReadonlyMap<Member, Store>,
): BackupPlan {
  const other = otherOf(members, member);
  const inUse = stores.filter(
    (store) =>
      members.every((each) => accessOf(store, each) !== undefined) &&
      members.some((each) => jobsWriting(store, each).length > 0),
  );
  const list = [...new Set([targets.get(member) ?? [], targets.get(other) ?? [], inUse].flat())];
  const idsOn = (node: Member, some = list): string[] =>
    some.flatMap((store) => accessOf(store, node)?.view.storage ?? []);
  const [storage = '', ...further] = idsOn(member);
  const hasSameIds = idsOn(other).join() === idsOn(member).join();
  const servers = member.definitions.filter((each) => idsOn(member).includes(each.storage));
  return {
    choice: {
      storage,
      further,
      idsIn: hasSameIds ? undefined : { [other.cluster]: idsOn(other) },
      review: null,
    },
    surviving: idsOn(
      member,
      list.filter(({ host }) => host !== member),
    ),
    serverVmid: servers.flatMap(({ address }) => serverGuestOf(member, address)?.vmid ?? [])[0],
  };
}

/** Adds the storages on the other node that match a node's restore storages. `fallback`: that node's own default. */
export function withRestoreStoragesOn(
  other: Member,
  { surveyed }: Member,
  choice: StorageChoice,
  fallback: string,
): StorageChoice {
  const match = ({ storage }: NodeStorages, guests: readonly SurveyedGuest[]): string => {
    const like = surveyed.storages.find((view) => view.storage === storage);
    const contents = guests.length === 0 ? ['rootdir'] : guests.map(diskContent);
    const remoteStorages = other.surveyed.storages.filter(
      ({ active, content }) => active && contents.every((type) => content.includes(type)),
    );
    return (like && storageForNode(remoteStorages, like, contents)) ?? fallback;
  };
  const guests = includedGuests(surveyed);
  const own = choice.byGuest ?? new Map<number, NodeStorages>();
  const usual = match(
    choice,
    guests.filter(({ vmid }) => !own.has(vmid)),
  );
  const inOther = (storage: string): NodeStorages['inClusters'] => ({ [other.cluster]: storage });
  return {
    ...choice,
    inClusters: usual === choice.storage ? undefined : inOther(usual),
    byGuest: new Map(
      [...own].map(([vmid, storages]) => [
        vmid,
        {
          ...storages,
          inClusters: inOther(
            match(
              storages,
              guests.filter((guest) => guest.vmid === vmid),
            ),
          ),
        },
      ]),
    ),
  };
}
