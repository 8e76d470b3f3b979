/**
 * last-valid.json: the inventory that the last whole run has used, as it was written, for the time when somebody breaks it. It
 * stays on this machine, even if the state is on pmxcfs: an inventory may be too large for a file there.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { DurableJson, readHead } from './durable.ts';
import { stateLocation } from './directory/location.ts';

const LastValidFile = z.object({
  version: z.literal(1),
  /** The same for the same files, programs and folder. It comes first, so that a run need not read the rest. */
  stamp: z.string(),
  /** The folder as it was named, absolute: a link in it may lead elsewhere after each release. */
  dir: z.string(),
  files: z.array(z.object({ file: z.string(), data: z.record(z.string(), z.json()) })),
  programs: z.record(z.string(), z.string()),
});
export type StoredInventory = Omit<z.infer<typeof LastValidFile>, 'version'>;

const HEAD = /^\{"version":1,"stamp":"([0-9a-f]{64})"/;
const HEAD_BYTES = 96;

/** `local`: the folder for files that other runners don't need (directory/location.ts). */
function lastValidFile(local: string): DurableJson<z.infer<typeof LastValidFile>> {
  return new DurableJson(join(local, 'last-valid.json'), {
    schema: LastValidFile,
    version: 1,
    what: 'last valid inventory',
    advice: 'move it away: the next run with a valid inventory writes it anew',
    indent: 0,
  });
}

/** Whether the very same inventory is stored already. Throws StateError. */
export function isInventoryStored(local: string, stamp: string): boolean {
  return HEAD.exec(readHead(lastValidFile(local).path, HEAD_BYTES))?.[1] === stamp;
}

/** Throws StateError. */
export function storeInventory(local: string, stored: StoredInventory): void {
  lastValidFile(local).write({ version: 1, ...stored });
}

/** The stored inventory of this very folder; null: there is none. Throws StateError. */
export function readStoredInventory(local: string, dir: string): StoredInventory | null {
  const file = lastValidFile(local);
  // There may be no state folder either, if a person only validates.
  if (!existsSync(file.path)) return null;
  const stored = file.read();
  return stored !== null && stateLocation(stored.dir).dir === stateLocation(dir).dir ? stored : null;
}
