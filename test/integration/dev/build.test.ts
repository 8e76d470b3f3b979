/** Cron runs the clone's dist/, so a build must never leave it without a whole program. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { on } from 'node:events';
import { mkdirSync, readdirSync, watch, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { folder } from '../../support/inventory/folder.ts';

const FILES = ['package.json', 'THIRD-PARTY-LICENSES.txt', 'proxwarden.js'];

test('a build replaces each file in one step, and the program last', async (t) => {
  const cwd = folder(t, { 'package.json': '{ "version": "1.0.0" }' });
  const dist = join(cwd, 'dist');
  for (const name of ['dist', 'scripts']) mkdirSync(join(cwd, name));
  writeFileSync(join(cwd, 'scripts/proxwarden.ts'), 'console.log("new");');
  for (const name of [...FILES, 'stale.js']) writeFileSync(join(dist, name), 'old');
  const watcher = watch(dist);
  t.after(() => watcher.close());
  const events: AsyncIterable<readonly unknown[]> = on(watcher, 'change');

  execFileSync(process.execPath, [resolve('scripts/dev/build.mjs')], { cwd });
  assert.deepEqual(readdirSync(dist).toSorted(), FILES.toSorted());
  assert.equal(execFileSync(process.execPath, [join(dist, 'proxwarden.js')], { encoding: 'utf8' }), 'new\n');

  // This event follows those of the build.
  writeFileSync(join(dist, 'end'), '');
  const changed: unknown[] = [];
  for await (const [, name] of events) {
    assert.notEqual(name, 'dist', 'the directory was deleted');
    if (name === 'end') break;
    if (FILES.includes(String(name))) changed.push(name);
  }
  assert.deepEqual(changed, FILES);
});
