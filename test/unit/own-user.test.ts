/** Debian's Node.js refuses to change the user or the groups of its process. lib/system/as-user.ts starts a child. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

test('no source file changes the user or the groups of its own process', () => {
  const offenders = ['lib', 'scripts']
    .flatMap((top) => readdirSync(top, { recursive: true, encoding: 'utf8' }).map((path) => `${top}/${path}`))
    .filter((path) => /\.(ts|mjs)$/.test(path))
    .filter((path) => /\b(sete?[ug]id|(set|init)groups)\b/.test(readFileSync(path, 'utf8')));
  assert.deepEqual(offenders, []);
});
