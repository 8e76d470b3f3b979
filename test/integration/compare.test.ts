/** Proves that `npm run compare` works. Its long run belongs to a release. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { judge, Outcome } from '../compare/outcome.ts';
import { Player } from '../compare/play.ts';
import { storyOf } from '../compare/story.ts';

/** In the story of this seed, 0.10.0 leaves the guest down for lack of space, and its messages are false. */
const REGRESSION = { seed: '28', after: 'f306bc7c3' };
const hasHistory = spawnSync('git', ['cat-file', '-e', REGRESSION.after]).status === 0;
const skip = !hasHistory && 'this clone lacks the earlier releases; run `git fetch --unshallow`';

function compare(variables: Record<string, string>, ...refs: string[]) {
  const env = { ...process.env, SEED: '', RUNS: '', ...variables };
  return spawnSync(process.execPath, ['--import=tsx', 'scripts/dev/compare.ts', ...refs], {
    env,
    encoding: 'utf8',
  });
}

test('a worse story exits with 1, and shows both timelines and its faults', { skip }, () => {
  const { status, stdout } = compare({ SEED: REGRESSION.seed }, 'HEAD', REGRESSION.after);
  assert.equal(status, 1);
  assert.match(stdout, /^=== before\n[^]+^=== after\n[^]+^seed 28: worse\n[^]+lastUnrecovered 0 → 1/m);
  assert.match(
    stdout,
    /fault: the title does not name the failed node[^]+fault: stays down after the last node/,
  );
  assert.match(stdout, /^1 with a fault, 0 before$/m);
});

/** One for each setup, one with `autoRestart`, and one whose failback lacks the space for its test restore. */
for (const seed of [8, 18, 29, 10, 6, 87, 3001, 73])
  test(`the story of seed ${seed} has no fault`, async () => {
    const player = new Player(storyOf(seed));
    const { violations } = await player.play();
    assert.deepEqual([player.faults, violations], [[], 0]);
  });

test('a commit shows no difference from itself', () => {
  const { status, stdout } = compare({ SEED: '8' }, 'HEAD', 'HEAD');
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

test('the stories vary every dimension, and their timed troubles end by the deadline', () => {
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
      countOf(({ trouble }) => trouble?.needsRepair),
      countOf(({ stopSeconds }) => stopSeconds),
      countOf(({ button }) => button),
      countOf(({ ending }) => ending),
    ],
    [6, 2, 7, 4, 4, 10, 7, 3, 3, 4, 2],
  );
  for (const { trouble, deadline } of stories)
    assert.ok(trouble === null || (trouble.minutes > 0 && trouble.from + trouble.minutes <= deadline + 0.1));
});
