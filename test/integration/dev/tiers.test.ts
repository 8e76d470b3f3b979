/** Tests that no tier can be forgotten, and that the runner's settings reach the scenarios. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

const files = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter((path) =>
  path.endsWith('.test.ts'),
);
const tiers = [...new Set(files.map((path) => path.split('/')[0] ?? ''))].toSorted();
const namesIn = (file: string, lists: RegExp): string[] =>
  [...readFileSync(file, 'utf8').matchAll(lists)].flatMap(([, list = '']) => list.split(/,? /)).toSorted();

test('every tier has a command, a CI job and a description, and .ci/run runs it once', () => {
  assert.deepEqual(namesIn('package.json', /"test:(\w+)": ".* test\/\1\/"/g), tiers);
  assert.deepEqual(namesIn('.github/workflows/ci.yml', /part: \[checks, (.*)\]/g), tiers);
  assert.deepEqual(namesIn('docs/dev/architecture.md', /^\| `test\/(\w+)\/`/gm), tiers);
  assert.deepEqual(namesIn('.ci/run', /^\w+_tiers=\((.*)\)$/gm), tiers);
});

test('worker threads get the larger young generation', async () => {
  const code = `const space = require('node:v8').getHeapSpaceStatistics().find((s) => s.space_name === 'new_space');
    require('node:worker_threads').parentPort.postMessage(space.space_used_size + space.space_available_size);`;
  const message: unknown[] = await once(new Worker(code, { eval: true }), 'message');
  assert.ok(Number(message[0]) > 60 * 2 ** 20, `${String(message[0])} bytes`);
});
