import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { container, folder, HEAD, linesOf } from '../../support/inventory/folder.ts';

const NIGHTLY = HEAD.replace('defaults:\n', 'defaults:\n  drill: { every: 7d, between: 01:00-05:00 }\n');

function settingsOf(t: TestContext, head: string, own: string): unknown {
  const text = `${head}containers:\n${container('dns', 101, `    ${own}\n`)}`;
  const { drill, needsNetwork } = loadInventory(folder(t, { 'a.yaml': text }), { env: {} }).guests['dns'] ?? {
    drill: 'none',
  };
  return { drill, needsNetwork };
}

test('a guest’s drill.expect is combined with the default schedule', (t) => {
  const week = { everyMs: 7 * 86_400_000, between: { from: 60, to: 300 } };
  const of = (head: string, own: string): unknown => settingsOf(t, head, own);
  assert.deepEqual(of(NIGHTLY, 'drill: { expect: starts }'), { drill: week, needsNetwork: true });
  assert.deepEqual(of(NIGHTLY, 'drill: never'), { drill: undefined, needsNetwork: undefined });
  assert.deepEqual(of(NIGHTLY, 'drill: { every: 1d }'), {
    drill: { everyMs: 86_400_000, between: null },
    needsNetwork: undefined,
  });
  assert.deepEqual(of(HEAD, 'drill: { expect: starts }'), { drill: undefined, needsNetwork: true });
});

test('drill.between without drill.every is refused', (t) => {
  const text = `${HEAD}containers:\n${container('dns', 101, '    drill: { between: 01:00-05:00 }\n')}`;
  assert.match(linesOf(t, text).join('\n'), /drill\.between {2}requires drill\.every {2}add every: 7d/);
});
