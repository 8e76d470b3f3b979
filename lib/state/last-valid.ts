/**
 * last-valid.json: the inventory that the last whole run has used, as it was written, for the time when somebody breaks it. It
 * stays on this machine, even if the state is on pmxcfs: an inventory may be too large for a file there.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { DurableJson, readHead } from './durable.ts';
import { placeOf } from './folder/place.ts';

const Kept = z.object({
  version: z.literal(1),
  /** The same for the same files, programs and folder. It comes first, so that a run need not read the rest. */
  stamp: z.string(),
  /** The folder as it was named, absolute: a link in it may lead elsewhere after each release. */
  dir: z.string(),
  files: z.array(z.object({ file: z.string(), data: z.record(z.string(), z.json()) })),
  programs: z.record(z.string(), z.string()),
});
export type KeptInventory = Omit<z.infer<typeof Kept>, 'version'>;

const HEAD = /^\{"version":1,"stamp":"([0-9a-f]{64})"/;
const HEAD_BYTES = 96;

/** `local`: the folder for files that other runners don't need (folder/place.ts). */
function fileIn(local: string): DurableJson<z.infer<typeof Kept>> {
  return new DurableJson(join(local, 'last-valid.json'), {
    schema: Kept,
    version: 1,
    what: 'last valid inventory',
    advice: 'move it away: the next run with a valid inventory writes it anew',
    indent: 0,
  });
}

/** Whether the very same inventory is stored already. Throws StateError. */
export function isKept(local: string, stamp: string): boolean {
  return HEAD.exec(readHead(fileIn(local).path, HEAD_BYTES))?.[1] === stamp;
}

/** Throws StateError. */
export function keepInventory(local: string, kept: KeptInventory): void {
  fileIn(local).write({ version: 1, ...kept });
}

/** The stored inventory of this very folder; null: there is none. Throws StateError. */
export function keptInventory(local: string, dir: string): KeptInventory | null {
  const file = fileIn(local);
  // There may be no state folder either, if a person only validates.
  if (!existsSync(file.path)) return null;
  const kept = file.read();
  return kept !== null && placeOf(kept.dir).dir === placeOf(dir).dir ? kept : null;
}
