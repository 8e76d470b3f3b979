/**
 * A timer that expires while the process is busy runs before the replies that have arrived meanwhile are read. None of
 * them may be lost. The timers are mocked, so that they expire at exactly that moment.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { execFile, releasePipes } from '../../../lib/system/exec.ts';
import { sh } from '../../../lib/system/sh.ts';
import { DeadlineError, systemClock, withDeadline } from '../../../lib/util/clock.ts';
import { HANG_MS, isWritten, lives, tempFolder } from '../../support/observe/probe-helpers.ts';

const env = { PATH: '/usr/bin:/bin' };

/** A script that prints `done` once `answer` is called. That call returns after its exit, without reading anything. */
function slowCommand(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [pidFile, gate] = ['pid', 'gate'].map((name) => join(tempFolder(t), name));
  const endsAt = Date.now() + HANG_MS;
  const started = async (): Promise<void> => {
    // The next turn of the event loop then begins with the timers.
    do await nextTurn();
    while (!isWritten(pidFile ?? '') && Date.now() < endsAt);
  };
  return {
    script: `echo $$ >${pidFile}; until [ -e ${gate} ]; do sleep 0.01; done; echo done`,
    started,
    answer: async (): Promise<void> => {
      await started();
      const pid = Number(readFileSync(pidFile ?? '', 'utf8'));
      writeFileSync(gate ?? '', '');
      while (lives(pid)) assert.ok(Date.now() < endsAt, 'the command does not exit');
      // The kernel's own signal may still be on its way.
      process.kill(process.pid, 'SIGCHLD');
    },
  };
}

const RUNNERS = {
  'a hook': async (script: string) => {
    const request = { file: '/bin/sh', args: ['-c', script], env, stdin: '', timeoutMs: HANG_MS };
    const { stdout, exitCode } = await execFile(request);
    return { stdout, timedOut: exitCode === null };
  },
  'git or ssh': (script: string) => sh({ env, timeoutMs: HANG_MS })`exec sh -c ${script}`,
  'work with a deadline': (script: string) => {
    const child = spawn('/bin/sh', ['-c', script], { env });
    const read = async () => ({ stdout: String(await once(child.stdout, 'data')), timedOut: false });
    return withDeadline(systemClock, HANG_MS, undefined, read).catch((error: unknown) => {
      child.kill();
      return { stdout: '', timedOut: error instanceof DeadlineError };
    });
  },
};

for (const [what, run] of Object.entries(RUNNERS)) {
  test(`${what} that ends before its limit has not timed out, however late that is noticed`, async (t) => {
    const { script, answer } = slowCommand(t);
    const result = run(script);
    await answer();
    t.mock.timers.tick(HANG_MS);
    const { stdout, timedOut } = await result;
    assert.deepEqual({ stdout, timedOut }, { stdout: 'done\n', timedOut: false });
  });

  test(`${what} that is still running at its limit times out`, async (t) => {
    const { script, started } = slowCommand(t);
    const result = run(script);
    await started();
    t.mock.timers.tick(HANG_MS);
    await nextTurn();
    // This ends the wait for the pipes.
    t.mock.timers.reset();
    assert.equal((await result).timedOut, true);
  });
}

test('the output of a command is read before its pipes are closed', async (t) => {
  const { script, answer } = slowCommand(t);
  const child = spawn('/bin/sh', ['-c', script], { env });
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += String(chunk)));
  const closed = once(child, 'close');
  releasePipes(child);
  await answer();
  // Node.js learns of every child's exit at once, so it can notice one before that child's output.
  child.emit('exit');
  t.mock.timers.tick(HANG_MS);
  await closed;
  assert.equal(output, 'done\n');
});
