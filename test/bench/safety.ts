/** Counts wrong decisions in the lab. Each story also fails if a guest is lost or runs twice. */

import * as fc from 'fast-check';
import { NIGHTS, ordinaryStory, PACES, playDeath, playOrdinary } from '../faults/random/ordinary.ts';
import type { Bench } from './measure.ts';

const STORIES = 5;

export const safety: Bench = async ({ quick }) => {
  const stories = fc.sample(ordinaryStory, { seed: 1, numRuns: quick ? 1 : STORIES });
  let [disturbances, wrong, missed] = [0, 0, 0];
  for (const story of stories)
    for (const pace of [PACES.minute, PACES.quick]) {
      disturbances += story.length;
      wrong += (await playOrdinary(story, pace)).length;
    }
  const nights = Object.values(NIGHTS).slice(0, quick ? 1 : undefined);
  for (const night of nights) if ((await playDeath(night, PACES.minute)) !== 'runs') missed += 1;
  return [
    {
      what: 'false failovers',
      ours: `${wrong} in ${disturbances} disturbances`,
      against: '',
      value: (100 * wrong) / disturbances,
      goal: 0,
      unit: '%',
    },
    {
      what: 'missed failovers',
      ours: `${missed} in ${nights.length} node failures with a second fault`,
      against: '',
      value: (100 * missed) / nights.length,
      goal: null,
      unit: '%',
    },
  ];
};
