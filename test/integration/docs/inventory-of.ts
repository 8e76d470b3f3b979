/** Loads an inventory from the texts of its files. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { Inventory } from '../../../lib/model/inventory/inventory.ts';

export function inventoryOf(files: readonly string[]): Inventory {
  const dir = mkdtempSync(join(tmpdir(), 'proxwarden-manual-'));
  try {
    for (const [index, text] of files.entries()) writeFileSync(join(dir, `${index}.yaml`), text);
    return loadInventory(dir, { env: {} });
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}
