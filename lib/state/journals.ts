/** Reads the journal files, one per operation. */

import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { Operation } from '../model/operation.ts';
import { createSubdirectory } from '../util/directory.ts';
import { errnoOf, StateError } from '../util/errors.ts';
import { plainText } from '../util/text.ts';
import { WEEK_MS } from '../util/units.ts';
import { DurableJson, fileFailure, readText } from './durable.ts';

export type JournalFile = DurableJson<Operation>;

export function journalFile(path: string): JournalFile {
  return new DurableJson(path, {
    schema: Operation,
    version: 2,
    oldest: 1,
    what: 'operation journal',
    advice:
      'ProxWarden takes no action on its guest until you restore the file from a backup, or verify in the cluster that the operation has no running task and move the file away',
  });
}

export function readJournal(file: JournalFile): Operation | null {
  const { path } = file;
  const found = file.read();
  if (found !== null && !path.endsWith(`/${found.id}.json`))
    throw new StateError(
      `operation journal ${path} belongs to another operation (${plainText(found.id, 80)}) and was left unchanged; move the file away`,
    );
  return found;
}

/** The operation in that file; null if it is still running, or the file is unreadable or missing. */
export function readEndedJournal(file: JournalFile): Operation | null {
  try {
    const op = readJournal(file);
    return op === null || op.status === 'running' ? null : op;
  } catch (error) {
    if (!(error instanceof StateError)) throw error;
    return null;
  }
}

/**
 * Whether the operation started more than a week ago and has ended. Uses only the file name and one line of the text,
 * since validating the whole file takes much longer.
 */
export function isOldJournal(path: string, now: number): boolean {
  const day = new Date(now - WEEK_MS).toISOString().slice(0, 10).replaceAll('-', '');
  return basename(path) < `op-${day}` && /^ {2}"status": "(?!running")\w+",?$/m.test(readText(path) ?? '');
}

export function journalNames(folder: string): string[] {
  try {
    return readdirSync(folder)
      .filter((name) => name.endsWith('.json') && !name.startsWith('.'))
      .toSorted();
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return [];
    throw fileFailure(folder, `read ${folder}`, error);
  }
}

export function createJournalDirectory(folder: string): void {
  try {
    createSubdirectory(folder, 0o700);
  } catch (error) {
    throw fileFailure(folder, `create the directory ${folder}`, error);
  }
}

/** The guest name in a corrupt journal. The name is in the first lines, which may be intact. */
export function guestNameInJournal(path: string): string | null {
  let text: string | null;
  try {
    text = readText(path);
  } catch (error) {
    if (error instanceof StateError) return null;
    throw error;
  }
  const quoted = /^ {2}"container": ("(?:[^"\\]|\\.)*"),?$/m.exec(text ?? '')?.[1];
  if (quoted === undefined) return null;
  try {
    const name: unknown = JSON.parse(quoted);
    return typeof name === 'string' ? name : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
