/**
 * Writes to the terminal from a thread. Node.js would block on a terminal that takes no output, as after Ctrl-S or when
 * SSH hangs, and an operation would then stand still with its guest stopped.
 */

import { write, writeSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { promisify } from 'node:util';

/** Beyond this, the oldest output is dropped. Redrawn lines reach it after hours. */
const MAX_BACKLOG_BYTES = 32 * 1024 ** 2;

const writeInThread = promisify(write);

/**
 * Takes over the streams' writes, and keeps their common order. Returns a function that waits until all is written.
 * When the process exits, the rest is written at once.
 */
export function writeInBackground(
  terminals: readonly (Writable & { readonly fd: number })[],
  onError: (error: unknown) => void,
): () => Promise<void> {
  const backlog: { readonly fd: number; readonly bytes: Buffer }[] = [];
  let backlogBytes = 0;
  let writing: Promise<void> | undefined;
  let isExiting = false;

  function takeOldest(): (typeof backlog)[number] | undefined {
    backlogBytes -= backlog[0]?.bytes.length ?? 0;
    return backlog.shift();
  }

  async function writeBacklog(): Promise<void> {
    for (let next = takeOldest(); next !== undefined; next = takeOldest())
      try {
        // A signal can end a write early.
        let done = 0;
        do done += (await writeInThread(next.fd, next.bytes.subarray(done))).bytesWritten;
        while (done < next.bytes.length);
      } catch (error) {
        onError(error);
      }
    writing = undefined;
  }

  function writeBacklogNow(): void {
    for (const { fd, bytes } of backlog.splice(0))
      try {
        writeSync(fd, bytes);
      } catch (error) {
        onError(error);
      }
  }

  for (const terminal of terminals)
    // oxlint-disable-next-line no-underscore-dangle -- Listr2 and the prompts write to the streams themselves.
    terminal._write = (chunk: Buffer | string, encoding, done) => {
      const bytes = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
      while (backlogBytes > MAX_BACKLOG_BYTES) takeOldest();
      backlog.push({ fd: terminal.fd, bytes });
      backlogBytes += bytes.length;
      if (isExiting) writeBacklogNow();
      else writing ??= writeBacklog();
      done();
    };
  process.on('exit', () => {
    isExiting = true;
    writeBacklogNow();
  });
  return async () => await writing;
}
