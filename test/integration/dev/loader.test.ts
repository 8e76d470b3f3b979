/** Tests the bundle's code cache: it is used if it fits, and never otherwise (V8 itself would run a damaged one). */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { runInNewContext } from 'node:vm';
import { scratchFolder } from '../../scratch.ts';

/** How many caches were used, and how many there are for the scripts that `--version` loads. */
function loaded(dist: string, before = ''): { version: string; taken: number; scripts: number } {
  const script = `${before}
    const { load, scripts } = require(${JSON.stringify(join(dist, 'proxwarden.js'))});
    process.argv = [process.argv[0], 'proxwarden', '--version'];
    process.on('exit', () => {
      const all = [...scripts.values()].map(({ script }) => script.cachedDataRejected);
      console.log(JSON.stringify({ taken: all.filter((r) => r === false).length, scripts: all.length }));
    });
    load('./main.js');`;
  const run = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' });
  assert.equal(run.status, 0, run.stderr);
  const [version = '', counts = ''] = run.stdout.trim().split('\n');
  const parsed: unknown = JSON.parse(counts);
  assert.ok(typeof parsed === 'object' && parsed !== null && 'taken' in parsed && 'scripts' in parsed);
  return { version, taken: Number(parsed.taken), scripts: Number(parsed.scripts) };
}

function copyOfDist(t: TestContext): string {
  const folder = scratchFolder('loader');
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const dist = join(folder, 'dist');
  cpSync('dist', dist, { recursive: true });
  return dist;
}

function eachCache(dist: string, change: (bytes: Buffer) => Buffer): void {
  for (const name of readdirSync(dist).filter((each) => each.endsWith('.cache'))) {
    const bytes = readFileSync(join(dist, name));
    // The cache of the lab, which no start loads, contains the mark of its tickets (leaks.ts would notice it in the written
    // file).
    if (!bytes.includes('LabTicket')) writeFileSync(join(dist, name), change(bytes));
  }
}

test('every script that a run loads has a valid cache', (t) => {
  const { version, taken, scripts } = loaded(copyOfDist(t));
  assert.match(version, /^\d+\.\d+\.\d+$/);
  assert.ok(scripts > 0);
  assert.equal(taken, scripts);
});

test('a damaged cache is not used, wherever the damage is', (t) => {
  const dist = copyOfDist(t);
  const whole = loaded(dist);
  for (const place of [0, 0.1, 0.5, 0.9, 1]) {
    eachCache(dist, (bytes) => {
      const damaged = Buffer.from(bytes);
      const at = Math.round((bytes.length - 1) * place);
      damaged[at] = (damaged[at] ?? 0) ^ 0x55;
      return damaged;
    });
    assert.deepEqual(loaded(dist), { ...whole, taken: 0 }, `at ${place}`);
    cpSync('dist', dist, { recursive: true });
  }
  eachCache(dist, (bytes) => bytes.subarray(0, bytes.length / 2));
  assert.deepEqual(loaded(dist), { ...whole, taken: 0 }, 'cut');
  eachCache(dist, () => Buffer.alloc(0));
  assert.deepEqual(loaded(dist), { ...whole, taken: 0 }, 'empty');
});

test('the cache of another Node build with the same V8 is not used, because it would crash', (t) => {
  const dist = copyOfDist(t);
  const v8 = `{ ...process.versions, v8: process.versions.v8.replace(/\\d+$/, '1') }`;
  const other = `Object.defineProperty(process, 'versions', { value: ${v8} });`;
  assert.equal(loaded(dist, other).taken, 0);
  assert.equal(loaded(dist, "Object.defineProperty(process, 'arch', { value: 'other' });").taken, 0);
});

test('a changed chunk of the same length does not run from the stale cache', (t) => {
  const dist = copyOfDist(t);
  const { version } = loaded(dist);
  const other = version.replace(/\d+$/, '7');
  assert.equal(other.length, version.length);
  let changed = 0;
  for (const name of readdirSync(dist).filter((each) => each.endsWith('.js'))) {
    const text = readFileSync(join(dist, name), 'utf8');
    if (!text.includes(`"${version}"`)) continue;
    changed += 1;
    writeFileSync(join(dist, name), text.replaceAll(`"${version}"`, `"${other}"`));
  }
  assert.ok(changed > 0);
  assert.equal(loaded(dist).version, other);
});

test('the command runs without caches', (t) => {
  const dist = copyOfDist(t);
  const { version } = loaded(dist);
  for (const name of readdirSync(dist).filter((each) => each.endsWith('.cache'))) rmSync(join(dist, name));
  assert.equal(loaded(dist).version, version);
  renameSync(dist, `${dist}-moved`);
  const run = spawnSync(process.execPath, [join(`${dist}-moved`, 'proxwarden.js'), '--version'], {
    encoding: 'utf8',
  });
  assert.equal(run.stdout.trim(), version);
});

test('chunks run in strict mode, like their source modules', () => {
  for (const name of readdirSync('dist').filter((each) => each.endsWith('.js') && each !== 'proxwarden.js')) {
    const functions: unknown = runInNewContext(readFileSync(join('dist', name), 'utf8'));
    assert.ok(typeof functions === 'object' && functions !== null, name);
    for (const [chunk, made] of Object.entries(functions))
      assert.match(String(made), /^function \([^)]*\) \{"use strict";/, chunk);
  }
});
