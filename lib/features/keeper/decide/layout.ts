/** Plans the storages and the job with which the nodes of a cluster keep each other's backups, and what fits. Pure. */

import {
  freeBytes,
  GROWTH_FACTOR,
  reserveOf,
  sharesSpace,
  type NodeStorage,
} from '../../../decide/backups/keepers.ts';
import type { GuestView } from '../../../model/cluster/observation.ts';
import type { StorageDefinition, StorageView } from '../../../model/cluster/storage.ts';
import { DEFAULT_COPY } from '../../../model/inventory/inventory.ts';
import { sum } from '../../../util/lists.ts';

const PREFIX = 'proxwarden-';

export function isKeeperStorage({ storage, type }: Pick<StorageDefinition, 'storage' | 'type'>): boolean {
  return type === 'dir' && storage.startsWith(PREFIX);
}

/** A node's own storage. */
export interface NodePlace extends NodeStorage {
  /** A storage on the same file system. */
  readonly disk: StorageView;
  /** The parameters that create it; null: it exists. */
  readonly params: Readonly<Record<string, string>> | null;
}

export interface Storages {
  readonly views: readonly StorageView[];
  readonly definitions: readonly StorageDefinition[];
  /** The directories in which a user other than root could replace a new storage. */
  readonly replaceable?: readonly NodeStorage[];
}

/**
 * The node's existing storage among `listed`, else a new one: on its data disk with the most free space, or else below
 * `from` or `local`. Null: the node has no such directory that only root controls.
 */
export function placeOn(
  node: string,
  { views, definitions, replaceable = [] }: Storages,
  { listed, from }: { readonly listed: readonly string[]; readonly from: string },
): NodePlace | null {
  const directories = views.flatMap((view) => {
    const { type, location } = definitions.find(({ storage }) => storage === view.storage) ?? {};
    const isUsable =
      view.node === node && view.active && !view.shared && (type === 'dir' || type === 'btrfs');
    return isUsable && location?.path !== undefined ? [{ view, ...location, path: location.path }] : [];
  });
  const storage = `${PREFIX}${node}`;
  const existing = directories.find(
    ({ view }) =>
      [...listed, storage].includes(view.storage) &&
      views.filter((other) => other.storage === view.storage).length === 1,
  );
  if (existing !== undefined)
    return { node, storage: existing.view.storage, disk: existing.view, params: null };
  const safe = directories.filter(
    ({ view }) => !replaceable.some((each) => each.node === node && each.storage === view.storage),
  );
  const base =
    safe
      .filter(({ mountPoint }) => mountPoint !== undefined)
      .toSorted((a, b) => freeBytes(b.view) - freeBytes(a.view))[0] ??
    safe.find(({ view }) => view.storage === from) ??
    safe.find(({ view }) => view.storage === DEFAULT_COPY.from);
  if (base === undefined || definitions.some((definition) => definition.storage === storage)) return null;
  const params = {
    storage,
    type: 'dir',
    // The directory may be a share that is not marked as one.
    path: `${base.path}/${storage}`,
    content: 'backup',
    nodes: node,
    ...(base.mountPoint === undefined ? {} : { is_mountpoint: base.mountPoint }),
  };
  return { node, storage, disk: base.view, params };
}

/** A guest whose backups would fail with its node. */
export interface ExposedGuest extends Pick<GuestView, 'vmid' | 'node'> {
  readonly name: string;
  readonly keeper: string;
  /** Bytes: of one archive, and of its disks on the keeper's `restoreStorage`. */
  readonly archiveBytes: number;
  readonly restoreBytes: number;
  readonly restoreStorage: string;
  /** A job already writes archives of it. */
  readonly hasJob: boolean;
}

export interface Sizing {
  /** How many archives of each guest the keeper retains, and a new job. */
  readonly keep: number;
  readonly fitting: readonly ExposedGuest[];
  readonly tooLarge: readonly ExposedGuest[];
  /** By node: the bytes that it needs on the file system of its storage. */
  readonly needs: ReadonlyMap<string, number>;
}

/** Two archives of each guest if they fit, else one. If that does not fit either, the smallest guests come first. */
export function sizeCopies(
  guests: readonly ExposedGuest[],
  places: readonly NodePlace[],
  { views }: Pick<Storages, 'views'>,
  from: string,
): Sizing {
  const viewOf = (node: string, id: string): StorageView | undefined =>
    views.find((view) => view.node === node && view.storage === id);
  /** What is written to the file system of `disk`. A new archive exists beside the old ones until they are pruned. */
  const bytesOn = (
    disk: StorageView,
    place: NodePlace,
    some: readonly ExposedGuest[],
    keep: number,
  ): number => {
    const isThere = (other: StorageView | undefined): boolean => other === disk || sharesSpace(disk, other);
    const each = some.map(({ node, keeper, archiveBytes, restoreBytes, restoreStorage, hasJob }) => {
      if (node === place.node)
        return isThere(viewOf(node, from)) ? archiveBytes * (GROWTH_FACTOR + (hasJob ? 0 : keep)) : 0;
      if (keeper !== place.node) return 0;
      return (
        (isThere(place.disk) ? archiveBytes * keep : 0) +
        (isThere(viewOf(keeper, restoreStorage)) ? restoreBytes : 0)
      );
    });
    const arriving = isThere(place.disk) ? some.filter(({ keeper }) => keeper === place.node) : [];
    return sum(each) + Math.max(0, ...arriving.map(({ archiveBytes }) => archiveBytes));
  };
  const fits = (some: readonly ExposedGuest[], keep: number): boolean =>
    places.every((place) =>
      [place.disk, viewOf(place.node, from) ?? place.disk].every((disk) => {
        const bytes = bytesOn(disk, place, some, keep);
        return bytes === 0 || bytes <= freeBytes(disk) - reserveOf(disk.total ?? 0);
      }),
    );
  const fitting: ExposedGuest[] = [];
  for (const guest of guests.toSorted((a, b) => a.archiveBytes - b.archiveBytes))
    if (fits([...fitting, guest], 1)) fitting.push(guest);
  const keep = fits(fitting, DEFAULT_COPY.keep) ? DEFAULT_COPY.keep : 1;
  return {
    keep,
    fitting: guests.filter((guest) => fitting.includes(guest)),
    tooLarge: guests.filter((guest) => !fitting.includes(guest)),
    needs: new Map(places.map((place) => [place.node, bytesOn(place.disk, place, fitting, keep)])),
  };
}
