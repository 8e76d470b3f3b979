/**
 * last-valid.json: the source of the inventory that the last full run used, as a fallback if the inventory becomes
 * invalid. It stays on this host even if the state is on pmxcfs, where an inventory may exceed the file size limit.
 */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { StateError } from '../../util/errors.ts';
import { DurableJson, headOf } from '../directory/durable.ts';
import { stateLocation } from '../directory/location.ts';

const LastValidFile = z.object({
  version: z.literal(1),
  /** Identical for the same files, programs and directory. It comes first, so that a run need not read the rest. */
  stamp: z.string(),
  /** The directory as given, absolute but unresolved: a symlink in it may point elsewhere after each release. */
  dir: z.string(),
  files: z.array(z.object({ file: z.string(), data: z.record(z.string(), z.json()) })),
  programs: z.record(z.string(), z.string()),
});
export type StoredInventory = Omit<z.infer<typeof LastValidFile>, 'version'>;

const HEAD = /^\{"version":1,"stamp":"([0-9a-f]{64})"/;
const HEAD_BYTES = 96;

/** `local`: the directory for host-local files (directory/location.ts). */
function lastValidFile(local: string): DurableJson<z.infer<typeof LastValidFile>> {
  return new DurableJson(join(local, 'last-valid.json'), {
    schema: LastValidFile,
    version: 1,
    ifDamaged: 'refuse',
    what: 'last valid inventory',
    advice: 'move the file away; the next run with a valid inventory recreates it',
    indent: 0,
  });
}

/** Whether an identical inventory is already stored. Throws StateError. */
export function isInventoryStored(local: string, stamp: string): boolean {
  return HEAD.exec(String(headOf(lastValidFile(local).path, HEAD_BYTES)))?.[1] === stamp;
}

/** Throws StateError. */
export function storeInventory(local: string, stored: StoredInventory): void {
  lastValidFile(local).write({ version: 1, ...stored });
}

/** The stored inventory if it was loaded from `dir`, otherwise null. Throws StateError. */
export function readStoredInventory(local: string, dir: string): StoredInventory | null {
  const file = lastValidFile(local);
  // The state directory may not exist either, if the operator only validates.
  if (!existsSync(file.path)) return null;
  // The inventory names programs, and says where secrets are sent.
  if (process.geteuid?.() === 0 && ![local, file.path].every(isOnlyRoots))
    throw new StateError(`root does not load ${file.path}, because another user can write to it`);
  const stored = file.read();
  return stored !== null && stateLocation(stored.dir).dir === stateLocation(dir).dir ? stored : null;
}

function isOnlyRoots(path: string): boolean {
  const found = statSync(path, { throwIfNoEntry: false });
  return found?.uid === 0 && (found.mode & 0o022) === 0;
}
