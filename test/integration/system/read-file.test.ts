import assert from 'node:assert/strict';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isAbsent } from '../../../lib/util/directory.ts';
import { readRegularFile } from '../../../lib/util/read-file.ts';
import { scratchFolder } from '../../scratch.ts';

test('the bytes of a file of any size are unchanged by later reads', (t) => {
  const dir = scratchFolder('read');
  t.after(() => rmSync(dir, { recursive: true }));
  const contents = [0, 1, 3999, 4000, 4001, 70_000, 2].map((size, index) => Buffer.alloc(size, index));
  const read = contents.map((content) => {
    writeFileSync(join(dir, 'file'), content);
    return readRegularFile(join(dir, 'file')).bytes;
  });
  assert.deepEqual(read, contents);
});

test('a path that cannot be examined is not absent', (t) => {
  const dir = scratchFolder('read');
  t.after(() => rmSync(dir, { recursive: true }));
  symlinkSync('loop', join(dir, 'loop'));
  symlinkSync('missing', join(dir, 'dangling'));
  writeFileSync(join(dir, 'file'), '');
  const names = ['missing', 'missing/below', 'file', 'file/below', 'dangling', 'loop/below'];
  assert.deepEqual(
    names.filter((name) => isAbsent(join(dir, name))),
    ['missing', 'missing/below'],
  );
});
