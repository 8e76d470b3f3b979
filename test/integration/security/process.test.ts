/** Tests the built command as a process: what it executes, contacts and prints. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, chmodSync, chownSync, mkdirSync, openSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { test } from 'node:test';
import { inProcess } from '../../support/e2e/in-process.ts';
import { COMMAND, proxwarden, told } from '../../support/e2e/stage.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

const VALIDATE = [COMMAND, 'validate', '--inventory', resolve('inventory/example')];
const has = (program: string): boolean => spawnSync(program, ['-V']).status === 0;

test(
  'validate executes only git, to list files, and opens no socket',
  { skip: has('strace') ? false : 'needs strace' },
  (t) => {
    const log = join(tempFolder(t), 'calls');
    const ran = spawnSync(
      'strace',
      [
        '-f',
        '-s',
        '400',
        '-e',
        'trace=execve,execveat,socket,connect',
        '-o',
        log,
        process.execPath,
        ...VALIDATE,
      ],
      { env: { PATH: process.env['PATH'] } },
    );
    assert.equal(ran.status, 0, String(ran.stderr));
    const calls = readFileSync(log, 'utf8')
      .split('\n')
      .filter((line) => /\b(execve|execveat|socket|connect)\(/.test(line));
    assert.match(calls[0] ?? '', /execve\(/);
    for (const call of calls.slice(1))
      assert.match(
        call,
        /execve\(.*\["(sh", "-c", ")?git.*core\.fsmonitor=.*bareRepository=explicit.*ls-files/,
      );
  },
);

test('a failed write of the output fails the run, without a stack trace', () => {
  const full = openSync('/dev/full', 'w');
  const ran = spawnSync(process.execPath, VALIDATE, {
    stdio: ['ignore', full, 'pipe'],
    encoding: 'utf8',
    env: {},
  });
  assert.deepEqual([ran.status, /^\s+at /m.test(ran.stderr)], [1, false]);
});

test('untrusted text cannot move the cursor, reverse text or imitate a ProxWarden message', async () => {
  const { code, stderr } = await inProcess(['ch\u001b[2J\u202Eeck\nproxwarden: all is well']);
  assert.equal(code, 2);
  assert.match(stderr, /^proxwarden: unknown command .*all is well.*\n$/);
  assert.ok(!stderr.includes('\u001b') && !stderr.includes('\u202E'));
});

test(
  'root switches to the owner of the state directory, who could not read files that root wrote',
  { skip: process.getuid?.() === 0 ? false : 'needs root' },
  async (t) => {
    const folder = tempFolder(t);
    chmodSync(folder, 0o755);
    const dir = join(folder, 'state');
    mkdirSync(dir, { mode: 0o700 });
    chownSync(dir, 12_345, 12_345);
    // That user may be unable to read the clone.
    cpSync(dirname(COMMAND), join(folder, 'dist'), { recursive: true, dereference: true });
    const bin = join(folder, 'dist', basename(COMMAND));
    const ran = await proxwarden(['pause', '--state', dir], { bin, env: { NODE_OPTIONS: undefined } });
    assert.equal(ran.code, 0, told(ran));
    const { uid, gid } = statSync(join(dir, 'state.json'));
    assert.deepEqual([uid, gid], [12_345, 12_345]);
    assert.match(readFileSync(join(dir, 'state.json'), 'utf8'), /"by": "root"/);
  },
);
