import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { ExecRequest } from '../../../lib/model/runtime.ts';
import { execFile } from '../../../lib/system/exec.ts';
import {
  HANG_MS,
  isWritten,
  eventually,
  lives,
  script,
  tempFolder,
} from '../../support/observe/probe-helpers.ts';

const PATH = '/usr/local/bin:/usr/bin:/bin';

function request(file: string, more: Partial<ExecRequest> = {}): ExecRequest {
  return { file, args: [], env: { PATH }, stdin: '', timeoutMs: HANG_MS, ...more };
}

/** Runs an sh script, in which `$DIR` is the script's directory. */
function run(t: TestContext, body: string, more: Partial<ExecRequest> = {}) {
  const { dir, file } = script(t, 'hook', body);
  return execFile(request(file, { env: { PATH, DIR: dir }, ...more }));
}

/** Blocks this thread, so that no timeout fires before the script has got that far. */
function pidIn(file: string): number {
  for (const end = Date.now() + HANG_MS; !isWritten(file);) {
    assert.ok(Date.now() < end, `${file} has no process id`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  }
  return Number(readFileSync(file, 'utf8'));
}

test('passes arguments, environment and standard input untouched, and nothing else', async (t) => {
  const odd = `a b; $(touch /tmp/x) "'*`;
  const result = await run(t, 'printf "%s|" "$#" "$1"; cat; echo; env | sort >&2; exit 7', {
    args: [odd],
    stdin: 'über\n',
    env: { PATH, ONLY: 'this' },
  });
  assert.equal(result.exitCode, 7);
  assert.equal(result.stdout, `1|${odd}|über\n\n`);
  const names = result.stderr.split('\n').map((line) => line.split('=')[0]);
  // PWD, OLDPWD, SHLVL and _ are the shell's own. Node.js passes NODE_V8_COVERAGE to every child.
  assert.deepEqual(
    names.filter(
      (name) => name !== '' && !['PWD', 'OLDPWD', 'SHLVL', '_', 'NODE_V8_COVERAGE'].includes(name ?? ''),
    ),
    ['ONLY', 'PATH'],
  );
  assert.equal(result.failure, undefined);
});

test('keeps 4096 bytes of each stream without blocking the writer or cutting a character', async (t) => {
  const result = await run(
    t,
    `i=0; while [ $i -lt 4000 ]; do printf 'xx€€€€€€€€€€€€€€€€€€€€€€'; printf 'yyyyyyyyyyyyyyyyyyyyyyyy' >&2; i=$((i+1)); done; exit 0`,
  );
  assert.equal(result.exitCode, 0);
  assert.ok(Buffer.byteLength(result.stdout) <= 4096 && Buffer.byteLength(result.stdout) > 4090);
  assert.doesNotMatch(result.stdout, /\uFFFD/);
  assert.equal(result.stderr.length, 4096);
});

test('a child that does not read its input has not failed', async (t) => {
  const result = await run(t, 'exec 0<&-; echo done', { stdin: 'x'.repeat(1024 * 1024) });
  assert.deepEqual(result, { exitCode: 0, stdout: 'done\n', stderr: '', failure: undefined });
});

test('a program that cannot be started yields a result with a reason', async (t) => {
  const dir = tempFolder(t);
  const plain = join(dir, 'plain');
  writeFileSync(plain, 'no program', { mode: 0o644 });
  assert.deepEqual(await execFile(request(join(dir, 'missing'))), {
    exitCode: null,
    stdout: '',
    stderr: '',
    failure: 'not found (the file or its interpreter is missing)',
    notFound: true,
  });
  assert.equal((await execFile(request(plain))).failure, 'not executable');
  assert.equal((await execFile(request('/bin/true', { args: ['x'.repeat(4_000_000)] }))).exitCode, null);
  const nul = await execFile(request('/bin/true', { args: ['a\0b'] }));
  assert.match(nul.failure ?? '', /^could not be started: /);
});

test('a child killed by a signal has no exit code but a reason', async (t) => {
  const result = await run(t, 'kill -SEGV $$');
  assert.equal(result.exitCode, null);
  assert.equal(result.failure, 'killed by SIGSEGV');
});

test('a timeout kills the whole process group', async (t) => {
  const { dir, file } = script(t, 'hook', 'echo begun; sleep 60 & echo $! >"$DIR/pid"; wait');
  const started = execFile(request(file, { env: { PATH, DIR: dir }, timeoutMs: 300 }));
  const grandchild = pidIn(join(dir, 'pid'));
  const result = await started;
  assert.equal(result.exitCode, null);
  assert.equal(result.failure, 'timed out after 300 ms');
  assert.equal(result.stdout, 'begun\n');
  await eventually('the grandchild is gone', () => !lives(grandchild));
});

test('a child that closes its output but keeps running is awaited until the timeout', async (t) => {
  const start = performance.now();
  const result = await run(t, 'exec >&- 2>&-; sleep 60', { timeoutMs: 200 });
  assert.equal(result.failure, 'timed out after 200 ms');
  assert.ok(performance.now() - start >= 190);
});

test('a grandchild that keeps the pipes open after the exit is not waited for, nor killed', async (t) => {
  const { dir, file } = script(t, 'hook', 'sleep 60 & echo $! >"$DIR/pid"; echo out; exit 3');
  const result = await execFile(request(file, { env: { PATH, DIR: dir } }));
  const grandchild = pidIn(join(dir, 'pid'));
  t.after(() => process.kill(grandchild));
  assert.deepEqual([result.exitCode, result.stdout, result.failure], [3, 'out\n', undefined]);
  assert.equal(lives(grandchild), true);
});

// The two seconds of grace are real, which makes this the longest test here.
test('SIGKILL ends a child that ignores SIGTERM', async (t) => {
  const { dir, file } = script(t, 'hook', `trap '' TERM; echo $$ >"$DIR/pid"; while :; do sleep 0.05; done`);
  const start = performance.now();
  const started = execFile(request(file, { env: { PATH, DIR: dir }, timeoutMs: 100 }));
  const pid = pidIn(join(dir, 'pid'));
  const result = await started;
  const took = performance.now() - start;
  assert.equal(result.failure, 'timed out after 100 ms');
  assert.ok(took >= 2000, `took ${took} ms`);
  await eventually('the child is gone', () => !lives(pid));
});

test('an abort kills the group and rejects with the reason', async (t) => {
  const { dir, file } = script(t, 'hook', 'sleep 60 & echo $! >"$DIR/pid"; wait');
  const controller = new AbortController();
  const started = execFile(request(file, { env: { PATH, DIR: dir }, signal: controller.signal }));
  const grandchild = pidIn(join(dir, 'pid'));
  controller.abort(new Error('stop it'));
  await assert.rejects(started, { message: 'stop it' });
  await eventually('the grandchild is gone', () => !lives(grandchild));
  const late = script(t, 'late', 'touch "$DIR/ran"');
  const again = request(late.file, { env: { PATH, DIR: late.dir }, signal: controller.signal });
  await assert.rejects(execFile(again), { message: 'stop it' });
  assert.equal(existsSync(join(late.dir, 'ran')), false);
});

test('a child that is stopped together with its parent has not failed', async (t) => {
  for (const body of [
    'echo $$ >"$DIR/pid"; exec sleep 60',
    'trap "exit 143" TERM; echo $$ >"$DIR/pid"; sleep 60 & wait',
  ]) {
    const { dir, file } = script(t, 'hook', body);
    const controller = new AbortController();
    const started = execFile(request(file, { env: { PATH, DIR: dir }, signal: controller.signal }));
    // systemd stops all processes at once, and the child may get the signal first.
    const pid = pidIn(join(dir, 'pid'));
    process.kill(pid, 'SIGTERM');
    await eventually('the child has exited', () => !lives(pid));
    controller.abort(new Error('stopped by SIGTERM'));
    await assert.rejects(started, { message: 'stopped by SIGTERM' });
    // If another process kills the child, that still counts as a failure.
    rmSync(join(dir, 'pid'));
    const alone = execFile(request(file, { env: { PATH, DIR: dir }, signal: new AbortController().signal }));
    process.kill(pidIn(join(dir, 'pid')), 'SIGTERM');
    assert.notEqual((await alone).exitCode, 0);
  }
});
