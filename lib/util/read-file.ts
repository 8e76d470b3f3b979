/** Reads files safely, even if another user has replaced them with a different kind of file. */

import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';

/** For reads past the size that a file reports: it may be growing, or be in /proc. */
const CHUNK_BYTES = 4000;

/** The path is a pipe, a device or a directory. Reading it may block forever, or never end. */
export class NotAFileError extends Error {
  readonly code = 'ENOTAFILE';
  constructor() {
    super('not a regular file');
  }
}

/**
 * Reads a regular file: its mode, and its bytes up to one more than `most`. It does not wait for a pipe. Throws the
 * system's error, or NotAFileError. `follow` false: a symbolic link is refused (ELOOP).
 */
export function readRegularFile(
  path: string,
  { most = Number.POSITIVE_INFINITY, follow = true }: { most?: number; follow?: boolean } = {},
): { readonly bytes: Buffer; readonly mode: number } {
  const file = openSync(
    path,
    constants.O_RDONLY | constants.O_NONBLOCK | (follow ? 0 : constants.O_NOFOLLOW),
  );
  try {
    const status = fstatSync(file);
    if (!status.isFile()) throw new NotAFileError();
    const parts: Buffer[] = [];
    for (let remaining = most + 1; remaining > 0;) {
      const expected = parts.length === 0 ? Math.max(status.size, CHUNK_BYTES) : CHUNK_BYTES;
      const part = Buffer.allocUnsafe(Math.min(expected, remaining));
      const bytesRead = readSync(file, part, 0, part.length, null);
      if (bytesRead === 0) break;
      parts.push(part.subarray(0, bytesRead));
      remaining -= bytesRead;
    }
    const [only] = parts;
    return {
      bytes: only !== undefined && parts.length === 1 ? only : Buffer.concat(parts),
      mode: status.mode,
    };
  } finally {
    closeSync(file);
  }
}

/** The same, as UTF-8 text. */
export function readRegularText(path: string, options?: { most: number }): string {
  return readRegularFile(path, options).bytes.toString('utf8');
}
