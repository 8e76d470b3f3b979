/** A detached operation keeps writing to the log of the run that started it, but never holds a pipe open. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { buildSync } from 'esbuild';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

/** Starts itself detached, and ends after that second process. */
const PROGRAM = `
import { fstatSync } from 'node:fs';
import { detachProcess } from './lib/system/detach.ts';
const [, , role] = process.argv;
if (role === 'operation') console.error('a step');
else {
  const { dev, ino } = fstatSync(2, { bigint: true });
  const limit = setTimeout(() => process.exit(1), 60_000);
  process.once('SIGCHLD', () => clearTimeout(limit));
  await detachProcess(['operation'], { JOURNAL_STREAM: role === 'journal' ? dev + ':' + ino : '1:1' });
}
`;

function program(t: TestContext): string {
  const outfile = join(tempFolder(t), 'program.mjs');
  buildSync({
    stdin: { contents: PROGRAM, resolveDir: '.' },
    bundle: true,
    platform: 'node',
    format: 'esm',
    outfile,
  });
  return outfile;
}

/** Node's "pipe" is a socket, as systemd's journal stream is. */
function stderrOf(t: TestContext, role: string): Promise<string> {
  return text(spawn(process.execPath, [program(t), role], { stdio: ['ignore', 'ignore', 'pipe'] }).stderr);
}

test("the steps reach systemd's journal", async (t) => {
  assert.equal(await stderrOf(t, 'journal'), 'a step\n');
});

test('the steps reach a log file', async (t) => {
  const file = join(tempFolder(t), 'log');
  const log = openSync(file, 'a');
  t.after(() => closeSync(log));
  await once(spawn(process.execPath, [program(t), 'cron'], { stdio: ['ignore', log, log] }), 'exit');
  assert.equal(readFileSync(file, 'utf8'), 'a step\n');
});

test('a pipe is not passed on, even under systemd', async (t) => {
  assert.equal(await stderrOf(t, 'pipe'), '');
});
