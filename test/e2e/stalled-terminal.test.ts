/** Invariant 21: a terminal that takes no output holds up no operation. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { haveTerminal } from '../support/e2e/pty.ts';
import { COMMAND, openStage, until } from '../support/e2e/stage.ts';

const [CTRL_S, CTRL_Q] = ['\u0013', '\u0011'];
const skip = !haveTerminal && 'needs `script` to create a terminal';

test('a move continues after Ctrl-S, and its output follows after Ctrl-Q', { skip }, async (t) => {
  const stage = await openStage(t);
  assert.equal((await stage.run('check-and-failover')).code, 0);
  const words = [process.execPath, COMMAND, 'failover', 'web', '--planned', '--yes'];
  const command = [...words, '--inventory', stage.dir, '--state', stage.state].map((word) => `'${word}'`);
  const child = spawn('script', ['-qec', `stty cols 100 rows 40; exec ${command.join(' ')}`, '/dev/null'], {
    env: { PATH: process.env['PATH'], HOME: stage.folder, TERM: 'xterm', NO_COLOR: '1' },
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  t.after(() => child.kill('SIGKILL'));
  const closed = once(child, 'close');
  let screen = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));

  await until(() => !stage.running().includes('web'), 60_000);
  child.stdin.write(CTRL_S);
  await until(() => stage.running().includes('web'), 90_000);
  assert.doesNotMatch(screen, /started on pve\d/, 'the terminal has not stalled');

  child.stdin.write(CTRL_Q);
  await closed;
  assert.equal(child.exitCode, 0, screen);
  assert.match(screen, /started on pve\d[^]*web is running on pve\d/);
});
