/** Handles the file with a cluster's API token, which is outside of the inventory. */
import { accessSync, constants, existsSync, rmSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { FailedError, InputError, messageOf } from '../../../../util/errors.ts';
import { createDirectory } from '../../../../util/directory.ts';
import { readSecret } from '../../../../inventory/secrets.ts';
import { createFile } from '../../../../util/write-file.ts';
import { findLabDir } from '../../../../cli/lab-directory.ts';
import type { InitContext } from './types.ts';

export interface TokenFile {
  readonly path: string;
  readonly value: string;
}

/** The file that a person has named. Throws InputError for one in the inventory. */
export function resolveTokenPath(named: string, { dir, invocation }: InitContext): string {
  const path = resolve(invocation.cwd, named.replace(/^~(?=\/)/, homedir()));
  const from = relative(dir, path);
  // Git ignores the folder of a lab.
  if (dirname(path) !== findLabDir(dir) && from !== '..' && !from.startsWith(`..${sep}`) && !isAbsolute(from))
    throw new InputError(
      'the token does not belong into the inventory folder, which is kept in git; nothing was written',
    );
  return path;
}

/** The usual file for the inventory in `dir`, unless it holds another token than `value` (null: any token), which may be in use. */
export function freeTokenPath(cluster: string, value: string | null, dir: string): string {
  for (let n = 1; ; n += 1) {
    const path = defaultTokenPath(cluster, dir, n);
    // An empty file is from an `init` that was cut off.
    const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    if (size === 0 || (value !== null && fileContainsToken(path, value))) return path;
  }
}

export function defaultTokenPath(cluster: string, dir: string, n = 1): string {
  return join(findLabDir(dir) ?? defaultTokenDir(), `${cluster}${n === 1 ? '' : `-${n}`}.token`);
}

/** The token that an earlier `init` has left in that file; null: there is no usable one. */
export function readStoredToken(path: string): { readonly user: string; readonly name: string } | null {
  const [, user, name] =
    /^([^!=]+)!([^=]+)=/.exec((existsSync(path) ? readTokenFile(path) : null) ?? '') ?? [];
  return user === undefined || name === undefined ? null : { user, name };
}

/** Whether the file already holds this token, from an earlier `init`. */
export function fileContainsToken(path: string, value: string): boolean {
  return readTokenFile(path) === value;
}

/** null: the file can't be read, or holds no secret. */
function readTokenFile(path: string): string | null {
  try {
    return readSecret({ kind: 'file', path }, {});
  } catch (error) {
    if (error instanceof InputError) return null;
    throw error;
  }
}

/** The folder for tokens: the system's for root, and for the user of the Debian package, who owns it. */
function defaultTokenDir(): string {
  const system = '/etc/proxwarden';
  if (process.getuid?.() === 0) return system;
  try {
    accessSync(system, constants.W_OK);
    return system;
  } catch {
    return join(homedir(), '.config', 'proxwarden');
  }
}

/** Writes the file with mode 0600, but never over another one. Returns a function that reverts this. */
export function writeTokenFile({ path, value }: TokenFile): () => void {
  try {
    createDirectory(dirname(path));
    createFile(path, `${value}\n`, 0o600);
  } catch (error) {
    throw new FailedError(`cannot write the token's file ${path}: ${messageOf(error)}; nothing was written`, {
      cause: error,
    });
  }
  return () => rmSync(path, { force: true });
}

/** Makes sure that the file can be written before the token is made, since that is shown only once. Throws FailedError. */
export function reserveTokenFile(path: string): void {
  try {
    createDirectory(dirname(path));
    // An empty file is from an `init` that was cut off.
    if (statSync(path, { throwIfNoEntry: false })?.size !== 0) createFile(path, '', 0o600);
  } catch (error) {
    throw new FailedError(`cannot write the token's file ${path}: ${messageOf(error)}; nothing was made`, {
      cause: error,
    });
  }
}
