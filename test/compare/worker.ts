/** Plays the seeds of its arguments, and prints each result as a line of JSON. With SEED, they include the timeline. */

import '../../scripts/dev/preload/loopback.ts';
import { SEED } from '../support/switches.ts';
import type { Result } from './outcome.ts';
import { Player } from './play.ts';
import { storyOf } from './story.ts';

for (const seed of process.argv.slice(2).map(Number)) {
  const player = new Player(storyOf(seed));
  const outcome = await player.play().catch(String);
  const timeline = SEED === undefined ? undefined : player.timeline;
  const result: Result = { seed, outcome, faults: player.faults, timeline, hasFired: player.hasFired };
  console.log(JSON.stringify(result));
}
