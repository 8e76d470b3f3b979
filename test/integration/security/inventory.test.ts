/** Tests hostile content that a pull request can introduce, beyond the cases in test/unit/inventory. */

import assert from 'node:assert/strict';
import { chmodSync, realpathSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { findWorldWritable } from '../../../lib/inventory/read/files.ts';
import { whyUnsafeToRun } from '../../../lib/inventory/resolve/programs.ts';
import { readSecret } from '../../../lib/inventory/secrets.ts';
import { folder, HEAD, linesIn, linesOf } from '../../support/inventory/folder.ts';

test('a huge number of unknown keys is refused quickly, and the inventory files have a total size limit', (t) => {
  const before = process.cpuUsage();
  const keys = Array.from({ length: 20_000 }, (_, i) => `k${i}: 1`).join('\n');
  assert.match(linesOf(t, HEAD + keys).join('\n'), /has too many problems/);
  const { user } = process.cpuUsage(before);
  assert.ok(user < 6_000_000, `${user / 1000} ms`);
  const filler = `limits: {}\n#${'x'.repeat(1024 ** 2 - 20)}\n`;
  const many = folder(t, Object.fromEntries(['a', 'b', 'c', 'd', 'e'].map((n) => [`${n}.yaml`, filler])));
  assert.match(linesIn(many).join(), /contains more than 4 MiB of inventory files/);
});

test('an inventory may have 5,000 guests, and is refused at the file that adds more', (t) => {
  const guestsFrom = (first: number, length: number): string => {
    const entries = Array.from({ length }, (_, i) => `  g${first + i}: { vmid: ${first + i}, mode: off }\n`);
    return `cluster: home\nguests:\n${entries.join('')}`;
  };
  const files = { 'a.yaml': HEAD, 'b.yaml': guestsFrom(1000, 3000), 'c.yaml': guestsFrom(4000, 2000) };
  assert.equal(Object.keys(loadInventory(folder(t, files)).guests).length, 5000);
  const lines = linesIn(
    folder(t, { ...files, 'd.yaml': guestsFrom(6000, 1), 'e.yaml': guestsFrom(6001, 1) }),
  );
  assert.equal(lines.length, 1);
  assert.match(lines.join(), /brings the inventory to more than 5000 guests/);
});

test('a program that was replaced by a link after the inventory was loaded is not run', (t) => {
  const dir = realpathSync(folder(t, { 'hooks/a': '#!/bin/sh\n' }));
  const path = join(dir, 'hooks', 'a');
  chmodSync(path, 0o755);
  assert.equal(whyUnsafeToRun(path, {}), null);
  renameSync(path, join(dir, 'b'));
  symlinkSync('/bin/sh', path);
  assert.match(whyUnsafeToRun(path, {}) ?? '', /became a link to/);
  assert.equal(
    whyUnsafeToRun(path, { PROXWARDEN_ALLOWED_HOOKS: path }),
    null,
    "the host's allow list applies",
  );
});

test('world-writable files are neither run nor read', (t) => {
  const dir = realpathSync(folder(t, { 'hooks/a': '#!/bin/sh\n', 'a.yaml': HEAD }));
  const path = join(dir, 'hooks', 'a');
  chmodSync(path, 0o777);
  assert.match(whyUnsafeToRun(path, {}) ?? '', /it is world-writable; run `chmod o-w/);
  chmodSync(path, 0o755);
  chmodSync(join(dir, 'hooks'), 0o777);
  assert.match(whyUnsafeToRun(path, {}) ?? '', /its directory \S+ is world-writable/);
  assert.equal(findWorldWritable(dir), null);
  chmodSync(join(dir, 'a.yaml'), 0o666);
  assert.equal(findWorldWritable(dir)?.fix, `chmod o-w ${join(dir, 'a.yaml')}`);
});

test('a secret file with several lines is refused, and its content is never printed', (t) => {
  const path = join(folder(t, {}), 'key');
  writeFileSync(path, 'root:x:0:0\ndaemon:x:1:1\n', { mode: 0o600 });
  assert.throws(() => readSecret({ kind: 'file', path }, {}), /contains several lines/);
  assert.throws(
    () => readSecret({ kind: 'env', name: 'K' }, { K: 'a\nb' }),
    (error: Error) => !error.message.includes('a\nb'),
  );
});

test('names of Object.prototype properties are refused as reserved words', (t) => {
  for (const name of ['constructor', 'toString', 'hasOwnProperty'])
    assert.throws(
      () => loadInventory(folder(t, { 'a.yaml': HEAD.replace(/cluster: \w+/, `cluster: ${name}`) })),
      /is a reserved word/,
    );
});
