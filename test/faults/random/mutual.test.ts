/**
 * Plays random stories in a mutual pair, with one-way and partial network faults.
 * `RUNS=100 npm test -- random/mutual` plays that many new ones.
 */

import { SOAK } from '../../support/switches.ts';
import { mutualSteps } from './mutual-acts.ts';
import { mutualWorld } from './standalone-worlds.ts';
import { testRandomStories } from './stories.ts';

testRandomStories({
  title: 'in a mutual pair, no invariant is violated and no guest stays down without an alert',
  worlds: mutualWorld,
  steps: mutualSteps,
  fixed: { seeds: [1, 2], runs: SOAK ? 150 : 1 },
  written: [
    '1 times /GET .*status.current/ waits 2s',
    'after /GET .*status.current/: runners on pve2 die',
    'doom 9 writes',
    'on pve1: run failover web --planned --yes',
  ],
  words: 'random/mutual',
  told: (all) =>
    `random stories in a mutual pair: ${all.runs} runs, ${all.faults} faults, ${all.failovers} failovers done, ${all.held} guests that needed the command of their alert`,
});
