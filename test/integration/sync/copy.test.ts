/** Tests how the nodes of a mutual pair exchange edits without git. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { inProcess } from '../../support/e2e/in-process.ts';
import { told } from '../../support/e2e/stage.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { write } from './repository.ts';

async function copy(from: string, to: string, code = 0): Promise<void> {
  rmSync(`${to}.incoming`, { recursive: true, force: true });
  execFileSync('cp', ['-rp', from, `${to}.incoming`]);
  const ran = await inProcess(['sync', '--from', `${to}.incoming`]);
  assert.equal(ran.code, code, told(ran));
  assert.equal(existsSync(`${to}.incoming`), code !== 0);
}

function read(dir: string, names = ['inventory/a.yaml', 'token']): string {
  return names.map((name) => readFileSync(join(dir, name), 'utf8')).join(' ');
}

test('a copy in either direction reverts no edit', async (t) => {
  const [first, second] = [join(tempFolder(t), 'etc'), join(tempFolder(t), 'etc')];
  write(first, { 'inventory/a.yaml': 'a1', token: 't1' });
  await copy(first, second);
  write(second, { 'inventory/a.yaml': 'a2' });
  write(first, { token: 't2' });
  await copy(first, second);
  await copy(second, first);
  assert.deepEqual([read(first), read(second)], ['a2 t2', 'a2 t2']);

  write(second, { 'inventory/a.yaml': 'a1' });
  write(first, { 'inventory/a.yaml': 'a3', token: 't3' });
  await copy(first, second, 4);
  assert.equal(read(second), 'a1 t2');
  write(second, { 'inventory/a.yaml': null });
  await copy(first, second);
  assert.equal(read(second), 'a3 t3');
});

test('without an earlier merge the newer file wins, and the older one is kept', async (t) => {
  const dir = tempFolder(t);
  write(dir, { first: 'old', second: 'new' });
  utimesSync(join(dir, 'first'), 1, 1);
  await copy(join(dir, 'first'), join(dir, 'second'));
  await copy(join(dir, 'second'), join(dir, 'first'));
  assert.equal(read(dir, ['first', 'second', 'first~']), 'new new old');
});
