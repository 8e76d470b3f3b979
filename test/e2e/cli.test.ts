/** Tests the command line: help, flags, exit codes, and behavior in pipes and terminals. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { describe, test } from 'node:test';
import * as z from 'zod';
import { formatHelp } from '../../lib/cli/arguments/help.ts';
import { wrapLines } from '../../lib/tell/formats/wrap.ts';
import { COMMANDS } from '../../scripts/commands.ts';
import { assertRefused, COMMAND, proxwarden } from '../support/e2e/stage.ts';

describe('the command line', { concurrency: 3 }, () => {
  for (const name of Object.keys(COMMANDS))
    test(`${name} --help shows the usage, describes every flag and has an example`, async () => {
      const ran = await proxwarden([name, '--help']);
      assert.deepEqual([ran.code, ran.stderr], [0, '']);
      assert.ok(ran.stdout.startsWith(`proxwarden ${COMMANDS[name]?.usage}\n\n`), ran.stdout);
      assert.match(ran.stdout, /\nExamples:\n {2}\S/);
      const lines = ran.stdout.split('\n');
      for (const line of lines) assert.ok(line.length <= 110, line);
      const flags = lines.filter((line) => /^ {2}--/.test(line));
      assert.ok(flags.length > 0, ran.stdout);
      for (const flag of flags) assert.match(flag, /^ {2}--[a-z-]+ +[^\s[]/, `not described: ${flag}`);
    });

  test('a missing command, an unknown command or an unknown flag exits 2 with one line', async () => {
    assertRefused(await proxwarden([]), 2, /missing command \(see `proxwarden --help`\)/);
    assertRefused(
      await proxwarden(['chekc']),
      2,
      /unknown command chekc; did you mean check\? \(see `proxwarden --help`\)/,
    );
    assertRefused(await proxwarden(['--frobnicate']), 2, /--help/);
    assertRefused(
      await proxwarden(['status', '--frobnicate=3']),
      2,
      /unknown argument or flag: --frobnicate /,
    );
    assertRefused(await proxwarden(['status', '--sate', 'x']), 2, /flag: --sate; did you mean --state\?/);
    assertRefused(await proxwarden(['--inventory', 'demo', 'check']), 2, /proxwarden: /);
  });

  test('--version and --help also work as -v, -h, version and help', async () => {
    for (const word of ['--version', '-v', 'version'])
      assert.match((await proxwarden([word])).stdout, /^\d+\.\d+\.\d+\n$/);
    const help = await proxwarden(['--help']);
    assert.equal(help.code, 0);
    for (const words of [['-h'], ['help']]) assert.equal((await proxwarden(words)).stdout, help.stdout);
    const check = await proxwarden(['check', '--help']);
    for (const words of [
      ['check', '-h'],
      ['help', 'check'],
    ])
      assert.equal((await proxwarden(words)).stdout, check.stdout);
    assert.match(help.stdout, /\n {2}init {2,}set up the API user/);
    for (const name of ['audit', 'fence', 'validate', 'workflows'])
      assert.match(help.stdout, new RegExp(`\\n {2}${name} `));
    assert.equal(
      help.stdout
        .match(/(?<=^ {2})\S+/gm)
        ?.slice(0, 6)
        .join(' '),
      'check decide backup restore failover check-and-failover',
    );
    assert.match(help.stdout, /help --all[^]*Manual: README\.md/);
    const all = (await proxwarden(['help', '--all'])).stdout;
    for (const name of Object.keys(COMMANDS)) assert.match(all, new RegExp(`\\n {2}${name} `));
    for (const code of [0, 1, 2, 3, 4, 5, 75]) assert.match(all, new RegExp(`\\n {2}${code} +\\S`));
  });

  test('--json prints errors as JSON', async () => {
    const ran = await proxwarden(['status', '--json', '--inventory', '/nowhere']);
    const said = z
      .object({ kind: z.literal('error'), exitCode: z.number(), message: z.string() })
      .parse(JSON.parse(ran.stderr));
    assert.deepEqual([ran.code, said.exitCode, ran.stdout], [2, 2, '']);
    assert.match(said.message, /\/nowhere/);
  });

  test('the last value of a repeated flag applies', async () => {
    const [none, example] = ['/nowhere', resolve('inventory/example')];
    const ran = await proxwarden([
      'validate',
      '--json',
      '--inventory',
      none,
      '--json',
      '--inventory',
      example,
    ]);
    assert.equal(ran.code, 0, ran.stderr);
  });

  test('NO_COLOR and FORCE_COLOR change nothing in a pipe', async () => {
    for (const env of [{ NO_COLOR: '1' }, { FORCE_COLOR: '1' }])
      assert.equal((await proxwarden(['--help'], { env })).code, 0);
  });

  test('a closed pipe (| head -1) is not an error', async () => {
    const child = spawn(process.execPath, [COMMAND, 'validate', '--schema'], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
    const closed = once(child, 'close');
    child.stdout.once('data', () => child.stdout.destroy());
    await closed;
    assert.deepEqual([child.exitCode, stderr], [0, '']);
  });

  test('output wraps between words on a 60-column terminal, and honors NO_COLOR', async (t) => {
    if (spawnSync('script', ['--version']).status !== 0) return t.skip('needs `script` to create a terminal');
    const inside = `stty cols 60; "${process.execPath}" "${COMMAND}" failover --help; "${process.execPath}" "${COMMAND}" nonsense`;
    const child = spawn('script', ['-qec', inside, '/dev/null'], {
      cwd: tmpdir(),
      env: { ...process.env, NO_COLOR: '1', TERM: 'xterm' },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    let seen = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (seen += text));
    await once(child, 'close');
    const lines = seen.replaceAll('\r', '').split('\n');
    assert.match(lines.join('\n'), /^ {2}--accept-data-loss {2}\S.*\n {22}\S/m);
    assert.match(seen, /proxwarden: unknown command nonsense/);
    // oxlint-disable-next-line no-control-regex
    assert.doesNotMatch(seen, /\u001b\[\d*m/);
    for (const line of lines)
      assert.ok(line.length <= 60 || !line.trim().includes(' '), `${line.length}: ${line}`);
  });
});

test('long lines wrap between words with a hanging indent', () => {
  const help =
    'Options:\n  --flag  words that are long enough to be wrapped somewhere in here [boolean] [default: false]';
  assert.deepEqual(formatHelp(help, 42).split('\n'), [
    'Options:',
    '  --flag  words that are long enough to be',
    '          wrapped somewhere in here',
  ]);
  assert.equal(wrapLines('  one two three four', 12), '  one two\n      three\n      four');
  assert.equal(wrapLines('unbreakable-but-long', 5), 'unbreakable-but-long');
});
