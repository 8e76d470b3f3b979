/** Gives the service user the access that it needs, and fixes what root can fix. */

import { chmodSync, chownSync, existsSync, lstatSync } from 'node:fs';
import { dirname } from 'node:path';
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
 * Ensures that the user can read the files that it needs. If only root can read a token in `SECRETS_DIR`, the user is
 * given that token and the directory. Otherwise the missing permission would surface a minute later, unnoticed. Throws
 * InputError.
 */
export async function ensureReadAccess(
  runtime: CommandEnv,
  { user, node, program, inventory, reads }: Omit<ServiceConfig, 'every'>,
): Promise<void> {
  if (process.geteuid?.() !== 0 || user === 'root') return;
  const needed = [node, program, inventory, ...reads];
  const ownSecrets = (await unreadableFor(runtime, user, needed)).filter((path) =>
    path.startsWith(`${SECRETS_DIR}/`),
  );
  // git refuses a clone whose top directory belongs to another user.
  const top = existsSync(`${SECRETS_DIR}/.git`) ? [] : [SECRETS_DIR];
  if (ownSecrets.length > 0) await checkedShell(runtime)`chown ${user}: ${top} ${ownSecrets}`;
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
      if (isRoot) chownSync(folder, uid, -1);
    } else if (found.uid !== uid) {
      const isManagedDir = isUsual || `${folder}/`.startsWith(`${STATE_ROOT}/`);
      if (!isRoot || !isManagedDir || (found.uid !== 0 && uid !== 0))
        throw new InputError(`the state directory ${folder} belongs to user ${found.uid}, not to ${user}`, {
          hint: `run \`chown -R ${user} ${shellWord(folder)}\`, or choose another directory with --state`,
        });
      await checkedShell(runtime)`chown -R ${user}: ${folder}`;
    }
    // The test restore of `init`, or a strict umask, may have created the parent directory for root alone.
    if (isRoot && uid !== 0 && dirname(folder) === STATE_ROOT && lstatSync(STATE_ROOT).uid === 0)
      chmodSync(STATE_ROOT, 0o755);
  }
}
