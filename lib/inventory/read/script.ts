/** Finds out from its first line why a script would not start, without running it. */

import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { trySyscall } from '../../util/errors.ts';
import { readRegularFile } from '../../util/read-file.ts';
import { printable } from '../../util/text.ts';

/** The kernel reads no more. */
const HEAD_BYTES = 256;
const SERVICE_PATH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/** The problem and its fix, on any host. */
export function whyMalformedScript(path: string): string | null {
  const line = firstLine(path);
  if (line.startsWith('\ufeff#!')) return 'starts with a byte order mark → save it as UTF-8 without one';
  return line.startsWith('#!') && line.includes('\r')
    ? 'cannot be started, because it has Windows line endings (CRLF) → save it with LF'
    : null;
}

/** The problem and its fix, on this host. `searchPath` adds to the directories of a service. */
export function whyScriptCannotStart(path: string, searchPath = ''): string | null {
  const [, first, second] =
    /^#![ \t]*(\S+)(?:[ \t]+(?:-S +)?([^-\s=][^\s=]*)(?!\S))?/.exec(firstLine(path)) ?? [];
  const needed = basename(first ?? '') === 'env' ? [first, second] : [first];
  const dirs = [...SERVICE_PATH, ...searchPath.split(':')];
  const missing = needed.find(
    (name) => name !== undefined && !dirs.some((dir) => existsSync(resolve(dir, name))),
  );
  return (
    whyMalformedScript(path) ??
    (missing === undefined ? null : `needs ${printable(missing)}, which this host lacks → install it`)
  );
}

function firstLine(path: string): string {
  return (
    trySyscall(() => readRegularFile(path, { most: HEAD_BYTES }).bytes.toString().split('\n', 1)[0]) ?? ''
  );
}
