/**
 * Tests the timer of the container image: it starts a run each minute, even while an earlier one is still running, and
 * SIGTERM reaches all of them.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

test('a long run does not delay the next one, and all runs stop with the container', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-minutely-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const log = join(folder, 'log');
  const lasting = `#!/bin/sh\ntrap 'echo ended >>${log}; exit' TERM\necho "$*$TERM" >>${log}\necho begun\nwhile :; do sleep 0.1; done\n`;
  writeFileSync(join(folder, 'proxwarden'), lasting, { mode: 0o755 });
  // A separate process group, as in a container. Its runtime may set TERM, which no run may inherit.
  const timer = spawn('sh', ['scripts/package/minutely.sh', '--explain'], {
    detached: true,
    env: { PATH: `${folder}:${process.env['PATH'] ?? ''}`, MINUTE: '0.2', TERM: 'xterm' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let said = '';
  for await (const text of timer.stdout.setEncoding('utf8')) {
    said += String(text);
    if (said.split('\n').length > 2) break;
  }
  const closed = once(timer, 'exit');
  timer.kill('SIGTERM');
  assert.deepEqual(await closed, [0, null]);
  const lines = readFileSync(log, 'utf8').trim().split('\n');
  // Another run may have just started.
  for (const line of ['check-and-failover --for 55s --explain', 'ended'])
    assert.ok(lines.filter((candidate) => candidate === line).length >= 2, lines.join());
});
