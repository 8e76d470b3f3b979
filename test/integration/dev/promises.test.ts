/** Tests that an unhandled error makes its test file fail, although promises are not followed (scripts/dev/preload/promises.ts). */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchFolder } from '../../scratch.ts';

const WAYS = {
  'a rejection': "Promise.reject(new Error('left behind'))",
  'a timer': "setTimeout(() => { throw new Error('left behind'); })",
};
for (const [way, text] of Object.entries(WAYS))
  test(`an unhandled error from ${way} is reported and fails the file`, (t) => {
    const folder = scratchFolder('promises');
    t.after(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'one.mjs');
    writeFileSync(file, `import { test } from 'node:test';\ntest('one', () => void ${text});\n`);
    const { PATH, NODE_OPTIONS } = process.env;
    const { status, stdout } = spawnSync(process.execPath, ['--test', file], {
      env: { PATH, NODE_OPTIONS },
      encoding: 'utf8',
    });
    assert.equal(status, 1, stdout);
    assert.match(stdout, /left behind/);
  });

test('a `describe` contains its tests, and the file exits after its `after` hook', (t) => {
  const folder = scratchFolder('promises');
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'one.mjs');
  const lines = [
    "import { after, describe, test } from 'node:test';",
    'const open = setInterval(() => undefined, 1000);',
    'after(() => clearInterval(open));',
    "describe('suite', () => test('inner', () => undefined));",
  ];
  writeFileSync(file, lines.join('\n'));
  const { PATH, NODE_OPTIONS } = process.env;
  const { status, stdout } = spawnSync(process.execPath, ['--test-reporter=tap', file], {
    env: { PATH, NODE_OPTIONS },
    encoding: 'utf8',
    timeout: 20_000,
  });
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^ {4}ok 1 - inner$/m);
});
