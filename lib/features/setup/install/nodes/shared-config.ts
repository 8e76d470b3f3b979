/** Derives the files in `SHARED_CONFIG` from an inventory on one host. */

import { basename, join, resolve } from 'node:path';
import { replacements, withEdits } from '../../../../inventory/edit.ts';
import { readInventoryDirectory } from '../../../../inventory/read/files.ts';
import { secretLocations } from '../../../../inventory/secret-locations.ts';
import { readSecret } from '../../../../inventory/secrets.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import type { Runtime } from '../../../../model/runtime.ts';
import { ALL_NODES_DIRS, SHARED_CONFIG } from '../../../../system/shared-files.ts';
import { isOnClusterFs } from '../../../../util/cluster-files.ts';
import { readRegularText } from '../../../../util/read-file.ts';
import { assertFilesExist } from '../access.ts';

/**
 * Their texts by path. A secret from the environment becomes a file too, since the other nodes lack the variable.
 * `edit` may change the text of each inventory file. Throws InputError for a missing secret.
 */
export function sharedConfigOf(
  inventory: Inventory,
  env: Runtime['env'],
  edit: (file: string, text: string) => string,
): Map<string, string> {
  const { files, variables } = secretLocations(inventory);
  assertFilesExist({ reads: files });
  const texts = new Map<string, string>();
  const store = (name: string, text: string): string => {
    const path = join(SHARED_CONFIG, name.replaceAll(/[^\w.-]/g, '_'));
    if ((texts.get(path) ?? text) !== text) return store(`other-${name}`, text);
    texts.set(path, text);
    return path;
  };
  const relocate = (value: string): string | undefined => {
    const name = variables.find((variable) => value === `env:${variable}`);
    if (name !== undefined)
      return `file:${store(`${name}.secret`, `${readSecret({ kind: 'env', name }, env)}\n`)}`;
    // A certificate with a relative path stays with the programs.
    const [, prefix, written = ''] = /^(file:|(?=\/))(.+)/.exec(value) ?? [];
    const path = resolve(inventory.dir, written);
    if (prefix === undefined || isOnClusterFs(path) || !files.some((file) => resolve(file) === path))
      return undefined;
    return prefix + store(basename(path), readRegularText(path));
  };
  for (const { file, text } of readInventoryDirectory(inventory.dir).sources) {
    const edited = edit(basename(file), text);
    texts.set(
      join(ALL_NODES_DIRS.inventory, basename(file)),
      withEdits(edited, replacements(edited, relocate), file),
    );
  }
  return texts;
}
