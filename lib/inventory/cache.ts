/**
 * Caches the inventory that the last command assembled, so that a command that finds identical files need not parse and
 * validate them again: YAML and schema take half of the run time of `status`. The cache is in the state directory,
 * which only its owner can write. It also records everything else that an inventory depends on (this program,
 * PROXWARDEN_ALLOWED_HOOKS, the files found on this host). If anything differs, or the cache is corrupt, the inventory
 * is loaded without it.
 */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Inventory } from '../model/inventory/inventory.ts';
import { sha256Hex, readCacheFile, writeCacheFile } from '../util/cache-file.ts';
import { readInventoryDirectory, type InventoryDirectory } from './read/files.ts';
import { allowedPrograms, FileFinder, type FileLookup } from './resolve/programs.ts';

type Env = Readonly<Record<string, string | undefined>>;

export interface InventoryCacheOptions {
  readonly env: Env;
  /** The cache file; null: no cache. */
  readonly file: string | null;
  /** Identifies the loading code; null: unknown (running from sources), so nothing is cached. */
  readonly build: string | null;
}

interface CacheEntry {
  readonly key: string;
  readonly sought: readonly FileLookup[];
  readonly inventory: Inventory;
}

export interface OpenedInventory {
  readonly inventory: Inventory;
  /** Caches the inventory for the next command, if it is not cached yet and this user has a state directory. */
  readonly saveCache: () => void;
  /** The files that the inventory was read from, and their digest. */
  readonly folder: InventoryDirectory;
  readonly sourceDigest: string;
}

/** Opens the inventory in a directory, with the same result as loadInventory. Rejects with InventoryError. */
export async function openCachedInventory(
  dir: string,
  options: InventoryCacheOptions,
): Promise<OpenedInventory> {
  const folder = readInventoryDirectory(dir);
  const sourceDigest = digestOfSources(folder);
  const { checkout } = folder;
  const { env, file, build } = options;
  const key =
    file === null || build === null || folder.problems.length > 0
      ? null
      : sha256Hex(JSON.stringify([build, allowedPrograms(env), sourceDigest]));
  if (file !== null && key !== null) {
    const cached = readCacheFile(file);
    if (hasKey(cached, key) && lookupsStillMatch(cached.sought, folder, env))
      return {
        inventory: { ...cached.inventory, ...(checkout === undefined ? {} : { checkout }) },
        saveCache: () => undefined,
        folder,
        sourceDigest,
      };
  }
  const { loadInventoryDirectory } = await import('./load.ts');
  const { inventory, sought } = loadInventoryDirectory(folder, env);
  return {
    inventory,
    folder,
    sourceDigest,
    saveCache() {
      if (file !== null && key !== null)
        writeCacheFile(file, {
          key,
          sought,
          inventory: { ...inventory, checkout: undefined },
        } satisfies CacheEntry);
    },
  };
}

export function digestOfSources({ root, sources }: InventoryDirectory): string {
  const hash = createHash('sha256').update(JSON.stringify(root));
  for (const { file, text } of sources) hash.update(JSON.stringify([file, text.length])).update(text);
  return hash.digest('hex');
}

/** Whether all file look-ups still have the same result. A program may have been removed, or replaced by a symlink. */
function lookupsStillMatch(
  sought: readonly FileLookup[],
  { root, snapshot }: InventoryDirectory,
  env: Env,
): boolean {
  const finder = new FileFinder(root, allowedPrograms(env), snapshot);
  return sought.every(({ kind, written, found }) => isDeepStrictEqual(finder[kind](written), found));
}

/**
 * Whether the cache entry has this key. If so, the same code built it from the same files, and its digest shows that it
 * is intact.
 */
function hasKey(cached: unknown, key: string): cached is CacheEntry {
  return typeof cached === 'object' && cached !== null && 'key' in cached && cached.key === key;
}
