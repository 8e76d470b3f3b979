/** Tests `--inventory FILE`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inProcess } from '../support/e2e/in-process.ts';
import { container, folder, HEAD } from '../support/inventory/folder.ts';

const HOME = `${HEAD}containers:\n${container('web', 101)}`;

test('reads only the named file, unless it is part of the default inventory', async (t) => {
  const other = 'services: {}';
  const cwd = folder(t, {
    'one/a.yml': HOME,
    'a.yaml': HOME,
    'b.yaml': other,
    'inventory/a.yaml': HOME,
    'inventory/b.yaml': other,
  });
  for (const [line, code, said] of [
    ['validate --inventory one/a.yml', 0, /1 guest/],
    ['validate --inventory a.yaml', 0, /1 guest/],
    ['history web --inventory a.yaml', 0, /operation/],
    ['validate --inventory inventory/a.yaml', 2, /b\.yaml/],
    ['validate --inventory c.yaml', 2, /file does not exist/],
    ['workflows --inventory a.yaml', 2, /one of several/],
    ['lab status --inventory a.yaml', 2, /one of several/],
  ] as const) {
    const ran = await inProcess(line.split(' '), { cwd });
    assert.match(ran.stdout + ran.stderr, said, line);
    assert.equal(ran.code, code, line);
  }
});
