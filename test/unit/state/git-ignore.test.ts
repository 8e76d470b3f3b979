import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isStateEntry } from '../../../lib/state/directory/git-ignore.ts';

const ELSEWHERE = ['package.json', 'run.json', 'schema.json', 'sync.json'];

test('git ignores each JSON file that the code names, unless it is kept outside the state', () => {
  const names = readdirSync('lib', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.startsWith('lab/'))
    .flatMap((file) => readFileSync(join('lib', file), 'utf8').match(/(?<=')[\w-]+\.(nd)?json(?=')/g) ?? []);
  assert.deepEqual([...new Set(names)].filter((name) => !isStateEntry(name)).toSorted(), ELSEWHERE);
});
