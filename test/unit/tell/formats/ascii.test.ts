import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isUtf8, toAscii } from '../../../../lib/tell/formats/ascii.ts';

test('replaces our own symbols with ASCII, and any other character with a question mark', () => {
  assert.equal(toAscii('“a” → b… – it’s 7 %, ✔'), '"a" -> b... - it\'s 7 %, v');
  assert.equal(toAscii('Zürich 🚀'), 'Z?rich ?');
});

test('the first locale variable that is set decides on UTF-8, which is the default', () => {
  assert.deepEqual(
    [
      {},
      { LANG: 'C' },
      { LANG: 'de_DE.UTF-8' },
      { LC_ALL: 'C.utf8', LANG: 'C' },
      { LC_ALL: 'POSIX', LANG: 'C.UTF-8' },
      { LC_ALL: '', LC_CTYPE: 'C' },
    ].map(isUtf8),
    [true, false, true, true, false, false],
  );
});
