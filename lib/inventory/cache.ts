/**
 * Remembers the inventory as the last command has put it together, so that a command that finds the very same files need not
 * parse and check them again: YAML and schema are half of the time that `status` takes. The memo is in the state folder, which
 * only its owner can write. It also records everything else that an inventory depends on (this program,
 * PROXWARDEN_ALLOWED_HOOKS, the files found on this machine). If anything differs, or the memo is damaged, the inventory is
 * loaded as if there were none.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { sha256Hex, readCacheFile, writeCacheFile } from '../util/cache-file.ts';
import { readInventoryDirectory, type InventoryDirectory } from './files.ts';
import { allowedPrograms, FileFinder, type FileLookup } from './programs.ts';
import type { Inventory } from '../model/inventory/inventory.ts';

type Env = Readonly<Record<string, string | undefined>>;

export interface InventoryCacheOptions {
  readonly env: Env;
  /** The memo's file; null: there is none. */
  readonly file: string | null;
  /** Identifies the loading code; null: not known (running from sources), so nothing is remembered. */
  readonly build: string | null;
}

interface CacheEntry {
  readonly key: string;
  readonly sought: readonly FileLookup[];
  readonly inventory: Inventory;
}

export interface OpenedInventory {
  readonly inventory: Inventory;
  /** Remembers the inventory for the next command, if it was not remembered yet and this user has a state folder. */
  readonly saveCache: () => void;
  /** The files that the inventory was read from, and their digest. */
  readonly folder: InventoryDirectory;
  readonly sourceDigest: string;
}

/** Opens the inventory of a folder, with the same result as loadInventory. Rejects with InventoryError. */
export async function openCachedInventory(
  dir: string,
  options: InventoryCacheOptions,
): Promise<OpenedInventory> {
  const folder = readInventoryDirectory(dir);
  const sourceDigest = digestOfSources(folder);
  const { env, file, build } = options;
  const key =
    file === null || build === null || folder.problems.length > 0
      ? null
      : sha256Hex(JSON.stringify([build, allowedPrograms(env), sourceDigest]));
  if (file !== null && key !== null) {
    const cached = readCacheFile(file);
    if (hasKey(cached, key) && lookupsStillMatch(cached.sought, folder.root, env))
      return { inventory: cached.inventory, saveCache: () => undefined, folder, sourceDigest };
  }
  const { loadInventoryDirectory } = await import('./load.ts');
  const { inventory, sought } = loadInventoryDirectory(folder, env);
  return {
    inventory,
    folder,
    sourceDigest,
    saveCache() {
      if (file !== null && key !== null)
        writeCacheFile(file, { key, sought, inventory } satisfies CacheEntry);
    },
  };
}

function digestOfSources({ root, sources }: InventoryDirectory): string {
  const hash = createHash('sha256').update(JSON.stringify(root));
  for (const { file, text } of sources) hash.update(JSON.stringify([file, text.length])).update(text);
  return hash.digest('hex');
}

/** Whether all programs are still there. They may have gone, or have become links that lead elsewhere. */
function lookupsStillMatch(sought: readonly FileLookup[], root: string, env: Env): boolean {
  const finder = new FileFinder(root, allowedPrograms(env));
  return sought.every(({ kind, written, found }) => isDeepStrictEqual(finder[kind](written), found));
}

/** Whether the memo has this key. Then this very code made it from these very files, and its digest shows that it is unchanged. */
function hasKey(cached: unknown, key: string): cached is CacheEntry {
  return typeof cached === 'object' && cached !== null && 'key' in cached && cached.key === key;
}
