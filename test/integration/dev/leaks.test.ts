/** Tests the check for leaked secrets (scripts/dev/preload/leaks.ts): it finds them everywhere, and makes the run fail. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { password, tokenSecret } from '../../secrets.ts';
import { COMMAND } from '../../support/e2e/stage.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

/** NODE_OPTIONS loads the check into each process of a test run. */
const { PATH, NODE_OPTIONS } = process.env;
/** A pattern in place of the mark itself, since the output of an assertion is searched, too. */
const MARK = /(5ec2e7){2}/;
/** The mark is written in pieces, since this very process is watched, too. */
const SETUP = `
  import fs from 'node:fs';
  import { appendFile, writeFile } from 'node:fs/promises';
  import { spawnSync } from 'node:child_process';
  const secret = 'x' + ['5ec2e7', '5ec2e7'].join('') + 'y';
  const ticket = 'PVE:a@pve:00::Lab' + 'Ticket' + 'abc==';
  const base64 = Buffer.from('admin:' + secret).toString('base64');
`;

/** The leaks that are reported for a process that runs `code`. */
function reported(t: TestContext, code: string, file = 'code.mjs'): string[] {
  const dir = tempFolder(t);
  const report = join(dir, 'leaks');
  const path = join(dir, file);
  writeFileSync(path, SETUP + code);
  const ran = spawnSync(process.execPath, [path], {
    cwd: dir,
    env: { PATH, NODE_OPTIONS, PROXWARDEN_LEAKS: report },
    encoding: 'utf8',
  });
  assert.equal(ran.status, 0, ran.stderr);
  const lines = existsSync(report) ? readFileSync(report, 'utf8').split('\n').filter(Boolean) : [];
  assert.ok(!lines.some((line) => MARK.test(line)), 'the report itself leaks');
  return [...new Set(lines.map((line) => line.slice(0, line.indexOf(':')).replace(`${dir}/`, '')))];
}

const PRINTED: readonly (readonly [what: string, code: string])[] = [
  ['as it is', 'print(secret)'],
  ['a ticket', 'print("no: " + ticket)'],
  ['base64, as in a header', 'print("Basic " + base64)'],
  ['escaped for a URL', 'print("?p=" + encodeURIComponent(secret))'],
  ['in two pieces', 'print(secret.slice(0, 7)); print(secret.slice(7))'],
  ['as bytes', 'print(Buffer.from(secret))'],
];

test('detects a printed secret in every encoding', (t) => {
  // Each leak in a stream is reported once. The process prints them one by one, each with a name before it.
  const code = PRINTED.map(
    ([what, one]) => `print(${JSON.stringify(`${'-'.repeat(80)}${what} `)});\n${one};`,
  );
  const dir = tempFolder(t);
  writeFileSync(
    join(dir, 'code.mjs'),
    `${SETUP}const print = (text) => process.stdout.write(text);\n${code.join('\n')}`,
  );
  const report = join(dir, 'leaks');
  spawnSync(process.execPath, [join(dir, 'code.mjs')], {
    env: { PATH, NODE_OPTIONS, PROXWARDEN_LEAKS: report },
  });
  const lines = readFileSync(report, 'utf8').trimEnd().split('\n');
  assert.equal(lines.length, PRINTED.length, lines.join('\n'));
});

test('detects a secret in written files and in program arguments', (t) => {
  const found = reported(
    t,
    `
    console.error(secret);
    fs.writeFileSync('written.json', secret);
    fs.appendFileSync('appended.ndjson', secret);
    fs.writeSync(fs.openSync('open.json', 'w'), Buffer.from(secret));
    await writeFile('promised.json', secret);
    await appendFile('promised.ndjson', secret);
    spawnSync('true', ['--password', secret]);
    `,
  );
  assert.deepEqual(found, [
    'stderr',
    'file written.json',
    'file appended.ndjson',
    'file open.json',
    'file promised.json',
    'file promised.ndjson',
    'argument of true',
  ]);
});

test('detects a secret in the environment of the command’s child, but not of the command itself', (t) => {
  const code = 'spawnSync("true", [], { env: { PATH: process.env.PATH, P: secret } })';
  assert.deepEqual(reported(t, code, 'proxwarden.js'), ['environment of true']);
  assert.deepEqual(reported(t, code), []);
});

for (const [line, name, found] of [
  ['git --version', 'GITHUB_TOKEN', []],
  ['git --version', 'PROXWARDEN_HOME_TOKEN', ['environment of git']],
  ['true git', 'GITHUB_TOKEN', ['environment of true']],
] as const)
  test(`${found.length === 0 ? 'allows' : 'detects'} ${name} in the environment of \`${line}\``, (t) => {
    const code = `spawnSync('${line}', [], { shell: true, env: { PATH: process.env.PATH, ${name}: secret } })`;
    assert.deepEqual(reported(t, code, 'proxwarden.js'), found);
  });

test('detects a secret printed by a command that is started as in the end-to-end tests', (t) => {
  const code = `spawnSync(process.execPath, [${JSON.stringify(COMMAND)}, secret]);`;
  assert.deepEqual(reported(t, code), ['argument of node', 'stderr']);
});

test('ignores text without a secret, and files that are meant to contain one', (t) => {
  assert.deepEqual(
    reported(
      t,
      `console.log('fine 5ec2e7'); fs.writeFileSync('home.token', secret); await writeFile('token.4711', ticket);`,
    ),
    [],
  );
});

test('test secrets contain the marker', (t) => {
  const code = [password(), tokenSecret(7)].map((secret, index) => {
    const pieces = [secret.slice(0, -6), secret.slice(-6)].map((piece) => JSON.stringify(piece));
    return `fs.writeFileSync('${index}', ${pieces.join(' + ')});`;
  });
  assert.deepEqual(reported(t, code.join('\n')), ['file 0', 'file 1']);
});

test('a leak fails the test run even if every test passes', () => {
  const run = (env: Record<string, string>): { status: number | null; stderr: string } =>
    spawnSync(process.execPath, ['--import=tsx', 'scripts/dev/test.ts', 'dev/leaky'], {
      env: { PATH: process.env['PATH'], PROXWARDEN_SKIP_BUILD: '1', ...env },
      encoding: 'utf8',
    });
  assert.equal(run({}).status, 0);
  const { status, stderr } = run({ LEAKY: '1' });
  assert.equal(status, 1, stderr);
  assert.match(stderr, /^secrets of tests have leaked:\n {2}stdout: /m);
});
