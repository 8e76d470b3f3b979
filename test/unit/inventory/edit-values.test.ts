import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withListItem } from '../../../lib/features/setup/inventory/edit-values.ts';

test('an item is appended in the style of its list', () => {
  for (const [before, after] of [
    ['nodes: [ a ] # mine\n', 'nodes: [ a, b ] # mine\n'],
    ['nodes:\r\n  - a # mine\r\nx: 1\r\n', 'nodes:\r\n  - a # mine\r\n  - b\r\nx: 1\r\n'],
    ["nodes: 'a'", "nodes: [ 'a', b ]"],
    ['nodes: [b, a]', 'nodes: [b, a]'],
    ['x: &all [a]\nnodes: *all', null],
    ['cluster: other\nnodes: [a]', null],
  ] as const)
    assert.equal(withListItem(before, ['nodes'], 'b', 'home'), after);
});
