/** A secret with spaces must be masked before its line is wrapped, because it no longer matches afterwards. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { table } from '../../../../lib/tell/formats/tables.ts';
import { wrapText, wrapLines } from '../../../../lib/tell/formats/wrap.ts';
import { registerSecret } from '../../../../lib/util/redact.ts';

const SECRET = 'correct horse battery staple';

test('masks a secret with spaces wherever its line is wrapped', () => {
  registerSecret(SECRET);
  const text = `http: the server says that ${SECRET} is no user of it, and asks for another one`;
  for (let columns = 20; columns <= 120; columns += 1)
    for (const shown of [
      wrapLines(text, columns),
      wrapText(text, columns, '  ').join('\n'),
      table(['GUEST', 'DETAIL'], [['dns', text]], columns),
    ]) {
      assert.match(shown, /\*\*\*/);
      assert.doesNotMatch(shown, /correct|horse|battery|staple/, `${columns} columns`);
    }
});
