/**
 * Plays random events in random worlds while the real commands run, on virtual time: nodes die, links are cut, storages fill,
 * clocks jump, the API answers nonsense, the runner is killed, people act in between. After every step, the lab's true state is
 * checked against the rules that never break. At the end everything is repaired, and every container must exist once.
 * The stories are always the same; `RANDOM_RUNS=1000 npm test -- random` plays that many new ones.
 */
import { randomSteps } from './acts.ts';
import { tellStories } from './stories.ts';

tellStories({
  file: import.meta.url,
  title: 'whatever happens, no rule is broken and no container is lost',
  steps: randomSteps,
  fixed: { seeds: [1, 2], runs: 2 },
  variable: 'RANDOM',
  words: 'random',
  told: (all) =>
    `random stories: ${all.runs} runs, ${all.steps} steps, ${all.faults} faults and people's acts, ${all.operations} operations (${all.failovers} failovers done, ${all.standbys} of them by a standby), ${all.held} guests recovered by an advised command`,
});
