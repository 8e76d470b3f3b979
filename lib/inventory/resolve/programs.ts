/**
 * Finds hooks, exec checks and CA files, but only inside the inventory directory, or where the ProxWarden host's
 * configuration allows them. A pull request must not be able to run other programs on that host.
 */

import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, normalize, relative, sep } from 'node:path';
import { trySyscall } from '../../util/errors.ts';
import { printable, shellWord } from '../../util/text.ts';
import { errorCode } from '../read/files.ts';
import { localPartOf } from '../read/shared-inventory.ts';

/** The variable that allows programs outside the inventory directory on this host: absolute paths separated by `:`. */
const ALLOWED_HOOKS = 'PROXWARDEN_ALLOWED_HOOKS';

/** Absolute paths of the programs that the host's administrator allows. */
export function allowedPrograms(env: Readonly<Record<string, string | undefined>>): string[] {
  return (env[ALLOWED_HOOKS] ?? '').split(':').filter((path) => path !== '');
}

export type LookupResult = { readonly path: string } | { readonly message: string; readonly fix: string };

/** A file look-up on this host while an inventory was assembled, and its result. */
export interface FileLookup {
  readonly kind: 'program' | 'place';
  readonly written: string;
  readonly found: LookupResult;
}

/**
 * Finds the files that an inventory names, and records the results: if one changes, the same inventory may mean
 * something else (cache.ts).
 */
export class FileFinder {
  readonly sought: FileLookup[] = [];
  readonly #root: string;
  readonly #local: string;
  readonly #allowed: readonly string[];
  readonly #snapshot: string | undefined;
  constructor(root: string, allowed: readonly string[], snapshot?: string) {
    this.#snapshot = snapshot;
    this.#root = root;
    this.#local = localPartOf(root);
    this.#allowed = allowed;
  }

  program(written: string): LookupResult {
    let found = findProgram(this.#local, this.#allowed, written);
    if (this.#local !== this.#root && !isAbsolute(written) && !existsSync(join(this.#local, written)))
      found = {
        message: `does not exist in ${this.#local} on this node`,
        fix:
          this.#snapshot === undefined
            ? 'put it there on one node, and run `proxwarden install --all-nodes` on that node'
            : 'commit it, and run `proxwarden sync` on this node',
      };
    // In this order, because `sync` may start at any time, and saves the snapshot before it changes a file.
    return this.#note('program', written, this.#programInSnapshot(written) ?? found);
  }

  #programInSnapshot(written: string): LookupResult | null {
    const snapshot = this.#snapshot;
    if (snapshot === undefined || isAbsolute(written) || !existsSync(snapshot)) return null;
    const found = findProgram(snapshot, this.#allowed, written);
    if ('path' in found) return { path: join(this.#local, relative(snapshot, found.path)) };
    // A program that git does not track is a link to the original there.
    const [saved, original] = [snapshot, this.#local].map((dir) =>
      trySyscall(() => realpathSync(join(dir, written))),
    );
    return saved === original ? null : found;
  }

  place(written: string): LookupResult {
    const dir = existsSync(join(this.#local, written)) ? this.#local : this.#root;
    return this.#note('place', written, resolveInside(dir, written));
  }

  #note(kind: FileLookup['kind'], written: string, found: LookupResult): LookupResult {
    this.sought.push({ kind, written, found });
    return found;
  }
}

/** The absolute path of a program that may be run. `allowed`: absolute paths that the host's administrator allows. */
function findProgram(root: string, allowed: readonly string[], written: string): LookupResult {
  if (isAbsolute(written)) {
    if (!allowed.includes(normalize(written))) {
      return {
        message: 'is outside the inventory directory',
        fix: "move it into the inventory directory, or add it to PROXWARDEN_ALLOWED_HOOKS on the ProxWarden host (paths separated by ':')",
      };
    }
    return checkExecutable(normalize(written));
  }
  const found = findInside(root, written);
  return 'path' in found ? checkExecutable(found.path) : found;
}

/**
 * Why a program that was found when the inventory was loaded must not run now; null: it may run. Since then the program
 * or a parent directory may have become a symlink that leads out of the inventory, or world-writable. If the program no
 * longer exists, the caller finds out when running it.
 */
export function whyUnsafeToRun(
  path: string,
  env: Readonly<Record<string, string | undefined>>,
): string | null {
  try {
    const real = realpathSync(path);
    if (real !== path && !allowedPrograms(env).includes(path))
      return `not run, because it became a link to ${printable(real)} after the inventory was read`;
    for (const each of [real, dirname(real)]) {
      const { mode } = statSync(each);
      // In a directory with the sticky bit, users can't replace each other's files.
      if ((mode & 0o002) !== 0 && (each === real || (mode & 0o1000) === 0))
        return `not run, because ${each === real ? 'it' : `its directory ${printable(each)}`} is world-writable; run \`chmod o-w ${shellWord(printable(each))}\``;
    }
    return null;
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(errorCode(error))) return null;
    return `not run, because it cannot be accessed (${errorCode(error)})`;
  }
}

/** The absolute path of an existing file inside the directory, with symbolic links followed. */
function findInside(root: string, written: string): LookupResult {
  let path: string;
  try {
    path = realpathSync(join(root, written));
  } catch (error) {
    return errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR'
      ? { message: 'does not exist', fix: 'use a path relative to the inventory directory' }
      : { message: `cannot be accessed (${errorCode(error)})`, fix: 'check the path and its permissions' };
  }
  const relativePath = relative(root, path);
  if (
    relativePath === '' ||
    relativePath === '..' ||
    relativePath.startsWith(`..${sep}`) ||
    isAbsolute(relativePath)
  ) {
    return {
      message: 'is outside the inventory directory',
      fix: 'move the file itself into the inventory directory',
    };
  }
  return { path };
}

/**
 * Like findInside, for files that are on the ProxWarden host and not in git (a token, a CA). They may be missing where
 * the inventory is only validated, and must exist only when they are used.
 */
export function resolveInside(root: string, written: string): LookupResult {
  const path = join(root, written);
  const relativePath = relative(root, path);
  if (relativePath === '..' || relativePath.startsWith(`..${sep}`) || isAbsolute(relativePath))
    return { message: 'is outside the inventory directory', fix: 'use its absolute path' };
  return existsSync(path) ? findInside(root, written) : { path };
}

function checkExecutable(path: string): LookupResult {
  try {
    const status = statSync(path);
    if (!status.isFile()) return { message: 'is not a regular file', fix: 'specify an executable file' };
    // access(2) is not used: root may execute any file with an x bit, but the result should be the same for every user.
    if ((status.mode & 0o111) === 0)
      return { message: 'is not executable', fix: 'run `chmod +x` on the file (git tracks the mode)' };
    return { path };
  } catch (error) {
    return { message: `cannot be accessed (${errorCode(error)})`, fix: 'check that it exists on this host' };
  }
}
