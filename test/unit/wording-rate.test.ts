import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WordingRate } from '../support/harness/wording-rate.ts';

test('the wording may fail in one of 50 stories, but not in one of 49', () => {
  const printed: string[] = [];
  const judge = (stories: number): void => {
    const rate = new WordingRate();
    for (let n = 0; n < stories; n += 1) rate.count(n === 0, () => 'SEED=7');
    rate.assertLow({ diagnostic: (text) => printed.push(text) });
  };
  judge(50);
  assert.match(printed.join(), /1 of 50 stories \(2\.0%\)\s+SEED=7/);
  assert.throws(() => judge(49), /1 of 49 stories/);
});
