/** Tests local shell commands. shell/ssh tests that arguments arrive unchanged in bash, dash and BusyBox. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { sh } from '../../../lib/system/sh.ts';
import { eventually, lives, tempFolder } from '../../support/observe/probe-helpers.ts';

const AROUND = { env: { PATH: '/usr/bin:/bin', ONLY: 'this' }, timeoutMs: 60_000 };
const SLEEPS = 'sleep 60 & echo $! >"$1"; wait';

async function pidIn(file: string): Promise<number> {
  await eventually(
    'the command has started',
    () => existsSync(file) && readFileSync(file, 'utf8').endsWith('\n'),
  );
  return Number(readFileSync(file, 'utf8'));
}

function pidFile(t: TestContext): string {
  return join(tempFolder(t), 'a b');
}

test('an array expands to several arguments, and no environment is inherited', async () => {
  const $ = sh(AROUND);
  const odd = [`a'b`, '', '$HOME `id`'];
  const { stdout, failure } = await $`printf '%s|' ${odd} ${'x y'}:; echo "$ONLY,$HOME"`;
  assert.deepEqual([stdout, failure], [`a'b||$HOME \`id\`|x y:|this,\n`, null]);
});

test("a failure is one line with the command's output or exit status", async () => {
  const $ = sh(AROUND);
  const failures: (string | null)[] = [];
  for (const script of ['echo no >&2; exit 3', 'exit 4']) failures.push((await $`sh -c ${script}`).failure);
  failures.push((await sh({ ...AROUND, env: { PATH: '/nowhere' } })`true`).failure);
  assert.deepEqual(failures, ['no', 'exit 4', 'spawn sh ENOENT']);
});

test('a timeout or an abort kills the command and all its children', async (t) => {
  const late = pidFile(t);
  const { timedOut, failure } = await sh({ ...AROUND, timeoutMs: 300 })`sh -c ${SLEEPS} sh ${late}`;
  assert.deepEqual([timedOut, failure], [true, 'timed out after 300 ms']);
  const left = await pidIn(late);
  await eventually('the child has exited', () => !lives(left));

  const file = pidFile(t);
  const controller = new AbortController();
  const $ = sh({ ...AROUND, signal: controller.signal });
  const running = $`sh -c ${SLEEPS} sh ${file}`;
  const child = await pidIn(file);
  controller.abort(new Error('stopped'));
  await assert.rejects(running, { message: 'stopped' });
  await eventually('the child has exited', () => !lives(child));
  await assert.rejects($`true`, { message: 'stopped' });
});
