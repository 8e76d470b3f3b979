/** Plays the seeds in its arguments, and prints each result as a line of JSON. */

import '../../scripts/dev/preload/loopback.ts';
import type { Result } from './outcome.ts';
import { Player } from './play.ts';
import { storyOf } from './story.ts';

for (const seed of process.argv.slice(2).map(Number)) {
  const player = new Player(storyOf(seed));
  const outcome = await player.play().catch(String);
  const { faults, timeline, hasFired, recorder } = player;
  const result: Result = { seed, outcome, faults, transcript: recorder.transcript, timeline, hasFired };
  console.log(JSON.stringify(result));
}
