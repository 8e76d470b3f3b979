/**
 * Plays the random stories of random.test.ts on a pair: two stand-alone nodes that fence each other.
 * `RUNS=100 npm test -- random/pair` plays that many new ones.
 */

import { DISTURBED_COMMANDS, randomSteps } from './acts.ts';
import { pairWorld } from './standalone-worlds.ts';
import { testRandomStories } from './stories.ts';

testRandomStories({
  title: 'in a pair, no invariant is violated and no guest is lost',
  worlds: pairWorld,
  steps: randomSteps.map((steps) =>
    steps
      .filter((step) => !step.includes('migration of'))
      // Switching a fenced node's plug on unseen is the accepted risk. Only `fence on` does it, when the story ends.
      .map((step) => step.replace(/\brevive /, 'press the button of ')),
  ),
  fixed: { seeds: [1, 2], runs: 2 },
  regressions: [{ seed: 486_855_702, path: '10' }],
  written: DISTURBED_COMMANDS,
  words: 'random/pair',
  told: (all) =>
    `random stories in a pair: ${all.runs} runs, ${all.faults} faults, ${all.failovers} failovers done`,
});
