/** Tests which files and scenarios `npm test` selects. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selectTests } from '../../scripts/dev/select-tests.ts';

const PLAYER = 'test/scenarios/scenarios.test.ts';

test('without words, the unit and smoke tests and the main scenarios run', () => {
  const { files, scenarios, unmatched, omitted } = selectTests([]);
  assert.deepEqual([...new Set(files.map((file) => file.split('/')[1]))], ['scenarios', 'smoke', 'unit']);
  assert.ok(scenarios?.includes('node-dies'));
  assert.deepEqual(unmatched, []);
  assert.match(omitted ?? '', /^\d+ of \d+ scenarios; e2e, faults/);
});

test('a word finds the scenarios of that name', () => {
  const { files, scenarios = [] } = selectTests(['node-dies']);
  assert.ok(files.includes(PLAYER));
  assert.ok(scenarios.includes('node-dies') && scenarios.includes('vm-node-dies'));
  assert.ok(scenarios.every((name) => name.includes('node-dies')));
  assert.deepEqual(selectTests(['/node-dies.txtar']).scenarios, ['node-dies']);
  assert.ok(selectTests(['fencing']).scenarios?.includes('wrong-plug'));
});

test('a word searches every tier', () => {
  const { files } = selectTests(['kill']);
  for (const file of ['test/e2e/kill.test.ts', 'test/faults/kill.test.ts', PLAYER])
    assert.ok(files.includes(file), file);
});

test('the tier of the scenarios, and the whole suite, play every scenario', () => {
  for (const words of [['test/scenarios/'], ['test/'], ['scenarios/scenarios', 'node-dies']]) {
    const { files, scenarios } = selectTests(words);
    assert.deepEqual([files.includes(PLAYER), scenarios], [true, undefined], words.join(' '));
  }
});

test('each filter that matches nothing is reported, also beside one that matches', () => {
  assert.deepEqual(selectTests(['node-dies', 'no-such']).unmatched, ['no-such']);
  for (const words of [[], ['scenarios/scenarios']])
    assert.deepEqual(selectTests(words, { scenarioWords: ['node', 'no-such'] }).unmatched, ['ONLY=no-such']);
});
