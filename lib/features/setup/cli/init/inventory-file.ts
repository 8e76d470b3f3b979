/** Chooses the path of the new inventory file. Files that existed before this `init` are never modified. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { FailedError, InputError, messageOf } from '../../../../util/errors.ts';
import { InventoryError, loadInventory } from '../../../../inventory/load.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { errnoOf } from '../../../../state/durable.ts';
import type { InitContext } from './types.ts';
import { createDirectory } from '../../../../util/directory.ts';
import { readRegularFile } from '../../../../util/read-file.ts';
import { createFile, rewriteFile } from '../../../../util/write-file.ts';

/** The inventory in the directory; null if there is none. Throws InputError if it is invalid. */
export function existingInventory({ dir, invocation }: InitContext): Inventory | null {
  if (!existsSync(dir)) return null;
  const files = readdirSync(dir).filter((name) => !name.startsWith('.') && /\.ya?ml$/i.test(name));
  if (files.length === 0) return null;
  try {
    return loadInventory(dir, { env: invocation.runtime.env });
  } catch (error) {
    if (!(error instanceof InventoryError)) throw error;
    throw new InputError(`the inventory in ${dir} has problems, so nothing is added to it`, {
      hint: '`proxwarden validate` lists them; or name another folder with --output',
      cause: error,
    });
  }
}

/** The file for that cluster. Throws InputError if it exists, or if another file already defines the cluster. */
export function inventoryFileFor(cluster: string, dir: string, existing: Inventory | null): string {
  const file = join(dir, `${cluster}.yaml`);
  if (existsSync(file)) throw fileExistsError(file);
  const known = existing?.clusters[cluster];
  if (known !== undefined)
    throw new InputError(`${known.file} is about the cluster ${cluster} already; nothing was written`, {
      hint: 'init writes whole files and changes none; --cluster NAME gives this one another name',
    });
  return file;
}

/** An additional file for a cluster that already has one: `home-2.yaml`. */
export function nextInventoryFile(cluster: string, dir: string): string {
  for (let n = 2; ; n += 1) {
    const file = join(dir, `${cluster}-${n}.yaml`);
    if (!existsSync(file)) return file;
  }
}

function fileExistsError(file: string): InputError {
  return new InputError(`${file} exists already, and init never overwrites; nothing was written`, {
    hint: 'move it away, or name another folder with --output; --dry-run prints the file instead',
  });
}

/** Throws InputError if the inventory already has one of these endpoints, and therefore this cluster. */
export function assertNewEndpoints(endpoints: readonly string[], existing: Inventory | null): void {
  for (const cluster of Object.values(existing?.clusters ?? {})) {
    const duplicate = cluster.endpoints.find((endpoint) => endpoints.includes(endpoint));
    if (duplicate !== undefined)
      throw new InputError(
        `${cluster.file} has ${duplicate} already, as cluster ${cluster.name}; nothing was written`,
        {
          hint: 'init writes whole files and changes none; --output DIR writes into another folder',
        },
      );
  }
}

/** Writes a new file, and creates its directory if necessary. */
export function writeInventoryFile(file: string, dir: string, text: string): void {
  try {
    createDirectory(dir);
    createFile(file, text, 0o644);
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') throw fileExistsError(file);
    throw new FailedError(`cannot write ${file}: ${messageOf(error)}; nothing was written`, { cause: error });
  }
}

/** Changes the file that this `init` has written. */
export function editInventoryFile(file: string, edit: (text: string) => string): void {
  rewriteFile(file, edit(readRegularFile(file).bytes.toString('utf8')));
}
