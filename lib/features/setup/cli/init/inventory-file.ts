/** Chooses the path of the new inventory file. Files that existed before this `init` are never modified. */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { InventoryError, loadInventory } from '../../../../inventory/load.ts';
import { inventoryJsonSchema } from '../../../../inventory/schema/file.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
import { createDirectory } from '../../../../util/directory.ts';
import { errnoOf, FailedError, InputError, messageOf } from '../../../../util/errors.ts';
import { createFile } from '../../../../util/write-file.ts';
import { writeTokenFile } from './access/token-file.ts';
import type { ObtainedToken } from './access/token.ts';
import type { InitContext } from './types.ts';

/** The inventory in the directory; null if there is none. Throws InputError if it is invalid. */
export function existingInventory({ dir, invocation }: InitContext): Inventory | null {
  if (!existsSync(dir)) return null;
  const files = readdirSync(dir).filter((name) => !name.startsWith('.') && /\.ya?ml$/i.test(name));
  if (files.length === 0) return null;
  try {
    return loadInventory(dir, { env: invocation.runtime.env });
  } catch (error) {
    if (!(error instanceof InventoryError)) throw error;
    throw new InputError(`the inventory in ${dir} is not valid, so nothing was added`, {
      hint: 'run `proxwarden validate` to list the problems, or choose another directory with --output',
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
    throw new InputError(`${known.file} already defines the cluster ${cluster}; nothing was written`, {
      hint: 'choose another name for this cluster with --cluster NAME',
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

/** `NAME.yaml`, or a numbered file if that exists. */
export function freeInventoryFile(name: string, dir: string): string {
  const file = join(dir, `${name}.yaml`);
  return existsSync(file) ? nextInventoryFile(name, dir) : file;
}

function fileExistsError(file: string): InputError {
  return new InputError(`${file} already exists, and init does not overwrite files; nothing was written`, {
    hint: 'move the file away, choose another directory with --output, or print the new file with --dry-run',
  });
}

/** The inventory's cluster to which one of these endpoints belongs; null: there is none. */
export function findClusterByEndpoint(
  endpoints: readonly string[],
  existing: Inventory | null,
): Cluster | null {
  const clusters = Object.values(existing?.clusters ?? {});
  return clusters.find((cluster) => cluster.endpoints.some((each) => endpoints.includes(each))) ?? null;
}

/** Throws InputError if the inventory already has one of these endpoints, and therefore this cluster. */
export function assertNewEndpoints(endpoints: readonly string[], existing: Inventory | null): void {
  for (const cluster of Object.values(existing?.clusters ?? {})) {
    const duplicate = cluster.endpoints.find((endpoint) => endpoints.includes(endpoint));
    if (duplicate !== undefined)
      throw new InputError(
        `${cluster.file} already lists ${duplicate} for the cluster ${cluster.name}; nothing was written`,
        {
          hint: 'to write a separate inventory, choose another directory with --output DIR',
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

/** Writes new inventory files and the tokens that were entered for them: all of them, or none. */
export function writeNewFiles(
  files: readonly { readonly file: string; readonly text: string; readonly token: ObtainedToken }[],
  { dir, invocation }: InitContext,
): void {
  // A token that was created in the cluster is useless without the inventory file, so don't abort then.
  if (!files.some(({ token }) => token.isCreated)) invocation.signal.throwIfAborted();
  const rollbacks: (() => void)[] = [];
  try {
    for (const { file, text, token } of files) {
      if (token.unwritten !== null) rollbacks.push(writeTokenFile(token.unwritten));
      writeInventoryFile(file, dir, text);
      rollbacks.push(() => rmSync(file));
    }
  } catch (error) {
    for (const rollback of rollbacks) rollback();
    throw error;
  }
}

/** Writes the schema that the first line of each inventory file names, unless the file exists. Only editors read it. */
export function writeSchemaFile({ dir, log }: Pick<InitContext, 'dir' | 'log'>): void {
  const file = join(dir, 'schema.json');
  try {
    createFile(file, `${JSON.stringify(inventoryJsonSchema(), null, 2)}\n`, 0o644);
  } catch (error) {
    const code = errnoOf(error);
    if (code === undefined) throw error;
    if (code !== 'EEXIST') log(`Cannot write ${file} (${code}). \`proxwarden validate --schema\` prints it.`);
  }
}
