/** Writes the files in `.git/proxwarden/`. Throws the system's errors. */

import {
  copyFileSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { snapshotDir, syncPath } from '../../../inventory/read/clone.ts';
import type { SyncRecord } from '../../../model/inventory/checkout.ts';
import { syncDirectory } from '../../../util/directory.ts';
import { errnoOf, trySyscall } from '../../../util/errors.ts';
import { readRegularFile } from '../../../util/read-file.ts';
import { DAY_MS } from '../../../util/units.ts';
import { replaceFile } from '../../../util/write-file.ts';

/** Longer than any operation runs. */
const SNAPSHOT_LIFETIME_MS = 7 * DAY_MS;

export function writeRecord(clone: string, record: SyncRecord): void {
  replaceFile(syncPath(clone, 'sync.json'), `${JSON.stringify(record, null, 2)}\n`, { mode: 0o644 });
  syncDirectory(syncPath(clone));
}

export function removeTree(path: string): void {
  rmSync(path, { recursive: true, force: true });
}

export function pruneSnapshots(clone: string, now: number): void {
  for (const commit of readdirSync(syncPath(clone, 'snapshots'))) {
    const snapshot = snapshotDir(clone, commit);
    if (now - lstatSync(snapshot).mtimeMs > SNAPSHOT_LIFETIME_MS) removeTree(snapshot);
  }
}

/** Node.js decodes other names with replacement characters, and cannot open them. Only git writes those files. */
export function isUtf8Name(path: string): boolean {
  return !path.includes('\ufffd');
}

/** Relative paths and their parent directories, including `.`. */
export function withParents(paths: Iterable<string>): Set<string> {
  const all = new Set<string>();
  for (const path of paths) for (let part = path; !all.has(part); part = dirname(part)) all.add(part);
  return all;
}

/**
 * Adds the entries of `from` to `to`. Those in `kept` become hard links, which keep their content because git replaces
 * files. The others, such as a secret or the state, become symbolic links, unless they are `omitted`.
 */
export function mirror(
  from: string,
  to: string,
  paths: { readonly kept: ReadonlySet<string>; readonly omitted?: ReadonlySet<string> },
  below = '',
): void {
  mkdirSync(join(to, below), { recursive: true });
  for (const entry of readdirSync(join(from, below), { withFileTypes: true })) {
    const path = join(below, entry.name);
    const [source, target] = [join(from, path), join(to, path)];
    if (path === '.git' || !isUtf8Name(path) || paths.omitted?.has(path) === true) continue;
    if (!paths.kept.has(path)) symlinkSync(source, target);
    else if (entry.isDirectory()) mirror(from, to, paths, path);
    else if (entry.isSymbolicLink()) symlinkSync(readlinkSync(source), target);
    else linkOrCopy(source, target);
  }
}

function linkOrCopy(source: string, target: string): void {
  try {
    linkSync(source, target);
  } catch (error) {
    // The file belongs to another user, or the file system has no hard links.
    if (!['EPERM', 'EXDEV', 'ENOTSUP'].includes(errnoOf(error) ?? '')) throw error;
    copyFileSync(source, target);
  }
}

/** Makes these files in `dir` survive a power loss. git does not do that for a work tree. */
export function flush(dir: string, paths: Iterable<string>): void {
  for (const path of withParents(paths)) {
    const found = trySyscall(() => lstatSync(join(dir, path)));
    if (found !== undefined && (found.isFile() || found.isDirectory())) syncDirectory(join(dir, path));
  }
}

/** The bytes of a file, or the target of a link, as git stores them; null: there is neither. */
export function contentOf(path: string): Buffer | null {
  const found = trySyscall(() => lstatSync(path));
  if (found === undefined || found.isDirectory()) return null;
  return found.isSymbolicLink() ? readlinkSync(path, 'buffer') : readRegularFile(path).bytes;
}

/** Has the new version of each file that the commit changes. */
export function incomingDir(clone: string): string {
  return syncPath(clone, 'work', 'incoming');
}
