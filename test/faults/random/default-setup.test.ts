/**
 * Plays random stories of an owner who edits the inventory that `init` wrote, no plugs, and sees only notifications.
 * `RUNS=200 npm test -- default-setup` plays that many new ones, `SEED=7` replays one, and `SOAK=1` adds
 * a year in each topology.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { describe, test } from 'node:test';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { LOG_LINES, RUNS, SEED, SOAK } from '../../support/switches.ts';
import { TOPOLOGIES } from './default-setup/setups.ts';
import { drawStory, drawYear, playStory, titleOf, type Story } from './default-setup/story.ts';

/** One story for each topology. */
const SAMPLE = [502, 1578621535, 148, 234, 20, 426, 764, 722097675, 722097694];
const newStories = RUNS ?? (SOAK ? '200' : undefined);

/** `task`: a seed, or the topology of a year. */
function storyOf(task: string): Story {
  const topology = TOPOLOGIES.find((name) => name === task);
  return topology === undefined ? drawStory(Number(task)) : drawYear(TOPOLOGIES.indexOf(topology), topology);
}

function tasks(): string[] {
  if (SEED !== undefined) return [SEED];
  const seeds =
    newStories === undefined ? SAMPLE : Array.from({ length: Number(newStories) }, () => randomInt(2 ** 31));
  return [...seeds.map(String), ...(SOAK ? TOPOLOGIES : [])];
}

describe('the default setup', () => {
  const areChosen = SEED === undefined && newStories === undefined;
  const drawn = new DrawnFaults({ areChosen });
  for (const task of tasks())
    test(`SEED=${task}: ${titleOf(storyOf(task))}`, async () => {
      const { faults, log } = await drawn.play(() => playStory(storyOf(task)));
      const before = log.slice(0, log.indexOf(' FAULT ')).split('\n').slice(-LOG_LINES);
      assert.ok(faults.length === 0, [...faults, ...before].join('\n'));
    });
  if (!areChosen) test('enough drawn faults have fired', (t) => drawn.assertEnoughFired(t));
});
