/** Proves that `npm run compare` works. Its long run belongs to a release. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { judge, Outcome } from '../compare/outcome.ts';
import { storyOf } from '../compare/story.ts';

/** 0.9.0 gives up on the large guest of this seed, which 0.8.0 recovers. */
const REGRESSION = { seed: '87', before: 'ed9cf3f73', after: '39f045b83' };
const hasHistory = spawnSync('git', ['cat-file', '-e', REGRESSION.before]).status === 0;
const skip = !hasHistory && 'this clone lacks the earlier releases; run `git fetch --unshallow`';

function compare(variables: Record<string, string>, ...refs: string[]) {
  const env = { ...process.env, SEED: '', RUNS: '', ...variables };
  return spawnSync(process.execPath, ['--import=tsx', 'scripts/dev/compare.ts', ...refs], {
    env,
    encoding: 'utf8',
  });
}

test('a worse story exits with 1, and shows both timelines', { skip }, () => {
  const { status, stdout } = compare({ SEED: REGRESSION.seed }, REGRESSION.before, REGRESSION.after);
  assert.equal(status, 1);
  assert.match(stdout, /^=== before\n[^]+^=== after\n[^]+^seed 87: worse\n[^]+commands 0 → 1/m);
});

test('a commit shows no difference from itself', () => {
  const { status, stdout } = compare({ SEED: REGRESSION.seed }, 'HEAD', 'HEAD');
  const [, before, after] = /^=== before\n([^]+)\n=== after\n([^]+)\nseed /.exec(stdout) ?? [];
  assert.equal(status, 0);
  assert.ok(before !== undefined && before === after);
  assert.match(stdout, /^1 identical$/m);
});

test('all problems of the input are reported at once', () => {
  const { status, stderr } = compare({ RUNS: 'many' }, 'no-such-commit');
  assert.deepEqual([status, stderr.trim().split('\n').length], [2, 2]);
});

const USUAL = Outcome.parse({
  ...Object.fromEntries(Outcome.keyof().options.map((key) => [key, 0])),
  downMinutes: 50,
  copies: 1,
});

for (const [verdict, change] of [
  ['identical', {}],
  ['similar', { downMinutes: 59 }],
  ['worse', { downMinutes: 60 }],
  ['better', { copies: 0 }],
  ['a trade-off', { downMinutes: 20, copies: 2 }],
  ['worse', { downMinutes: 20, lastUnrecovered: 1 }],
  ['worse', { copies: 0, commands: 1 }],
] as const)
  test(`${JSON.stringify(change)} is ${verdict}`, () => {
    assert.equal(judge(USUAL, { ...USUAL, ...change }).verdict, verdict);
  });

test('the stories vary every dimension, and their troubles end by the deadline', () => {
  const stories = Array.from({ length: 300 }, (_, n) => storyOf(n + 1));
  const countOf = (of: (story: (typeof stories)[number]) => unknown): number => new Set(stories.map(of)).size;
  assert.deepEqual(
    [
      countOf(({ setup }) => setup),
      countOf(({ nodes }) => nodes),
      countOf(({ gigabytes }) => gigabytes),
      countOf(({ failure }) => failure),
      countOf(({ outages }) => outages),
      countOf(({ trouble }) => trouble?.kind),
      countOf(({ intervention }) => intervention?.does),
    ],
    [4, 2, 7, 4, 4, 10, 7],
  );
  for (const { trouble, deadline } of stories)
    assert.ok(trouble === null || (trouble.minutes > 0 && trouble.from + trouble.minutes <= deadline + 0.1));
});
