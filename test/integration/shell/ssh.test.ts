/** Tests argument quoting for a root shell, on machines whose only shell is bash, dash or BusyBox ash. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { rootShell } from '../../../lib/shell/ssh.ts';

/** The programs that the scripts call. */
const TOOLS = ['cat', 'mktemp', 'mv', 'rm', 'setsid', 'sleep', 'uname'];
const WORDS = ['restore', `a'b "c" $HOME \`id\` \\n \\`, 'two\nlines', '', 'ü *'];

function whereIs(program: string): string | null {
  try {
    return execFileSync('sh', ['-c', 'command -v "$1"', 'sh', program], { encoding: 'utf8' }).trim();
  } catch {
    return null;
  }
}

async function order(path: string): Promise<void> {
  const node = hostname().split('.')[0] ?? '';
  const result = await rootShell(
    {
      shell: { kind: 'local' },
      node,
      host: '127.0.0.1',
      order: { kind: 'pct', args: WORDS, paths: [] },
    },
    { path },
  );
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  parentPort?.postMessage(result);
}

if (isMainThread)
  for (const shell of ['bash', 'dash', 'busybox']) {
    const program = whereIs(shell);
    const skip = program === null && process.env['CI'] === undefined ? `there is no ${shell} here` : false;
    test(`every argument arrives unchanged if the only shell is ${shell}`, { skip }, async (t) => {
      const bin = mkdtempSync(join(tmpdir(), 'pw-shell-'));
      t.after(() => rmSync(bin, { recursive: true, force: true }));
      symlinkSync(program ?? '', join(bin, 'sh'));
      for (const tool of TOOLS) symlinkSync(whereIs(tool) ?? '', join(bin, tool));
      writeFileSync(
        join(bin, 'pct'),
        `#!${join(bin, 'sh')}\nprintf '%s\\0' "$@" >"${join(bin, 'called')}"\n`,
      );
      chmodSync(join(bin, 'pct'), 0o755);
      // zx looks for its shell when it is loaded.
      const worker = new Worker(new URL(import.meta.url), { env: { PATH: bin } });
      const result = await new Promise((resolve, reject) =>
        worker.once('message', resolve).once('error', reject),
      );
      await worker.terminate();
      assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: '', sharesLimits: true });
      assert.equal(readFileSync(join(bin, 'called'), 'utf8'), WORDS.map((word) => `${word}\0`).join(''));
    });
  }
else await order(process.env['PATH'] ?? '');
