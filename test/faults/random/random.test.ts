/**
 * Plays random events in random worlds while the real commands run, on virtual time: nodes fail, links are cut, storages fill,
 * clocks jump, the API returns nonsense, the runner is killed, operators act in between. After every step, the lab's true state
 * is checked against the invariants. At the end all faults are removed, and every guest must exist once.
 * The stories are always the same; `RUNS=1000 npm test -- random/random` plays that many new ones.
 */

import { DISTURBED_COMMANDS, randomSteps } from './acts.ts';
import { testRandomStories } from './stories.ts';
import { NAMES, NODES, randomWorldWithJob } from './worlds.ts';

testRandomStories({
  title: 'in a cluster, no invariant is violated and no guest is lost',
  worlds: randomWorldWithJob,
  steps: randomSteps,
  fixed: { seeds: [1, 2], runs: 2 },
  soakRuns: 1000,
  written: [
    ...NODES.map((node) => `${node} reads archives wrongly`),
    `run failover ${NAMES[0]} --planned`,
    ...DISTURBED_COMMANDS,
  ],
  words: 'random/random',
  told: (all) =>
    `random stories: ${all.runs} runs, ${all.steps} steps, ${all.faults} faults and operator actions, ${all.operations} operations (${all.failovers} failovers done, ${all.standbys} of them by a standby), ${all.held} guests recovered by an advised command`,
});
