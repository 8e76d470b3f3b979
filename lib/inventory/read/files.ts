/** Finds and reads the inventory's files: only small, regular files directly in the directory. */

import { readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, resolve, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Checkout } from '../../model/inventory/checkout.ts';
import { listFiles } from '../../util/cluster-files.ts';
import { realPath } from '../../util/directory.ts';
import { trySyscall } from '../../util/errors.ts';
import { NotAFileError, readRegularFile } from '../../util/read-file.ts';
import { printable, shellWord } from '../../util/text.ts';
import type { InventoryProblem } from '../problems.ts';
import { fileDigest, findClone, readSyncRecord, snapshotDir } from './clone.ts';
import { isSharedInventory, localPartOf } from './shared-inventory.ts';

const FIRST_INVENTORY =
  'run `proxwarden init` to create one, write one as in docs/cron.md, or try the simulator with `proxwarden lab up`';

const MAX_FILES = 200;
const MAX_FILE_BYTES = 1024 ** 2;
/** The total size limit for all files, which allows thousands of guests. */
const MAX_TOTAL_BYTES = 4 * 1024 ** 2;

interface SourceFile {
  /** The file's name for display. */
  readonly file: string;
  readonly text: string;
}

export interface InventoryDirectory {
  /** The real path of the directory. */
  readonly root: string;
  /** The files that can be read, and the problems of the others. */
  readonly sources: readonly SourceFile[];
  readonly problems: readonly InventoryProblem[];
  /** The directory doesn't exist or has no inventory file, which means that nothing is to be protected. */
  readonly withdrawn?: boolean;
  /** If this directory exists, it has the programs that belong to these files. */
  readonly snapshot?: string;
  readonly checkout?: Checkout;
}

/** Reads the directory's files, or a single file. Never throws for errors that a user can cause. */
export function readInventoryDirectory(dir: string): InventoryDirectory {
  if (isSingleFile(dir)) return readFiles(dirname(dir), dirname(dir), basename(dir));
  const root = realPath(resolve(dir));
  if (isSharedInventory(root)) return withNodeCheckout(readFiles(dir), localPartOf(root));
  const clone = findClone(root);
  if (clone === null) return readFiles(dir);
  // `sync` writes its record before and after it changes files, and only a few times in all.
  for (;;) {
    const record = readSyncRecord(clone);
    const isSynced = record !== null && join(clone, record.inventory) === root;
    const folder = isSynced ? readCheckout(dir, clone, record) : readFiles(dir);
    if (isDeepStrictEqual(record, readSyncRecord(clone))) return folder;
  }
}

/**
 * Adds the commit and the programs of this node's clone to the shared inventory, which has neither. It counts as edited
 * if its files differ from the clone's.
 */
function withNodeCheckout(folder: InventoryDirectory, local: string): InventoryDirectory {
  if (isSharedInventory(local) || findClone(local) === null) return folder;
  const { checkout, snapshot, sources } = readInventoryDirectory(local);
  if (checkout === undefined || snapshot === undefined) return folder;
  const [cloned, shared] = [sources, folder.sources].map((files) => files.map(({ text }) => text.trimEnd()));
  const edited = checkout.revision.edited || !isDeepStrictEqual(cloned, shared);
  return { ...folder, snapshot, checkout: { ...checkout, revision: { ...checkout.revision, edited } } };
}

function readCheckout(dir: string, clone: string, record: Checkout['record']): InventoryDirectory {
  const { commit, files, applying } = record;
  const snapshot = join(snapshotDir(clone, commit), record.inventory);
  const from = applying === null ? dir : snapshot;
  const folder = readSnapshot(dir, from);
  const edited =
    folder.sources.some(({ file }) => !Object.hasOwn(files, basename(file))) ||
    Object.entries(files).some(
      ([path, digest]) => digest === null || fileDigest(join(from, path)) !== digest,
    );
  return { ...folder, snapshot, checkout: { clone, record, revision: { commit, edited } } };
}

/** Reads the files in `snapshot` as if they were in `dir`. */
export function readSnapshot(dir: string, snapshot: string): InventoryDirectory {
  return { ...readFiles(dir, snapshot), root: realPath(resolve(dir)), snapshot };
}

