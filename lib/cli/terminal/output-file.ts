/** Writes a result to a file that the user has named. */

import { errnoOf, FailedError } from '../../util/errors.ts';
import { rewriteFile } from '../../util/write-file.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'no such directory',
  ENOTDIR: 'part of the path is not a directory',
  EISDIR: 'is a directory',
  ENOTAFILE: 'not a regular file',
  EACCES: 'permission denied',
  EPERM: 'operation not permitted',
  EROFS: 'read-only file system',
  ENOSPC: 'no space left on device',
};

/**
 * Replaces the file atomically (util/write-file.ts). On failure, keeps the old file and throws FailedError with
 * `advice`.
 */
export function writeOutputFile(file: string, text: string, advice: string): void {
  try {
    rewriteFile(file, text);
  } catch (error) {
    const code = errnoOf(error);
    if (code === undefined) throw error;
    throw new FailedError(`cannot write ${file}: ${REASONS[code] ?? code}; ${advice}`, { cause: error });
  }
}
