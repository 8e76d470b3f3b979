/**
 * Finds files on pmxcfs, where a rename is not atomic: if a process has the target open, the target is first renamed to
 * `.fuse_hidden…`. In that gap, and after a power cut in it, the file exists only under its replacement's name. On
 * other file systems these functions do the obvious. They throw the system's errors.
 */

import {
  closeSync,
  existsSync,
  fsyncSync,
  lstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { trySyscall } from './errors.ts';

/** The mount point of pmxcfs, the file system that all nodes of a Proxmox VE cluster share. */
export const CLUSTER_FS = '/etc/pve';

export const NO_QUORUM_HINT = 'use a node that has quorum, or run `proxwarden status` for the next step';

/** `path`: absolute, without symbolic links. */
export function isOnClusterFs(path: string): boolean {
  return path === CLUSTER_FS || path.startsWith(`${CLUSTER_FS}/`);
}

/** The write-ahead log of the SQLite database in which pmxcfs stores its files on this node. */
export const CLUSTER_DATABASE_LOG = '/var/lib/pve-cluster/config.db-wal';

/**
 * Makes all writes to pmxcfs so far survive a power loss. pmxcfs ignores an fsync of its files, and never syncs a commit
 * (docs/dev/proxmox.md, “Power cuts”). Opening the database through SQLite could checkpoint or delete the log.
 */
export function syncClusterFs(): void {
  const handle = openSync(CLUSTER_DATABASE_LOG, 'r');
  try {
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}

/** Where a complete replacement waits for its rename. */
export function secondNameOf(path: string): string {
  return join(dirname(path), `.${basename(path)}.next`);
}

const SECOND_NAME = /^\.(.+)\.next$/;
/** Release 0.1.0 renames its temporary file directly. */
const TEMPORARY_NAME = /^\.(.+)\.\d+\.[0-9a-f]{8}\.tmp$/;

function isDisplaced(entry: string): boolean {
  return entry.startsWith('.fuse_hidden');
}

/** For each file that is in the gap of a rename, the path of its newest replacement. */
function replacementsIn(dir: string, entries: readonly string[]): Map<string, string> {
  const hasDisplaced = entries.some(isDisplaced);
  const found = entries.flatMap((entry) => {
    const secondOf = SECOND_NAME.exec(entry)?.[1];
    const name = secondOf ?? (hasDisplaced ? TEMPORARY_NAME.exec(entry)?.[1] : undefined);
    if (name === undefined || entries.includes(name)) return [];
    const path = join(dir, entry);
    const status = lstatSync(path, { throwIfNoEntry: false });
    // An empty temporary file belongs to a new file. One that has gone was renamed just now.
    if (secondOf === undefined && status?.size === 0) return [];
    return { name, path, changedAt: status?.mtimeMs ?? Number.MAX_VALUE };
  });
  return new Map(found.toSorted((a, b) => a.changedAt - b.changedAt).map(({ name, path }) => [name, path]));
}

/** The names in a directory, including those of files that are being replaced. */
export function listFiles(dir: string): string[] {
  const entries = readdirSync(dir);
  return isOnClusterFs(dir) ? [...entries, ...replacementsIn(dir, entries).keys()] : entries;
}

/** Where one listing shows a file of pmxcfs; undefined: the file does not exist. */
export function locateFile(path: string): string | undefined {
  const [dir, name] = [dirname(path), basename(path)];
  const entries = readdirSync(dir);
  return entries.includes(name) ? path : replacementsIn(dir, entries).get(name);
}

export function fileExists(path: string): boolean {
  return existsSync(path) || (isOnClusterFs(path) && trySyscall(() => locateFile(path)) !== undefined);
}

/**
 * Completes the renames that were interrupted in their gap, and drops those that never began: of `only` one file, or
 * of all. Nobody else may be writing those files.
 */
export function settleReplacements(dir: string, only?: string): void {
  if (!isOnClusterFs(dir)) return;
  const entries = readdirSync(dir);
  const isSelected = (name?: string): boolean => name !== undefined && name === (only ?? name);
  const interrupted = [...replacementsIn(dir, entries)];
  for (const [name, path] of interrupted) if (isSelected(name)) renameSync(path, join(dir, name));
  const isRepaired = interrupted.length > 0 && interrupted.every(([name]) => isSelected(name));
  for (const entry of entries)
    if (isSelected(SECOND_NAME.exec(entry)?.[1]) || (isRepaired && isDisplaced(entry)))
      rmSync(join(dir, entry), { force: true });
}
