/** The inventory that all nodes share. pmxcfs has no executable files, links or file locks, so a part stays on each node. */

import { existsSync } from 'node:fs';
import { ALL_NODES_DIRS, SHARED_CONFIG } from '../../system/shared-files.ts';
import { realPath } from '../../util/directory.ts';

/** Has the programs of the shared inventory, and its clone. It may be a link. */
export const NODE_INVENTORY = '/etc/proxwarden/inventory';

/** Exists while `init` copies an installation to pmxcfs. */
export const INCOMPLETE_MARK = `${SHARED_CONFIG}/incomplete`;

export function isSharedInventory(dir: string): boolean {
  return dir === ALL_NODES_DIRS.inventory;
}

export function hasSharedInventory(): boolean {
  return existsSync(ALL_NODES_DIRS.inventory) && !existsSync(INCOMPLETE_MARK);
}

/** The directory with the programs and the clone of the inventory in `dir`. */
export function localPartOf(dir: string): string {
  return isSharedInventory(dir) ? realPath(NODE_INVENTORY) : dir;
}
