/** Chooses the storages of a new inventory by what the guests use today. Free space only breaks ties. Pure. */

import { diskContent } from '../../../../model/cluster/guest-kind.ts';
import {
  SYSTEM_STORAGE_PATH,
  type StorageDefinition,
  type StorageView,
} from '../../../../model/cluster/storage.ts';
import { exclusionReason } from './build.ts';
import type { NodeStorages, StorageChoice, SurveyedCluster, SurveyedGuest } from './draft.ts';
import { isValidName } from './names.ts';

type Content = 'backup' | 'rootdir';

export interface StorageCandidate {
  readonly storage: string;
  readonly shared: boolean;
  /** Nodes that have the storage. */
  readonly nodes: readonly string[];
  /** Free bytes, on the node with the least. */
  readonly free: number;
  /** Content types that the storage would also have to allow: `images` for the disks of virtual machines. */
  readonly lacks: readonly string[];
  /** How many guests have their disk there, or a job that writes there. */
  readonly users: number;
}

/** Storages for backups, or for the disks of all existing kinds of guests (`rootdir`), the best first. */
export function storageCandidates(surveyed: SurveyedCluster, content: Content): StorageCandidate[] {
  const guests = includedGuests(surveyed);
  const needed =
    content === 'backup' || guests.length === 0 ? [content] : [...new Set(guests.map(diskContent))];
  const matching = surveyed.storages.filter(
    (s) => needed.some((type) => s.content.includes(type)) && isValidName('storage', s.storage),
  );
  return [...new Set(matching.map(({ storage }) => storage))]
    .map((storage) => ({ storage, entries: matching.filter((entry) => entry.storage === storage) }))
    .map(({ storage, entries }) => ({
      storage,
      shared: entries.some((entry) => entry.shared),
      nodes: entries.map(({ node }) => node),
      free: Math.min(...entries.map(freeBytes)),
      lacks: needed.filter((type) => !entries.some((entry) => entry.content.includes(type))),
      users: guests.filter((guest) =>
        content === 'backup' ? isBackedUpTo(storage, guest, surveyed) : guest.storage === storage,
      ).length,
    }))
    .toSorted(
      (a, b) =>
        a.lacks.length - b.lacks.length ||
        // A failover can't read a backup on the failed node, whichever job wrote it.
        (content === 'backup' ? Number(b.shared) - Number(a.shared) : 0) ||
        b.users - a.users ||
        b.nodes.length - a.nodes.length ||
        b.free - a.free ||
        (a.storage < b.storage ? -1 : 1),
    );
}

export function includedGuests({ guests }: SurveyedCluster): SurveyedGuest[] {
  return guests.filter((guest) => exclusionReason(guest) === null);
}

export function isBackedUpTo(
  storage: string,
  { vmid }: SurveyedGuest,
  { jobs = [] }: SurveyedCluster,
): boolean {
  return jobs.some((job) => job.enabled && job.storage === storage && job.guests.includes(vmid));
}

export function freeBytes({ total, used }: StorageView): number {
  return total === null ? 0 : Math.max(0, total - (used ?? 0));
}

/** Whether the storage is local to each node. `/var/lib/vz` is on the system disk, even if it is marked as shared. */
export function isNodeLocalStorage({
  shared,
  location,
}: Pick<StorageDefinition, 'shared' | 'location'>): boolean {
  return !shared || location.path === SYSTEM_STORAGE_PATH;
}

/** The file's placeholder when there is no storage to choose. */
export const NO_STORAGE = 'CHANGE-ME';

/**
 * Chooses the backup or restore storage, with the nodes and guests that need a different one, and reports its
 * drawbacks. `wanted`: the operator's choice, which applies to all guests.
 */
export function chooseStorage(
  surveyed: SurveyedCluster,
  content: Content,
  wanted: string | undefined,
): StorageChoice {
  const candidates = storageCandidates(surveyed, content);
  const chosen = wanted === undefined ? candidates[0] : candidates.find((each) => each.storage === wanted);
  const purpose = content === 'backup' ? 'backups' : 'guest disks';
  if (chosen === undefined)
    return wanted === undefined
      ? {
          storage: NO_STORAGE,
          review: `the token cannot see any storage for ${purpose}; set one, and grant the token Datastore.Audit on it`,
        }
      : { storage: wanted, review: `the token cannot see a storage of this name for ${purpose}` };
  const guests = includedGuests(surveyed);
  const defaults =
    content === 'backup' ? { storage: chosen.storage } : storagesByNode(surveyed, chosen.storage, guests);
  const own = (wanted === undefined ? guests : []).flatMap((guest): [number, NodeStorages][] => {
    const found =
      content === 'backup'
        ? ownBackupStorage(guest, surveyed, chosen.storage, candidates)
        : ownDiskStorages(guest, surveyed, defaults);
    return found === null ? [] : [[guest.vmid, found]];
  });
  const without = surveyed.nodes
    .map(({ name }) => name)
    .filter((name) => !chosen.nodes.includes(name) && defaults.onNodes?.[name] === undefined);
  const inheriting = guests.filter((guest) => !own.some(([vmid]) => vmid === guest.vmid));
  const concerns = [
    ...(content === 'backup' && !chosen.shared
      ? [
          'this storage is not shared, so the backups of a failed node are unreachable; use a NAS or a Proxmox Backup Server',
        ]
      : []),
    ...chosen.lacks
      .filter((type) => inheriting.some((guest) => diskContent(guest) === type))
      .map(
        (type) =>
          `this storage lacks the content type ${type}, which some guests need; add it with \`pvesm set\``,
      ),
    ...(without.length > 0
      ? [`${without.join(', ')} ${without.length === 1 ? 'has' : 'have'} no storage of this name`]
      : []),
  ];
  return {
    ...defaults,
    ...(own.length === 0 ? {} : { byGuest: new Map(own) }),
    review: concerns.length === 0 ? null : concerns.join('; '),
  };
}

