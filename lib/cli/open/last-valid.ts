/** The last valid inventory: full runs store it, and fall back to it while the files are invalid. */

import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { copyOfKey } from '../../decide/copies/names.ts';
import { renamedClusters } from '../../decide/copies/renamed-cluster.ts';
import type { OpenedInventory } from '../../inventory/cache.ts';
import { buildFallbackInventory, lastValidSnapshot, type RefusedRename } from '../../inventory/fallback.ts';
import { InventoryError } from '../../inventory/problems.ts';
import { inventoryPrograms } from '../../inventory/program-digests.ts';
import { readInventoryDirectory } from '../../inventory/read/files.ts';
import { attemptsOf } from '../../model/copies/abandoned-copy.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import type { Runtime } from '../../model/runtime.ts';
import type { State } from '../../model/state/state.ts';
import { stateLocation } from '../../state/directory/location.ts';
import { openLatestState } from '../../state/on-nodes/local-record.ts';
import { openOperations } from '../../state/operations.ts';
import { isInventoryStored, storeInventory, readStoredInventory } from '../../state/polls/last-valid.ts';
import { openState } from '../../state/store.ts';
import { errnoOf, messageOf, StateError } from '../../util/errors.ts';

export interface RunDirs {
  /** The inventory and state directories, as specified but made absolute. */
  readonly inventory: string;
  readonly state: string;
}

/**
 * Returns a function to call at the end of a run: it stores the inventory if it is new, and returns any errors. Only
 * check-and-failover does this, because a draft or an inventory that is merely validated is not in force.
 */
export function lastValidSaver(opened: OpenedInventory, folders: RunDirs): () => Promise<string[]> {
  const { local } = stateLocation(folders.state);
  const stamp = inventoryStamp(opened, folders);
  return async () => {
    try {
      if (isInventoryStored(local, stamp)) return [];
      const { files, programs } = lastValidSnapshot(opened.folder, opened.inventory);
      // The programs have changed since this run loaded them. The next run records them.
      if (inventoryStamp(opened, folders) !== stamp) return [];
      storeInventory(local, { stamp, dir: folders.inventory, files: [...files], programs: { ...programs } });
      return [];
    } catch (error) {
      if (error instanceof StateError) return [messageOf(error)];
      // A program has been removed since, which the next run will detect.
      if (errnoOf(error) !== undefined) return [];
      throw error;
    }
  };
}

/** Identifies the files and programs. It doesn't read the programs, since every run needs this. */
function inventoryStamp({ sourceDigest, inventory }: OpenedInventory, folders: RunDirs): string {
  const programs = inventoryPrograms(inventory)
    .toSorted()
    .map((path) => {
      const { size, mtimeMs, ino } = statSync(path, { throwIfNoEntry: false }) ?? {};
      return [path, size, mtimeMs, ino];
    });
  return createHash('sha256')
    .update(JSON.stringify([folders.inventory, sourceDigest, programs]))
    .digest('hex');
}

/** The files are valid, but give a cluster a name that it cannot have now. */
export class RenamedClusterError extends InventoryError {
  readonly renamed: readonly RefusedRename[];
  constructor(renamed: readonly RefusedRename[]) {
    super(renamed.map(({ problem }) => problem));
    this.renamed = renamed;
  }
}

/**
 * Throws RenamedClusterError, but only if a last valid inventory can stand in. Unchanged files are no excuse: this host
 * may have been off while the cluster had another name.
 */
export function assertClusterNames(opened: OpenedInventory, folders: RunDirs, runtime: Runtime): void {
  const { inventory } = opened;
  const { local } = stateLocation(folders.state);
  try {
    const isStored = isInventoryStored(local, inventoryStamp(opened, folders));
    if (!isStored && readStoredInventory(local, folders.inventory) === null) return;
    const running = openOperations(folders.state, { clock: runtime.clock, ...runtime.runner }).running();
    const renamed = renamedClusters(inventory, openLatestState(folders.state, runtime).read(), running).map(
      ({ from, to }) => ({
        from,
        to,
        problem: {
          file: inventory.clusters[to]?.file ?? inventory.dir,
          line: 0,
          col: 0,
          path: 'cluster',
          message: `cannot be renamed to ${to} during a failover, or while a guest has a copy`,
          fix: `change the name back to ${from}`,
        },
      }),
    );
    if (renamed.length > 0) throw new RenamedClusterError(renamed);
  } catch (error) {
    // A command that needs the state reports its problems itself.
    if (!(error instanceof StateError) && errnoOf(error) === undefined) throw error;
  }
}

/**
 * The inventory to use while the files in this directory are invalid; null if they were withdrawn or never valid here.
 * Throws StateError.
 */
export async function loadFallbackInventory(
  folders: RunDirs,
  runtime: Runtime,
  renamed: readonly RefusedRename[] = [],
): Promise<{ readonly inventory: Inventory; readonly withdrawn: boolean } | null> {
  const before = readStoredInventory(stateLocation(folders.state).local, folders.inventory);
  if (before === null) return null;
  const folder = readInventoryDirectory(folders.inventory);
  const { containers } = openState(folders.state, runtime).read();
  const inventory = buildFallbackInventory({
    folder,
    before,
    renamed,
    env: runtime.env,
    placesOf: (name) => copyLocations(containers[name]),
  });
  return { inventory, withdrawn: folder.withdrawn === true };
}

/** The locations of the copies in the state; null if it has no current copy. */
function copyLocations(record: State['containers'][string] | undefined) {
  if (record?.current == null) return null;
  const { copies = [], line } = record.known ?? {};
  // An original on a failed node is recorded only in the lineage line.
  const replaced = line === undefined ? null : copyOfKey(line.supersedes, line.cluster);
  return [
    record.current,
    ...copies,
    ...(replaced === null ? [] : [replaced]),
    ...attemptsOf(record),
    ...Object.keys(record.onbootOff).map((key) => {
      const [cluster = '', node = ''] = key.split('/');
      return { cluster, node };
    }),
  ];
}
