/** Lets Node.js or zx start the script of a command in a clone. In a bundle, these functions do nothing. */

import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { realPath } from '../lib/util/directory.ts';
import { EXIT } from '../lib/util/errors.ts';

/** Runs the command of the script at `url`, if the process was started with that script. */
export function runIfMain(url: string, command = basename(url, '.ts')): void {
  const words = argumentsOf(url);
  if (words === null) return;
  // Background processes and those of another user start the bundle, which needs no loader.
  process.argv = [process.execPath, join(import.meta.dirname, '../dist/proxwarden.js'), command, ...words];
  process.execArgv = [];
  // An `await` would deadlock, since the entry point imports the calling script.
  void import(new URL('proxwarden.ts', import.meta.url).href);
}

/** For a file that only exports. If it were started, it would do nothing and report success. */
export function refuseIfMain(url: string): void {
  if (argumentsOf(url) === null) return;
  process.stderr.write(`proxwarden: ${fileURLToPath(url)} is not a command; see scripts/README.md\n`);
  process.exitCode = EXIT.usage;
}

/** Null unless the process was started with this file. zx has it among its own arguments. */
function argumentsOf(url: string): string[] | null {
  if (!url.endsWith('.ts')) return null;
  const [, main = '', ...words] = process.argv;
  const isThis = (word: string): boolean => realPath(resolve(word)) === fileURLToPath(url);
  if (isThis(main) || isThis(`${main}.ts`)) return words;
  const at = realPath(main).includes('/zx/') ? words.findIndex(isThis) : -1;
  return at === -1 ? null : words.toSpliced(at, 1);
}

refuseIfMain(import.meta.url);