/** The shared storage that the guest's job writes to, if no job writes its backups to the default one. */
function ownBackupStorage(
  guest: SurveyedGuest,
  surveyed: SurveyedCluster,
  byDefault: string,
  candidates: readonly StorageCandidate[],
): NodeStorages | null {
  if (isBackedUpTo(byDefault, guest, surveyed)) return null;
  const found = candidates.find(({ storage, shared }) => shared && isBackedUpTo(storage, guest, surveyed));
  return found === undefined ? null : { storage: found.storage };
}

/** The storages that best match the guest's current one, if they differ from the defaults on any node. */
function ownDiskStorages(
  guest: SurveyedGuest,
  surveyed: SurveyedCluster,
  defaults: NodeStorages,
): NodeStorages | null {
  const { storage } = guest;
  const isUsable = surveyed.storages.some(
    (entry) => entry.storage === storage && entry.content.includes(diskContent(guest)),
  );
  if (storage === undefined || !isUsable) return null;
  const own = storagesByNode(surveyed, storage, [guest]);
  const differs = surveyed.nodes.some(
    ({ name }) => (own.onNodes?.[name] ?? own.storage) !== (defaults.onNodes?.[name] ?? defaults.storage),
  );
  return differs && isValidName('storage', storage) ? own : null;
}

/** That storage, and a substitute on each node that lacks it. */
function storagesByNode(
  { nodes, storages }: SurveyedCluster,
  storage: string,
  guests: readonly SurveyedGuest[],
): NodeStorages {
  const like = storages.find((entry) => entry.storage === storage);
  const onNodes = nodes.flatMap(({ name, online }): [string, string][] => {
    // A storage without a node list is listed on all nodes, even where its pool does not exist. A share may be
    // temporarily down.
    const onNode = storages.filter(
      (entry) => entry.node === name && (entry.active || entry.shared || !online),
    );
    const found = like === undefined ? undefined : storageForNode(onNode, like, guests.map(diskContent));
    return found === undefined || found === storage || !isValidName('node', name) ? [] : [[name, found]];
  });
  return onNodes.length === 0 ? { storage } : { storage, onNodes: Object.fromEntries(onNodes) };
}

/** The storage of one node that best matches `like` and accepts these content types; undefined: there is none. */
export function storageForNode(
  onNode: readonly StorageView[],
  like: Pick<StorageView, 'storage' | 'type' | 'shared'>,
  contents: readonly string[],
): string | undefined {
  if (onNode.some(({ storage }) => storage === like.storage)) return like.storage;
  const first = (a: boolean, b: boolean): number => Number(b) - Number(a);
  return onNode
    .filter(
      ({ storage, content }) =>
        isValidName('storage', storage) &&
        (contents.length === 0 ? ['rootdir'] : contents).every((type) => content.includes(type)),
    )
    .toSorted(
      (a, b) =>
        first(a.shared === like.shared, b.shared === like.shared) ||
        first(a.type === like.type, b.type === like.type) ||
        // A directory is usually on the node's system disk, and has no snapshots.
        first(a.type !== 'dir', b.type !== 'dir') ||
        freeBytes(b) - freeBytes(a) ||
        (a.storage < b.storage ? -1 : 1),
    )[0]?.storage;
}

/** All storages that a choice names. The token needs privileges on each. */
export function storagesOfChoice(choice: StorageChoice): string[] {
  const all = [choice, ...(choice.byGuest?.values() ?? [])].flatMap(({ storage, onNodes = {} }) => [
    storage,
    ...Object.values(onNodes),
  ]);
  return [...new Set([...all, ...(choice.further ?? [])])].filter((storage) => storage !== NO_STORAGE);
}

export function storagesOfGuest(choice: StorageChoice, vmid: number): NodeStorages {
  const { storage, onNodes } = choice;
  return choice.byGuest?.get(vmid) ?? { storage, onNodes };
}

/** The storages that guests or their backup jobs use, and that the survey could not see. */
export function unseenStorages(surveyed: SurveyedCluster): string[] {
  const used = includedGuests(surveyed).flatMap((guest) => [
    ...(guest.storage === undefined ? [] : [guest.storage]),
    ...(surveyed.jobs ?? []).flatMap(({ storage }) =>
      typeof storage === 'string' && isBackedUpTo(storage, guest, surveyed) ? [storage] : [],
    ),
  ]);
  return [...new Set(used)].filter((id) => !surveyed.storages.some(({ storage }) => storage === id));
}
