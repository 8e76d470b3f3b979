/** Finds files that look like a part of the inventory, but are not read because of their place or name. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { trySyscall } from '../../util/errors.ts';
import { readRegularFile } from '../../util/read-file.ts';
import { printable } from '../../util/text.ts';
import { isInventoryFile } from './files.ts';

/** The inventory may be at the top of a large repository. */
const MAX_ENTRIES = 5_000;
const HEAD_BYTES = 64 * 1024;
/** Examples, documentation and the backups of editors are meant to be ignored. */
const IGNORED = /^\.|^(node_modules|examples?)$|(~|\.(md|bak|old|orig|example|disabled))$/;

/** Paths relative to `dir`. Links are not followed. */
export function findUnreadFiles(dir: string): string[] {
  const directories = [''];
  const found: string[] = [];
  let count = 0;
  for (const below of directories)
    for (const entry of trySyscall(() => readdirSync(join(dir, below), { withFileTypes: true })) ?? []) {
      if (++count > MAX_ENTRIES) return found;
      if (IGNORED.test(entry.name) || (below === '' && isInventoryFile(entry.name))) continue;
      const path = join(below, entry.name);
      if (entry.isDirectory()) directories.push(path);
      else if (entry.isFile() && looksLikeInventory(join(dir, path))) found.push(path);
    }
  return found;
}

function looksLikeInventory(path: string): boolean {
  const text = trySyscall(() => readRegularFile(path, { most: HEAD_BYTES }).bytes.toString()) ?? '';
  return (
    (/^(guests|containers):/m.test(text) && /\bvmid:/.test(text)) ||
    (/^notify:/m.test(text) && /\bto:/.test(text))
  );
}

export function unreadFileWarning(path: string): string {
  return `${printable(path)} is not read, because it is not a *.yaml file directly in the inventory directory`;
}
