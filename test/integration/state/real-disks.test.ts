/** Tests the state directory on disks that really fail: full, out of inodes, read-only, or owned by another user. */

import assert from 'node:assert/strict';
import {
  chmodSync,
  chownSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import * as z from 'zod';
import { errnoOf } from '../../../lib/util/errors.ts';
import { mountTmpfs } from '../../scratch.ts';
import { count } from '../../support/contract/count.ts';
import { attemptAll, fillState } from './attempts.ts';
import { bundleWorker, scratch, startChild } from './children.ts';

const root = scratch();
const Attempts = z.record(z.string(), z.string());
const NOBODY = { uid: 65_534, gid: 65_534, cwd: '/' };

/** All files below `dir` with their content, except for one that may now have half an event. */
function contents(dir: string): Record<string, string> {
  return Object.fromEntries(
    readdirSync(dir, { withFileTypes: true, recursive: true })
      .filter((entry) => entry.isFile() && !/^(ballast|events)/.test(entry.name))
      .map((entry) => join(entry.parentPath, entry.name))
      .toSorted()
      .map((path) => [path, readFileSync(path, 'utf8')]),
  );
}

/** Fills the file system: with data, or with files. */
function fillUp(dir: string, how: 'data' | 'files'): void {
  try {
    for (let n = 0; ; n += 1)
      if (how === 'data') writeFileSync(join(dir, 'ballast'), Buffer.alloc(4096), { flag: 'a' });
      else writeFileSync(join(dir, `ballast-${n}`), '');
  } catch (error) {
    assert.equal(errnoOf(error), 'ENOSPC');
  }
}

function removeBallast(dir: string): void {
  for (const name of readdirSync(dir)) if (name.startsWith('ballast')) rmSync(join(dir, name));
}

/** Asserts that every read works and every write is refused with this message. Returns how many were refused. */
function assertRefused(came: Record<string, string>, words: RegExp): number {
  const reads = Object.entries(came).filter(([what]) => what.startsWith('read'));
  const writes = Object.entries(came).filter(([what]) => !what.startsWith('read'));
  assert.deepEqual(Object.fromEntries(reads.filter(([, said]) => said !== 'done')), {});
  for (const [what, said] of writes) assert.match(said, words, what);
  return writes.length;
}

function assertAllDone(came: Record<string, string>): void {
  assert.deepEqual(Object.fromEntries(Object.entries(came).filter(([, said]) => said !== 'done')), {});
}

describe('a disk', () => {
  let faults = 0;

  for (const [how, options] of [
    ['data', 'size=96k'],
    ['files', 'size=1m,nr_inodes=24'],
  ] as const)
    test(`that has no space for ${how} is reported, loses nothing, and works again when space is free`, async (t) => {
      const disk = mountTmpfs(t, options);
      if ('why' in disk) return t.skip(disk.why);
      await fillState(disk.dir);
      fillUp(disk.dir, how);
      const full = contents(disk.dir);
      const came = await attemptAll(disk.dir);
      // An event needs no new file, and one that the full disk has cut is ignored.
      if (how === 'files') delete came['write an event'];
      faults += assertRefused(came, /^StateError: cannot .*: no space left on device \(.*\); free up space/);
      assert.deepEqual(contents(disk.dir), full);
      removeBallast(disk.dir);
      assertAllDone(await attemptAll(disk.dir));
      return undefined;
    });

  test('that is read-only can be read, and a write reports the cause', async (t) => {
    const disk = mountTmpfs(t, 'size=1m');
    if ('why' in disk) return t.skip(disk.why);
    await fillState(disk.dir);
    const before = contents(disk.dir);
    disk.remount('ro');
    faults += assertRefused(
      await attemptAll(disk.dir),
      /^StateError: cannot .*: read-only file system \(.*\); remount it read-write, or specify another directory with --state/,
    );
    assert.deepEqual(contents(disk.dir), before);
    disk.remount('rw');
    assertAllDone(await attemptAll(disk.dir));
    return undefined;
  });

  test('that belongs to another user reports permission denied for the directory and each file', async (t) => {
    if (process.getuid?.() !== 0) return t.skip('only root can run a child as another user');
    const worker = await bundleWorker(root);
    chmodSync(root, 0o755);
    const asNobody = async (dir: string): Promise<Record<string, string>> => {
      const child = startChild(worker, ['attempts', dir], NOBODY);
      assert.equal((await child.exited).code, 0, child.stderr());
      return Attempts.parse(JSON.parse(child.stdout()));
    };
    const dir = join(mkdtempSync(join(root, 'users-')), 'state');
    chmodSync(join(dir, '..'), 0o755);
    mkdirSync(dir, { mode: 0o700 });
    await fillState(dir);
    const before = contents(dir);
    const denied = /^StateError: cannot .*: permission denied \(.*\); run as the owner of the directory/;
    for (const [what, said] of Object.entries(await asNobody(dir))) assert.match(said, denied, what);
    chmodSync(dir, 0o755);
    faults += Object.values(await asNobody(dir)).filter((said) => denied.test(said)).length;
    assert.deepEqual(contents(dir), before);
    // ProxWarden was once run as root: the directory belongs to the service user, but the files in it do not.
    chownSync(dir, NOBODY.uid, NOBODY.gid);
    const mixed = await asNobody(dir);
    for (const [what, said] of Object.entries(mixed)) assert.match(said, /^done$|permission denied/, what);
    assert.match(mixed['read the state'] ?? '', denied);
    assert.match(mixed['write the state'] ?? '', denied);
    assert.equal(contents(dir)[join(dir, 'state.json')], before[join(dir, 'state.json')]);
    chownAll(dir);
    assertAllDone(await asNobody(dir));
    count(
      t,
      `${faults} reads and writes of the state on full, read-only and foreign disks: refused in words`,
    );
    return undefined;
  });
});

function chownAll(dir: string): void {
  for (const entry of readdirSync(dir, { withFileTypes: true, recursive: true }))
    lchownSync(join(entry.parentPath, entry.name), NOBODY.uid, NOBODY.gid);
}
