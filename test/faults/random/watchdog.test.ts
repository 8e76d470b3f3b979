/**
 * Plays random outages with the HA watchdog as the only automatic fence. `RUNS=200 npm test -- random/watchdog`
 * plays that many new ones, and `SEED=7,8` replays some.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { describe, test } from 'node:test';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { LOG_LINES, RUNS, SEED } from '../../support/switches.ts';
import { drawWatchdogStory, playWatchdogStory } from './default-setup/watchdog-story.ts';

// The default is an unattended recovery after a pulled cable, and one after the loss of corosync's link.
const SEEDS =
  RUNS === undefined
    ? (SEED ?? '1337612691,1509291040').split(',')
    : Array.from({ length: Number(RUNS) }, () => String(randomInt(2 ** 31)));

describe('watchdog fencing', () => {
  const areChosen = SEED === undefined && RUNS === undefined;
  const drawn = new DrawnFaults({ areChosen });
  for (const seed of SEEDS) {
    const story = drawWatchdogStory(Number(seed));
    test(`SEED=${seed}: ${Object.values(story).join(', ')}`, async () => {
      const { faults, log } = await drawn.play(() => playWatchdogStory(story));
      const before = log.slice(0, log.indexOf(' FAULT ')).split('\n').slice(-LOG_LINES);
      assert.ok(faults.length === 0, [...faults, ...before].join('\n'));
    });
  }
  if (!areChosen) test('enough drawn faults have fired', (t) => drawn.assertEnoughFired(t));
});
