/** Gives the service's user the access that it needs. If root can correct something, this does. */
import { chownSync, existsSync, lstatSync } from 'node:fs';
import { dirname } from 'node:path';
import { InputError } from '../../../util/errors.ts';
import { createDirectory } from '../../../util/directory.ts';
import { checkedShell, type CommandEnv } from './run.ts';
import type { ServiceConfig } from './service-files.ts';
import { unreadableFor } from './users.ts';

/** The folder where `init` and the Debian package keep tokens. */
const SECRETS_DIR = '/etc/proxwarden';
/** The folder for states of ours, and on a node of Proxmox VE for the part of the state that is not shared. */
const STATE_ROOT = '/var/lib/proxwarden';

/** Throws InputError for a token, a certificate or a key that the inventory names and that doesn't exist. */
export function assertFilesExist({ reads }: Pick<ServiceConfig, 'reads'>): void {
  const missing = reads.find((path) => !existsSync(path));
  if (missing !== undefined)
    throw new InputError(`${missing} does not exist, and the inventory names it`, {
      hint: 'put the secret into it, mode 600; `proxwarden doctor` says what else is missing',
    });
}

/**
 * Lets the user read the files that it needs: if only root can read a token of ours, the user gets it, with our folder.
 * Otherwise a missing right would show up a minute later, when nobody looks. Throws InputError.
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
  if (ownSecrets.length > 0) await checkedShell(runtime)`chown ${user}: ${SECRETS_DIR} ${ownSecrets}`;
  const unreadable = await unreadableFor(runtime, user, needed);
  if (unreadable.length > 0)
    throw new InputError(`${user} can't read ${unreadable.join(', ')}`, {
      hint: unreadable.some((path) => path.startsWith('/root/'))
        ? 'move it out of /root, for example to /opt and /etc/proxwarden; or let root run it: --user root'
        : `chown ${user} for a token; all of it has to be in folders that ${user} may enter`,
    });
}

/**
 * Makes sure that the state folder exists and belongs to the user. `isUsual`: nobody has named the folder, so it is ours, and
 * the user gets the files that root has written there. Throws InputError if the folder belongs to somebody else.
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
      // Other users may pass through the folders above it.
      createDirectory(dirname(folder), 0o755);
      createDirectory(folder, 0o700);
      if (isRoot) chownSync(folder, uid, -1);
    } else if (found.uid !== uid) {
      const isManagedDir = isUsual || `${folder}/`.startsWith(`${STATE_ROOT}/`);
      if (!isRoot || !isManagedDir || (found.uid !== 0 && uid !== 0))
        throw new InputError(`the state folder ${folder} belongs to user ${found.uid}, not to ${user}`, {
          hint: `chown -R ${user} ${folder}, or name another folder with --state`,
        });
      await checkedShell(runtime)`chown -R ${user}: ${folder}`;
    }
  }
}