function readFiles(dir: string, from = dir, only?: string): InventoryDirectory {
  const problems: InventoryProblem[] = [];
  const sources: SourceFile[] = [];
  const add = (file: string, message: string, fix: string): void => {
    problems.push({ file, line: 0, col: 0, path: '', message, fix });
  };
  const fail = (message: string, fix: string): InventoryDirectory => {
    add(dir, message, fix);
    return { root: dir, sources, problems };
  };
  let root: string;
  let names: string[];
  try {
    if (!statSync(from).isDirectory())
      return fail(
        'is not a directory or a *.yaml file',
        'specify the directory that contains the inventory files',
      );
    root = realpathSync(from);
    names = only === undefined ? listFiles(from).filter(isInventoryFile).toSorted() : [only];
  } catch (error) {
    const missing = errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR';
    return missing
      ? {
          ...fail(
            `the inventory ${isInventoryFile(basename(dir)) ? 'file' : 'directory'} does not exist`,
            `specify it with --inventory DIR or PROXWARDEN_INVENTORY, or ${FIRST_INVENTORY}`,
          ),
          withdrawn: true,
        }
      : fail(`the inventory directory cannot be read (${errorCode(error)})`, 'check its permissions');
  }
  if (names.length === 0)
    return {
      ...fail('the inventory directory contains no *.yaml file', FIRST_INVENTORY),
      withdrawn: true,
    };
  if (names.length > MAX_FILES) {
    return fail(`contains ${names.length} inventory files`, `merge them into at most ${MAX_FILES} files`);
  }
  let remainingBytes = MAX_TOTAL_BYTES;
  for (const name of names) {
    const file = join(dir, name);
    const read = readSmallFile(join(from, name));
    if (typeof read !== 'string') {
      add(file, read.message, read.fix);
      continue;
    }
    remainingBytes -= Buffer.byteLength(read);
    if (remainingBytes < 0) {
      add(dir, 'contains more than 4 MiB of inventory files', 'split it into several inventories');
      return { root, sources: [], problems };
    }
    sources.push({ file: printable(file), text: read });
  }
  return { root, sources, problems };
}

/**
 * Checks whether the directory or an inventory file in it is world-writable, and returns that path and the command that
 * fixes it, or null. This matters because the inventory determines which programs run here and where secrets are sent.
 * Files that have vanished or can't be examined are skipped.
 */
export function findWorldWritable(root: string): { readonly path: string; readonly fix: string } | null {
  const names = trySyscall(() => readdirSync(root)) ?? [];
  for (const path of [root, ...names.filter(isInventoryFile).map((name) => join(root, name))]) {
    const mode = trySyscall(() => statSync(path).mode) ?? 0;
    if ((mode & 0o002) !== 0)
      return { path: printable(path), fix: `chmod o-w ${shellWord(printable(path))}` };
  }
  return null;
}

/** Whether the path names an inventory file, instead of a directory. */
export function isSingleFile(path: string): boolean {
  return isInventoryFile(basename(path)) && trySyscall(() => statSync(path).isFile()) === true;
}

export function isInventoryFile(name: string): boolean {
  return !name.startsWith('.') && /\.ya?ml$/i.test(name);
}

/**
 * Reads the text of a regular file, or returns the problem with it. It doesn't follow links and doesn't wait for pipes.
 */
export function readSmallFile(path: string): string | { message: string; fix: string } {
  let bytes: Uint8Array = new Uint8Array();
  try {
    ({ bytes } = readRegularFile(path, { most: MAX_FILE_BYTES, follow: false }));
    if (bytes.length > MAX_FILE_BYTES)
      return { message: 'is larger than 1 MiB', fix: 'split it into several files' };
    // `fatal`: with a wrong encoding, names would get replacement characters. A leading BOM is dropped.
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError)
      return {
        message: `is not UTF-8 text (see line ${firstBadLine(bytes)})`,
        fix: 'save it as UTF-8',
      };
    if (error instanceof NotAFileError)
      return { message: 'is not a regular file', fix: 'remove it or change its extension' };
    if (errorCode(error) === 'ELOOP') {
      return { message: 'is a symbolic link', fix: 'replace the link with the file itself' };
    }
    return {
      message: `cannot be read (${errorCode(error)})`,
      fix: 'check that the file exists and is readable',
    };
  }
}

/** The number of the first line that is not UTF-8. */
function firstBadLine(bytes: Uint8Array): number {
  const before = new TextDecoder().decode(bytes).split('\ufffd', 1)[0] ?? '';
  return before.split('\n').length;
}

/** Windows marks UTF-16 ("Unicode" in its editors) at the beginning of the file. */
function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** The error's code, `ENOENT` and the like. Rethrows errors that don't come from the operating system. */
export function errorCode(error: unknown): string {
  if (error instanceof Error && 'code' in error && typeof error.code === 'string') return error.code;
  throw error;
}
