/** Reads another version of an inventory from a directory or from git. */

import { statSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Runtime } from '../../model/runtime.ts';
import { sh, type Sh } from '../../system/sh.ts';
import { InputError } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import { InventoryError } from '../problems.ts';
import { findClone } from './clone.ts';
import { localPartOf } from './shared-inventory.ts';

const GIT_TIMEOUT_MS = 30_000;

/**
 * Reads another version of the inventory directory `dir`. `version` is a directory or a git ref; `flag` is the flag
 * that named it. Throws InputError when it doesn't exist, and the errors of `read`.
 */
export async function readInventoryVersion<T>(
  {
    version,
    flag,
    dir,
    cwd,
  }: { readonly version: string; readonly flag: string; readonly dir: string; readonly cwd: string },
  runtime: Pick<Runtime, 'env'>,
  signal: AbortSignal,
  read: (folder: string) => T,
): Promise<T> {
  const folder = resolve(cwd, version);
  return existsSync(folder)
    ? read(folder)
    : withGitVersion({ ref: version, flag, dir: localPartOf(dir) }, runtime, signal, read);
}

/**
 * Extracts the inventory directory `dir` at `ref` (`origin/main`) into a temporary directory while `work` runs. The
 * repository is not changed. Throws InputError when git has no such version.
 */
async function withGitVersion<T>(
  { ref, flag, dir }: { readonly ref: string; readonly flag: string; readonly dir: string },
  { env: { PATH = '', HOME = '' } }: Pick<Runtime, 'env'>,
  signal: AbortSignal,
  work: (folder: string) => T,
): Promise<T> {
  const run = sh({ env: { PATH, HOME, LC_ALL: 'C' }, timeoutMs: GIT_TIMEOUT_MS, signal });
  const $ = async (...line: Parameters<Sh>): Promise<string> => {
    const { stdout, failure } = await run(...line);
    if (failure === null) return stdout;
    const why = failure.replace(/^fatal: /, '');
    throw new InputError(`${plainText(ref)} is neither a directory nor a git revision of ${dir}: ${why}`, {
      hint: `specify a directory, branch, tag or commit, for example ${flag} origin/main`,
    });
  };
  // git would parse it as a flag.
  if (ref.startsWith('-')) throw new InputError(`${flag} ${plainText(ref)} is not a git revision`);
  // Root's commands run as the service's user, and git refuses the clone of another user, even that of root.
  const clone = findClone(dir);
  const trust =
    clone !== null && statSync(join(clone, '.git')).uid === 0 ? ['-c', `safe.directory=${clone}`] : [];
  const [root = '', tree = ''] = (await $`git ${trust} -C ${dir} rev-parse --show-toplevel ${ref}:./`).split(
    '\n',
  );
  const temporary = mkdtempSync(join(tmpdir(), 'proxwarden-version-'));
  try {
    const [archive, folder] = [join(temporary, 'tar'), join(temporary, 'inventory')];
    await $`git ${trust} -C ${root} archive --output=${archive} ${tree}`;
    mkdirSync(folder);
    await $`tar -xf ${archive} -C ${folder}`;
    return work(folder);
  } catch (error) {
    if (!(error instanceof InventoryError)) throw error;
    // Name the files in git's `ref:path` form, since the temporary directory will be deleted.
    const named = (file: string): string => file.replace(join(temporary, 'inventory'), `${plainText(ref)}:.`);
    throw new InventoryError(error.problems.map((problem) => ({ ...problem, file: named(problem.file) })));
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}
