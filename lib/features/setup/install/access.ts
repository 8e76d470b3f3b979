/** Gives the service user the access that it needs, and fixes what root can fix. */

import { rmSync, chmodSync, chownSync, existsSync, lstatSync } from 'node:fs';
import { join, dirname, normalize } from 'node:path';
import { inventoryPrograms } from '../../../inventory/program-digests.ts';
import { privateFiles, secretLocations } from '../../../inventory/secret-locations.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { ENVIRONMENT_FILE } from '../../../system/service-paths.ts';
import { createDirectory } from '../../../util/directory.ts';
import { InputError } from '../../../util/errors.ts';
import { shellWord } from '../../../util/text.ts';
import { checkedShell, type CommandEnv } from './run.ts';
import type { ServiceConfig } from './service-files.ts';
import { unreadableFor } from './users.ts';

/** The directory where `init` and the Debian package keep tokens. */
const SECRETS_DIR = '/etc/proxwarden';
/** The root of ProxWarden's state directories. On a Proxmox VE node it contains the unshared part of the state. */
const STATE_ROOT = '/var/lib/proxwarden';

/** Throws InputError for a token, a certificate or a key that the inventory names and that doesn't exist. */
export function assertFilesExist({ reads }: Pick<ServiceConfig, 'reads'>): void {
  const missing = reads.find((path) => !existsSync(path));
  if (missing !== undefined)
    throw new InputError(`the inventory refers to ${missing}, which does not exist`, {
      hint: 'create the file with the secret (mode 600), then run `proxwarden doctor`',
    });
}

/**
 * Lets the user read the inventory's files in `SECRETS_DIR`. A secret must have mode 600, so the user becomes its owner.
 * Everything else stays root's, and is opened to the user's group. Requires root. Throws FailedError.
 */
export async function shareFiles(runtime: CommandEnv, user: string, inventory: Inventory): Promise<void> {
  const [{ files }, secrets] = [secretLocations(inventory), privateFiles(inventory)];
  const loaded = [...inventory.files, ...inventoryPrograms(inventory)];
  const own = [...files, ...loaded].filter(isShareable);
  if (own.length === 0) return;
  const $ = checkedShell(runtime);
  const group = (await $`id -g -- ${user}`).trim();
  for (const path of await unreadableFor(runtime, user, [...new Set(own.flatMap(pathFromTop))]))
    if (secrets.includes(path) && !loaded.includes(path)) await $`chown ${user}: ${path}`;
    else await $`chgrp ${group} ${path} && chmod g=rX ${path}`;
}

/** A link, or a directory of another user, could lead to any of root's files. */
function isShareable(path: string): boolean {
  if (!path.startsWith(`${SECRETS_DIR}/`) || normalize(path) !== path || path === ENVIRONMENT_FILE)
    return false;
  return pathFromTop(path).every((part) => {
    const found = lstatSync(part, { throwIfNoEntry: false });
    return part === path ? found?.isFile() === true : found?.isDirectory() === true && found.uid === 0;
  });
}

function pathFromTop(path: string): string[] {
  return path === SECRETS_DIR ? [path] : [...pathFromTop(dirname(path)), path];
}

/** A missing permission would otherwise surface a minute later, unnoticed. Requires root. Throws InputError. */
export async function assertReadAccess(
  runtime: CommandEnv,
  { user, node, program, inventory, reads }: Omit<ServiceConfig, 'every'>,
): Promise<void> {
  const needed = [node, program, inventory, ...reads];
  const unreadable = await unreadableFor(runtime, user, needed);
  if (unreadable.length > 0)
    throw new InputError(`the user ${user} cannot read ${unreadable.join(', ')}`, {
      hint: unreadable.some((path) => path.startsWith('/root/'))
        ? 'move the files out of /root, for example to /opt and /etc/proxwarden, or run `proxwarden install --user root`'
        : `run \`chown ${user} FILE\` for each token file, and check that ${user} can enter all parent directories`,
    });
}

/**
 * Ensures that the state directory exists and belongs to the user. `isUsual`: it is the default directory, so the user
 * also gets the files that root has written there. Throws InputError if the directory belongs to someone else.
 */
export async function ensureWriteAccess(
  runtime: CommandEnv,
  { user, writes }: Omit<ServiceConfig, 'every'>,
  { uid, isUsual }: { readonly uid: number; readonly isUsual: boolean },
): Promise<void> {
  const isRoot = process.geteuid?.() === 0;
  for (const folder of writes) {
    const found = lstatSync(folder, { throwIfNoEntry: false });
    if (found === undefined) {
      // Other users may traverse the parent directories.
      createDirectory(dirname(folder), 0o755);
      createDirectory(folder, 0o700);
      if (isRoot && uid !== 0) chownSync(folder, uid, -1);
    } else if (found.uid !== uid) {
      const isManagedDir = isUsual || `${folder}/`.startsWith(`${STATE_ROOT}/`);
      if (!isRoot || !isManagedDir || (found.uid !== 0 && uid !== 0))
        throw new InputError(`the state directory ${folder} belongs to user ${found.uid}, not to ${user}`, {
          hint: `run \`chown -R ${user} ${shellWord(folder)}\`, or choose another directory with --state`,
        });
      await checkedShell(runtime)`chown -R ${user}: ${folder}`;
      // These copies of the inventory name programs, and the earlier owner could write them.
      for (const name of ['inventory.json', 'last-valid.json']) rmSync(join(folder, name), { force: true });
    }
    // The test restore of `init`, or a strict umask, may have created the parent directory for root alone.
    if (isRoot && uid !== 0 && dirname(folder) === STATE_ROOT && lstatSync(STATE_ROOT).uid === 0)
      chmodSync(STATE_ROOT, 0o755);
  }
}
