/** Reads and writes the settings of a clone directly, since root must not run git in another user's clone. */

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { findClone } from '../../../inventory/read/clone.ts';
import { localPartOf } from '../../../inventory/read/shared-inventory.ts';
import { createDirectory, realPath } from '../../../util/directory.ts';
import { errnoOf, FailedError, trySyscall } from '../../../util/errors.ts';
import { readRegularFile } from '../../../util/read-file.ts';
import { withoutCredentials } from '../../../util/url.ts';
import { rewriteFile } from '../../../util/write-file.ts';

/** The branch and the URL, without credentials, that the clone around `dir` follows; null: there is none. */
export function remoteOf(dir: string): { readonly url: string; readonly branch: string } | null {
  const clone = findClone(realPath(localPartOf(dir)));
  if (clone === null) return null;
  const read = (name: string): string => trySyscall(() => textOf(join(clone, '.git', name))) ?? '';
  const sections = read('config').split(/^\[/m);
  const setting = (section: string, key: string): string | undefined =>
    new RegExp(`^\\s*${key} = (.*)`, 'm').exec(
      sections.find((text) => text.startsWith(`${section}]`)) ?? '',
    )?.[1];
  const local = /^ref: refs\/heads\/(.*)/.exec(read('HEAD'))?.[1];
  if (local === undefined) return null;
  const url = setting(`remote "${setting(`branch "${local}"`, 'remote') ?? 'origin'}"`, 'url');
  const branch = setting(`branch "${local}"`, 'merge')?.replace('refs/heads/', '') ?? local;
  return url === undefined ? null : { url: withoutCredentials(url), branch };
}

/** Beside the inventory in `dir`, so that all nodes have it if they share that. */
export function deployKeyOf(dir: string): string {
  return join(dirname(dir), 'deploy-key');
}

/** If the path is in a clone, makes git ignore it there, and its backup. Throws FailedError. */
export function keepOutOfGit(path: string): void {
  const real = realPath(path);
  const clone = findClone(dirname(real));
  if (clone === null) return;
  const file = join(clone, '.git', 'info', 'exclude');
  const pattern = `/${relative(clone, real).replaceAll(/[\\*?[ ]/g, '\\$&')}`;
  try {
    const text = existsSync(file) ? textOf(file) : '';
    if (text.split('\n').includes(pattern)) return;
    createDirectory(dirname(file));
    rewriteFile(file, `${text.trimEnd()}\n${pattern}\n${pattern}~\n`);
  } catch (error) {
    const code = errnoOf(error);
    if (code === undefined) throw error;
    throw new FailedError(`cannot make git ignore ${path} (${code})`, {
      hint: `add the line ${pattern} to ${file}`,
    });
  }
}

function textOf(file: string): string {
  return readRegularFile(file, { follow: false }).bytes.toString();
}
