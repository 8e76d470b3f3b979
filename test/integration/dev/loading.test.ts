/** The runner loads several test files into one process, and some of them await work while they load. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

function run(loading: string) {
  return spawnSync('timeout', ['60', process.execPath, '--import=tsx', 'scripts/dev/test.ts', 'dev/leaky'], {
    env: { PATH: process.env['PATH'], PROXWARDEN_SKIP_BUILD: '1', LOADING: loading },
    encoding: 'utf8',
  });
}

test('no test runs while a file is loading', () => {
  const { status, stdout } = run('slow');
  assert.equal(status, 0, stdout);
});

test('a file that fails to load ends the run with its error', () => {
  const { status, stdout, stderr } = run('fails');
  assert.equal(status, 1, stdout);
  assert.match(stdout + stderr, /the file cannot be loaded/);
});
