import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ValidatedFiles } from '../../../lib/state/directory/validated.ts';

test('only a file with other bytes, another path or an earlier format is validated again', () => {
  const files = new ValidatedFiles<number>();
  let count = 0;
  const read = (path: string, text: string, earlier = {}): number => {
    const bytes = Buffer.from(text);
    return files.contentOf(path, bytes, () => ({ bytes, data: (count += 1), ...earlier })).data;
  };
  assert.deepEqual([read('a', 'x'), read('a', 'x'), read('b', 'x'), read('a', 'y')], [1, 1, 2, 3]);
  assert.deepEqual(
    [1, 2].map(() => read('c', 'x', { earlierFormat: 1 })),
    [4, 5],
  );
});
