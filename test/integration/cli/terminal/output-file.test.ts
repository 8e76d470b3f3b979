/** Output files are written atomically, to the named path, and keep their permissions. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { writeOutputFile } from '../../../../lib/cli/terminal/output-file.ts';
import { createFile } from '../../../../lib/util/write-file.ts';
import { mountTmpfs, scratchFolder } from '../../../scratch.ts';

const notRoot = process.getuid?.() === 0 ? false : 'requires root';

function folder(t: TestContext): string {
  const dir = scratchFolder('out');
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

const write = (file: string, text = 'new'): void => writeOutputFile(file, text, 'name another file');
const modeOf = (file: string): number => statSync(file).mode & 0o777;

test('replaces a file atomically, and leaves nothing behind on failure', (t) => {
  const dir = folder(t);
  const file = join(dir, 'x.prom');
  write(file, 'old');
  const before = statSync(file).ino;
  write(file);
  assert.deepEqual([readFileSync(file, 'utf8'), readdirSync(dir)], ['new', ['x.prom']]);
  assert.notEqual(statSync(file).ino, before);
  assert.throws(
    () => write(join(dir, 'no', 'x')),
    /^FailedError: cannot write .*no\/x: no such directory; name another file$/,
  );
  mkdirSync(join(dir, 'folder'));
  assert.throws(() => write(join(dir, 'folder')), /is a directory/);
  assert.deepEqual(readdirSync(dir), ['folder', 'x.prom']);
});

test('does not follow a symlink at the path of the file or of its temporary file', (t) => {
  const dir = folder(t);
  const [file, theirs] = [join(dir, 'report.html'), join(dir, 'theirs')];
  writeFileSync(theirs, 'theirs');
  symlinkSync(theirs, file);
  symlinkSync(theirs, join(dir, `.report.html.${process.pid}.tmp`));
  write(file);
  assert.deepEqual([readFileSync(file, 'utf8'), readFileSync(theirs, 'utf8')], ['new', 'theirs']);
  assert.ok(lstatSync(file).isFile());
});

test('refuses devices and pipes without blocking', (t) => {
  const dir = folder(t);
  const [pipe, link] = [join(dir, 'pipe'), join(dir, 'stdout')];
  assert.equal(spawnSync('mkfifo', [pipe]).status, 0);
  symlinkSync('/dev/null', link);
  for (const path of [pipe, link, '/dev/null'])
    assert.throws(() => write(path), /: not a regular file; name another/);
  assert.ok(lstatSync(pipe).isFIFO() && lstatSync(link).isSymbolicLink());
  assert.deepEqual(readdirSync(dir), ['pipe', 'stdout']);
});

test('a new file follows the umask, and an existing file keeps its mode', (t) => {
  const dir = folder(t);
  const file = join(dir, 'report.html');
  const umask = process.umask(0o027);
  t.after(() => void process.umask(umask));
  write(file);
  assert.equal(modeOf(file), 0o640);
  for (const mode of [0o600, 0o644]) {
    chmodSync(file, mode);
    write(file);
    assert.equal(modeOf(file), mode);
  }
});

test('root keeps the owner of a file only if it also owns the directory', { skip: notRoot }, (t) => {
  const dir = folder(t);
  const file = join(dir, 'home.yaml');
  write(file);
  chownSync(dir, 1234, 1234);
  chownSync(file, 1234, 4321);
  write(file);
  assert.deepEqual([statSync(file).uid, statSync(file).gid], [1234, 4321]);
  chownSync(file, 666, 666);
  chmodSync(file, 0o666);
  write(file);
  assert.deepEqual([statSync(file).uid, modeOf(file) & 0o022], [0, 0]);
});

test('a new file is created completely or not at all, and never overwrites another', (t) => {
  const disk = mountTmpfs(t, 'size=64k');
  if ('why' in disk) return t.skip(disk.why);
  const file = join(disk.dir, 'home.yaml');
  assert.throws(() => createFile(file, 'x'.repeat(100_000), 0o644), { code: 'ENOSPC' });
  assert.ok(!existsSync(file));
  createFile(file, 'one', 0o600);
  assert.equal(modeOf(file), 0o600);
  assert.throws(() => createFile(file, 'two', 0o644), { code: 'EEXIST' });
  assert.equal(readFileSync(file, 'utf8'), 'one');
});
