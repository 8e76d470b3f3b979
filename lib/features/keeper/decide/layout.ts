/** Plans the storages in which the nodes of a cluster keep each other's backups. Pure. */

import type { NodeStorage } from '../../../decide/backups/keepers.ts';
import { freeBytes } from '../../../decide/space/account.ts';
import type { StorageDefinition, StorageView, StorageWith } from '../../../model/cluster/storage.ts';
import { DEFAULT_COPY } from '../../../model/inventory/inventory.ts';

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
  readonly definitions: readonly StorageWith<'mount'>[];
  /** The directories in which a user other than root could replace a new storage. */
  readonly replaceable?: readonly NodeStorage[];
}

/**
 * The node's existing storage among `listed`, else a new one where the most space is free: on a data disk, or below
 * `from` or `local`. Null: the node has no such directory that only root controls.
 */
export function placeOn(
  node: string,
  { views, definitions, replaceable = [] }: Storages,
  { listed, from }: { readonly listed: readonly string[]; readonly from: string },
): NodePlace | null {
  const directories = views.flatMap((view) => {
    const { type, mount } = definitions.find(({ storage }) => storage === view.storage) ?? {};
    const isUsable =
      view.node === node && view.active && !view.shared && (type === 'dir' || type === 'btrfs');
    return isUsable && mount?.path !== undefined ? [{ view, ...mount, path: mount.path }] : [];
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
  const usual =
    safe.find(({ view }) => view.storage === from) ??
    safe.find(({ view }) => view.storage === DEFAULT_COPY.from);
  const [base] = [
    ...safe.filter(({ mountPoint }) => mountPoint !== undefined),
    ...(usual ? [usual] : []),
  ].toSorted((a, b) => freeBytes(b.view) - freeBytes(a.view));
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
