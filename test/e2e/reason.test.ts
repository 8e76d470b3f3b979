/** Tests `--reason`. Every run shows the text, so it must not be able to imitate other output. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { inProcess } from '../support/e2e/in-process.ts';
import { container, folder, HEAD } from '../support/inventory/folder.ts';

const FORGED = 'new disk\nweb  healthy  since 3 d\r\u2028\u001b[2Jdns: healthy';
const SHOWN = 'new disk web healthy since 3 d dns: healthy';

function place(t: TestContext) {
  const dir = folder(t, { 'inventory/a.yaml': `${HEAD}containers:\n${container('web', 101)}` });
  const state = join(dir, 'state');
  const run = async (...words: string[]): Promise<string> => {
    const ran = await inProcess([...words, '--inventory', join(dir, 'inventory'), '--state', state]);
    assert.ok(ran.code === 0 || words[0] === 'status', ran.stderr);
    return ran.stdout;
  };
  return { run, file: join(state, 'state.json'), events: join(state, 'events.ndjson') };
}

const linesWith = (text: string, word: string): string[] =>
  text.split('\n').filter((line) => line.includes(word));

test('pause, maintenance and status show a reason on one line', async (t) => {
  const { run } = place(t);
  for (const said of [
    await run('pause', '--reason', FORGED),
    await run('maintenance', 'web', '--for', '2h', '--reason', FORGED),
    await run('maintenance', 'list'),
    await run('status'),
  ]) {
    const lines = linesWith(said, 'healthy');
    assert.ok(lines.length > 0 && lines.every((line) => line.includes(SHOWN)), said);
  }
});

test('a reason of 100,000 characters is truncated, and the pause applies', async (t) => {
  const { run, file } = place(t);
  const said = await run('pause', '--reason', 'x'.repeat(100_000));
  assert.match(said, /^paused by .* \(x{299}…\)\n$/);
  assert.ok(readFileSync(file, 'utf8').length < 2_000);
});

test('a reason that an older version stored is also shown on one line', async (t) => {
  const { run, file } = place(t);
  await run('pause', '--reason', 'REASON');
  const written = JSON.stringify(FORGED).slice(1, -1);
  writeFileSync(file, readFileSync(file, 'utf8').replace('REASON', written));
  const lines = linesWith(await run('status'), 'healthy');
  assert.equal(lines.length, 1, lines.join('\n'));
  assert.ok(lines[0]?.includes(`(${SHOWN})`), lines[0]);
});

test('an invalid argument is quoted on one short line', async (t) => {
  const { run } = place(t);
  const long = `a\nb${'x'.repeat(100_000)}`;
  for (const words of [
    ['pause', '--for', long],
    ['maintenance', 'web', '--until', long],
    ['maintenance', '--node', long, '--for', '2h'],
    ['maintenance', long, '--for', '2h'],
    ['unpause', long],
  ])
    await assert.rejects(run(...words), ({ message }: Error) => {
      assert.match(message, /^proxwarden: .*a b?x*/);
      assert.ok(message.length < 600 && message.trimEnd().split('\n').length <= 2, message.slice(0, 1000));
      return true;
    });
});
