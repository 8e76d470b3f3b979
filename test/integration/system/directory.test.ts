import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createDirectory } from '../../../lib/util/directory.ts';

function code(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : error;
}

test('creates directories with their parents and mode, and leaves an existing one unchanged', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'proxwarden-folder-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const deep = join(root, 'a', 'b', 'c');
  createDirectory(deep, 0o700);
  assert.equal(statSync(deep).mode & 0o777, 0o700);
  assert.equal(statSync(join(root, 'a')).mode & 0o777, 0o700);
  createDirectory(deep, 0o755);
  assert.equal(statSync(deep).mode & 0o777, 0o700);
  writeFileSync(join(root, 'file'), '');
  assert.throws(
    () => createDirectory(join(root, 'file')),
    (error) => code(error) === 'EEXIST',
  );
  assert.throws(
    () => createDirectory(join(root, 'file', 'x')),
    (error) => code(error) === 'ENOTDIR',
  );
  symlinkSync(join(root, 'nowhere'), join(root, 'dangling'));
  assert.throws(() => createDirectory(join(root, 'dangling')));
});

test('fails instead of looping where no directory can be created', (t) => {
  // With mkdir's `recursive` option, this would loop forever.
  if (!existsSync('/proc/self')) return t.skip('no /proc here');
  assert.throws(
    () => createDirectory('/proc/nope/state'),
    (error) => code(error) === 'ENOENT',
  );
});
