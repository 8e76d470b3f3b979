/**
 * Writes ProxWarden's files into system directories. The first line of each marks it as managed, and contains a hash of
 * the rest. An edited file is neither overwritten nor removed.
 */

import { createHash } from 'node:crypto';
import { chmodSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { serviceUserIn, SERVICE_FILES } from '../../../system/service-paths.ts';
import { syncDirectory } from '../../../util/directory.ts';
import { BlockedError, errnoOf, InputError } from '../../../util/errors.ts';
import { readRegularText } from '../../../util/read-file.ts';
import { replaceFile } from '../../../util/write-file.ts';
import type { InstalledFile, SchedulerKind } from './service-files.ts';

/** Part of the file format; never reword it. Every version recognizes its own unedited files by this exact line. */
const MANAGED_HEADER =
  '# Made by `proxwarden install`; `proxwarden uninstall` removes it. Edited, it is left alone.';

export function withManagedHeader(text: string): string {
  return `${MANAGED_HEADER} ${createHash('sha256').update(text).digest('hex').slice(0, 16)}\n${text}`;
}

export type ManagedFileStatus = 'missing' | 'same' | 'older';

/**
 * The status of a managed file. Throws BlockedError if the existing file is not managed or has been edited, and
 * InputError if it can't be read.
 */
export function managedFileStatus(dir: string, file: InstalledFile): ManagedFileStatus {
  const path = join(dir, file.name);
  let text: string;
  try {
    text = readRegularText(path);
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return 'missing';
    throw fileError('read', path, error);
  }
  if (text === withManagedHeader(file.text)) return 'same';
  if (!text.startsWith('# Made by `proxwarden install`'))
    throw new BlockedError(
      `${path} exists and was not created by \`proxwarden install\`, so it is left unchanged`,
      {
        hint: 'move the file away, or choose another directory with --dir',
      },
    );
  const rest = text.slice(text.indexOf('\n') + 1);
  if (withManagedHeader(rest) !== text)
    throw new BlockedError(`${path} was edited after installation, so it is left unchanged`, {
      hint: `move the file away, and put your own settings in a drop-in (\`systemctl edit ${file.name}\`)`,
    });
  return 'older';
}

export interface InstalledSettings {
  /** The poll interval within each minute, such as `10s`; null: once a minute. */
  readonly every: string | null;
  readonly user: string | undefined;
  readonly state: string | undefined;
}

/** The settings of the installed service; null: none is installed. */
export function readInstalledSettings(dir: string, kind: SchedulerKind): InstalledSettings | null {
  try {
    const text = readRegularText(join(dir, SERVICE_FILES[kind][0]));
    return {
      every: /--every'? '?(\w+)/.exec(text)?.[1] ?? null,
      user: serviceUserIn(text),
      // Only plain paths: no spaces, and no characters that are special to systemd or cron.
      state: /--state'? '?(\/[\w./-]+)'?(?=[ )]|$)/m.exec(text)?.[1],
    };
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return null;
    throw fileError('read', join(dir, SERVICE_FILES[kind][0]), error);
  }
}

/** Writes the file atomically. Throws InputError. */
export function writeManagedFile(dir: string, file: InstalledFile): void {
  writeSystemFile(join(dir, file.name), withManagedHeader(file.text));
}

export function writeSystemFile(path: string, text: string): void {
  try {
    // Set the mode regardless of the umask: cron and systemd read the file as root, and any user may read it.
    replaceFile(path, text, {
      mode: 0o644,
      beforeReplace: (temp) => chmodSync(temp, 0o644),
    });
    syncDirectory(dirname(path));
  } catch (error) {
    throw fileError('write', path, error);
  }
}

export function removeManagedFile(dir: string, file: Pick<InstalledFile, 'name'>): void {
  const path = join(dir, file.name);
  try {
    rmSync(path);
  } catch (error) {
    throw fileError('remove', path, error);
  }
}

function fileError(verb: string, path: string, error: unknown): Error {
  const code = errnoOf(error);
  if (code === undefined) return error instanceof Error ? error : new Error(String(error));
  return new InputError(`cannot ${verb} ${path} (${code})`, {
    hint:
      code === 'EACCES' || code === 'EPERM'
        ? 'run the command as root (sudo)'
        : 'check that the directory exists',
    cause: error,
  });
}
