/** Tests directories and files that are not a valid inventory. The result is always a clear error. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { loadInventory } from '../../../../lib/inventory/load.ts';
import { container, folder, HEAD, linesIn, linesOf, problemsIn } from '../../../support/inventory/folder.ts';

test('reports a missing directory, a file in its place, and an empty directory', (t) => {
  const dir = folder(t, { 'a.yaml': HEAD, 'empty/README.md': 'nothing' });
  assert.match(linesIn(join(dir, 'none')).join(), /does not exist {2}specify it with --inventory DIR/);
  assert.match(linesIn(join(dir, 'empty/README.md')).join(), /is not a directory/);
  assert.match(linesIn(join(dir, 'a.yaml', 'x')).join(), /does not exist/);
  assert.match(linesIn(join(dir, 'empty')).join(), /contains no \*\.yaml file/);
  assert.match(linesIn('a\u0000b').join(), /cannot be read/);
});

test('refuses a file that is empty or is not a mapping', (t) => {
  for (const text of ['', '# nothing\n', '---\n', '~\n', '\uFEFF'])
    assert.match(linesOf(t, text).join(), /^1:1 .*is empty/, text);
  for (const text of ['- a\n', 'hello\n', '5\n'])
    assert.match(linesOf(t, text).join(), /^1:1 .*must be a mapping/, text);
});

test('refuses files that are not UTF-8 text', (t) => {
  const dir = folder(t, {
    'a.yaml': Uint8Array.of(0xfe, 0x61, 0),
    'b.yaml': Buffer.from('# one\n# zw\xf6lf\n# drei\n', 'latin1'),
  });
  assert.deepEqual(
    problemsIn(dir).map((p) => p.message),
    ['is not UTF-8 text (see line 1)', 'is not UTF-8 text (see line 2)'],
  );
  assert.equal(linesOf(t, '\u0000\u0001\u0002').length > 0, true);
});

test('accepts a byte order mark, UTF-16 and any line endings', (t) => {
  const text = `${HEAD}containers:\n${container('dns', 101)}`;
  const load = (written: string | Uint8Array) =>
    loadInventory(folder(t, { 'a.yaml': written })).guests['dns'];
  const plain = load(text);
  assert.equal(plain?.vmid, 101);
  const unicode = Buffer.from(`\ufeff${text}`, 'utf16le');
  const forms = [
    `\ufeff${text}`,
    text.replaceAll('\n', '\r\n'),
    text.replaceAll('\n', '\r'),
    Buffer.from(unicode),
    Buffer.from(unicode).swap16(),
  ];
  for (const form of forms) assert.deepEqual({ ...load(form), file: '' }, { ...plain, file: '' });
});

test('reports the correct line in a file with CR line endings', (t) => {
  assert.match(
    linesOf(t, `${HEAD}contaners:\n`.replaceAll('\n', '\r')).join(),
    /^9:1 {2}contaners {2}is an unknown key/,
  );
});

test('locates invisible characters and pasted Markdown', (t) => {
  const space = 'contains a no-break space';
  const cases: readonly (readonly [string, string])[] = [
    ['cluster:\u00a0home\n', `1:9    ${space}`],
    ['cluster: home\napi:\n\u202f\u202ftoken: env:A\n', `3:1    ${space}`],
    ['cluster: home\u00a0\n', `1:10  cluster  ${space}`],
    ['cluster: home\ninterval\u3000: 5s\n', `2:1    ${space}`],
    ['cluster: home\ncontainers: { a: { vmid: 101\u00a0# web\n } }', `2:26  containers.a.vmid  ${space}`],
    ['cluster: home\napi:\n  token: env:A\n\ttls: {}\n', '4:1    invalid YAML (tab in the indentation)'],
    ['```yaml\ncluster: home\n```\n', '1:1    invalid YAML (Markdown code fence)'],
  ];
  for (const [text, wanted] of cases) {
    const lines = linesOf(t, text);
    assert.ok(
      lines.some((line) => line.startsWith(wanted)),
      `${JSON.stringify(text)}: ${lines.join('\n')}`,
    );
  }
});

test('preserves a no-break space inside a value', (t) => {
  const text = `${HEAD}containers:\n  dns:\n    vmid: 101\n    checks: [{ http: { url: "http://a/", body: 10\u202f000\u00a0files } }]\n`;
  const [probe] = loadInventory(folder(t, { 'a.yaml': text })).guests['dns']?.checks ?? [];
  assert.equal(probe?.kind === 'http' ? probe.body : null, '10\u202f000\u00a0files');
});

test('refuses symbolic links, directories and pipes named like inventory files, without opening them', (t) => {
  const outside = folder(t, { 'secret.yaml': HEAD });
  const dir = folder(t, { 'a.yaml': HEAD });
  symlinkSync(join(outside, 'secret.yaml'), join(dir, 'link.yaml'));
  symlinkSync('nowhere', join(dir, 'broken.yaml'));
  mkdirSync(join(dir, 'folder.yaml'));
  const pipe = spawnSync('mkfifo', [join(dir, 'pipe.yaml')]).status === 0;
  assert.deepEqual(
    problemsIn(dir).map((p) => [p.file.slice(dir.length + 1), p.message]),
    [
      ['broken.yaml', 'is a symbolic link'],
      ['folder.yaml', 'is not a regular file'],
      ['link.yaml', 'is a symbolic link'],
      ...(pipe ? [['pipe.yaml', 'is not a regular file']] : []),
    ],
  );
});

test('the inventory directory may be a symbolic link', (t) => {
  const dir = folder(t, { 'inventory/a.yaml': HEAD });
  symlinkSync('inventory', join(dir, 'link'));
  assert.equal(loadInventory(join(dir, 'link')).files[0], join(dir, 'link', 'a.yaml'));
});

test('programs must be executable files inside the directory after links are resolved', (t) => {
  const outside = folder(t, { 'hooks/evil': '#!/bin/sh\n' });
  const names = [
    '../x',
    'hooks/link',
    'hooks/plain',
    'hooks',
    'hooks/none',
    'linked/evil',
    'hooks/ok/x',
    '.',
    '/bin/sh',
  ];
  const parent = folder(t, {
    x: '#!/bin/sh\n',
    'inventory/a.yaml': `${HEAD}hooks:\n  before:\n${names.map((name) => `    - ${name}\n`).join('')}`,
    'inventory/hooks/ok': '#!/bin/sh\n',
    'inventory/hooks/plain': '#!/bin/sh\n',
  });
  const dir = join(parent, 'inventory');
  chmodSync(join(dir, 'hooks/ok'), 0o755);
  chmodSync(join(dir, 'hooks/plain'), 0o644);
  symlinkSync(join(outside, 'hooks/evil'), join(dir, 'hooks/link'));
  symlinkSync(join(outside, 'hooks'), join(dir, 'linked'));
  assert.deepEqual(
    problemsIn(dir).map((p) => p.message),
    [
      'is outside the inventory directory',
      'is outside the inventory directory',
      'is not executable',
      'is not a regular file',
      'does not exist',
      'is outside the inventory directory',
      'does not exist',
      'is outside the inventory directory',
      'is outside the inventory directory',
    ],
  );
  const fine = HEAD.concat('hooks: { before: [hooks/inner] }\n');
  const inner = folder(t, { 'a.yaml': fine, 'hooks/real': '#!/bin/sh\n' });
  symlinkSync('real', join(inner, 'hooks/inner'));
  assert.deepEqual(loadInventory(inner).guests, {});
});

test('limits the number and size of files', (t) => {
  const many = Object.fromEntries(Array.from({ length: 201 }, (_, i) => [`${i}.yaml`, 'limits: {}\n']));
  assert.match(
    linesIn(folder(t, many)).join(),
    /contains 201 inventory files {2}merge them into at most 200/,
  );
  const filler = (bytes: number): string => `${HEAD}#${'x'.repeat(bytes - HEAD.length - 2)}\n`;
  assert.match(linesOf(t, filler(1024 ** 2 + 1)).join(), /is larger than 1 MiB/);
  assert.deepEqual(loadInventory(folder(t, { 'a.yaml': filler(1024 ** 2) })).guests, {});
});

const BOMBS: readonly [string, () => string, RegExp][] = [
  [
    'aliases that multiply',
    () =>
      `a: &a [x,x]\n${'bcdefghij'
        .split('')
        .map((c, i) => `${c}: &${c} [${`*${'abcdefghi'[i] ?? ''},`.repeat(9)}]\n`)
        .join('')}`,
    /uses more than 100 aliases/,
  ],
  ['an alias of itself', () => 'cluster: &a [*a]\n', /is a recursive alias/],
  ['unclosed brackets', () => `a: ${'['.repeat(100_000)}`, /is nested too deeply/],
  ['deep lists on one line', () => '- '.repeat(100_000), /is nested too deeply/],
  ['deep keys on one line', () => '? '.repeat(100_000), /is nested too deeply/],
  [
    'deep indentation',
    () => Array.from({ length: 1300 }, (_, i) => `${' '.repeat(i)}a:\n`).join(''),
    /YAML|nested/,
  ],
  [
    'forty levels',
    () => Array.from({ length: 40 }, (_, i) => `${' '.repeat(i)}a:\n`).join(''),
    /is nested too deeply/,
  ],
  [
    'very many values',
    () => `a: &a [${'1,'.repeat(3_000)}]\nb: [${'*a ,'.repeat(90)}]`,
    /exceeds the limit of 250000 values/,
  ],
  ['a very long list', () => `a: [${'1,'.repeat(260_000)}]`, /has more than 400000 keys, values/],
  ['very many closing brackets', () => ']'.repeat(1_000_000), /^1:400001 .*has more than 400000 keys/],
  [
    'a long key with many values',
    () => `? ${'k'.repeat(50_000)}\n: [${'1,'.repeat(20_000)}]`,
    /has a key of more than 1024/,
  ],
  ['very many errors', () => `a: [${'!x 1,'.repeat(10_000)}]`, /has a YAML tag/],
];
for (const [name, text, expected] of BOMBS) {
  test(`refuses pathological YAML: ${name}`, (t) => {
    assert.match(linesOf(t, text()).join('\n'), expected);
  });
}

test('limits the lines of the message, and counts the remaining problems', (t) => {
  const dir = folder(t, { 'a.yaml': HEAD + Array.from({ length: 600 }, (_, i) => `k${i}: 1\n`).join('') });
  assert.throws(() => loadInventory(dir), /\n… and 100 more problems$/);
  assert.equal(problemsIn(dir).length, 600);
});

test('escapes control characters in a file name', (t: TestContext) => {
  const dir = folder(t, { 'a\u001b[2J\n.yaml': 'x: 1\n' });
  assert.throws(
    () => loadInventory(dir),
    (error: unknown) =>
      error instanceof Error &&
      error.message.includes('a\\u001b[2J\\u000a.yaml:1:1') &&
      !error.message.includes('\u001b'),
  );
});

test('an unparsable file neither hides the problems of other files nor causes follow-up errors', (t) => {
  const dir = folder(t, {
    'a.yaml': 'cluster: [\n',
    'b.yaml': `cluster: home\ncontainers:\n${container('x', 101, '    nodes: [lab/pve1]\n    oops: 1\n')}`,
  });
  assert.deepEqual(
    problemsIn(dir).map((p) => `${p.path} ${p.message}`),
    [' invalid YAML (unclosed bracket above this line)', 'containers.x.oops is an unknown key'],
  );
});
