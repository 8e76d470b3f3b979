/** Plays the seeds that follow its first argument, the program's boot hold, and prints each result as a line of JSON. */

import '../../scripts/dev/preload/loopback.ts';
import { useOlderHold } from './older-hold.ts';
import type { Result } from './outcome.ts';
import { Player } from './play.ts';
import { storyOf } from './story.ts';

const [hold, ...seeds] = process.argv.slice(2);

for (const seed of seeds.map(Number)) {
  const player = new Player(storyOf(seed));
  if (hold === 'older-hold') useOlderHold(player.timed.stage);
  const outcome = await player.play().catch(String);
  const { faults, timeline, hasFired, recorder } = player;
  const result: Result = { seed, outcome, faults, transcript: recorder.transcript, timeline, hasFired };
  console.log(JSON.stringify(result));
}
