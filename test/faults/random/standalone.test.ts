/**
 * Plays the random stories of random.test.ts on two stand-alone nodes, with containers and virtual machines.
 * `RUNS=100 npm test -- random/standalone` plays that many new ones.
 */

import { DISTURBED_COMMANDS, randomSteps } from './acts.ts';
import { standaloneWorld } from './standalone-worlds.ts';
import { testRandomStories } from './stories.ts';

testRandomStories({
  title: 'on two stand-alone nodes, no invariant is violated and no guest is lost',
  worlds: standaloneWorld,
  // Proxmox VE migrates only within a cluster.
  steps: randomSteps.map((steps) => steps.filter((step) => !step.includes('migration of'))),
  fixed: { seeds: [1, 2], runs: 2 },
  written: DISTURBED_COMMANDS,
  words: 'random/standalone',
  told: (all) =>
    `random stories on stand-alone nodes: ${all.runs} runs, ${all.faults} faults, ${all.failovers} failovers done, ${all.standbys} of them by a standby`,
});
