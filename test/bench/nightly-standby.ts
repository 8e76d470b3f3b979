/** Measures whether a large guest's standby is current at any time of day, after one extra backup. Times are virtual. */

import assert from 'node:assert/strict';
import { openOperations } from '../../lib/state/operations.ts';
import { DAY_MS, HOUR_MS } from '../../lib/util/units.ts';
import { carryOut } from '../support/harness/steps.ts';
import { genuineStage } from './genuine.ts';
import { ratio, type Bench, type Measure } from './measure.ts';
import { cutPower } from './outage.ts';

/** The extra backup is made at noon. The service runs only every `pollMs`, which delays the refreshes. */
const FULL = { usedMiB: 95_367, extraDay: 1, failureDay: 4, pollMs: HOUR_MS / 2 };
const QUICK = { usedMiB: 100, extraDay: 0, failureDay: 1, pollMs: 6 * HOUR_MS };
const ODD_HOURS = Array.from({ length: 12 }, (_, n) => 2 * n + 1);

async function failAt(
  hour: number,
  { usedMiB, extraDay, failureDay, pollMs }: typeof FULL,
): Promise<Measure> {
  const stage = genuineStage({
    sizeMiB: 128_000,
    usedMiB: [usedMiB],
    standby: '{ node: pve2 }',
    isManual: true,
    isNightly: true,
  });
  const { lab, clock } = stage;
  lab.rules = null;
  const midnight = clock.now() - (clock.now() % DAY_MS);
  const runUntil = async (end: number): Promise<void> => {
    do {
      await carryOut(stage, 'cron');
      const now = clock.now();
      await clock.advance(Math.max(Math.min(pollMs - (now % pollMs), end - now), 0));
    } while (clock.now() < end);
  };
  try {
    await runUntil(midnight + extraDay * DAY_MS + 12 * HOUR_MS);
    await carryOut(stage, 'back up 101 on nas');
    await runUntil(midnight + failureDay * DAY_MS + hour * HOUR_MS);
    cutPower(stage, 20);
    await carryOut(stage, 'cron 4');
    const from = clock.now();
    await carryOut(stage, 'run failover --node pve1 --confirm-off pve1 --yes');
    const { operations } = openOperations(stage.stateOf('a'), { clock }).list();
    const upAt = operations.find(({ kind, status }) => kind === 'failover' && status === 'done')?.data
      .verifiedAt;
    const [restore] = lab.storages.restores;
    const restored = lab.events.find(({ text }) => text.includes(' restored from '));
    assert.ok(upAt != null && restore !== undefined && restored !== undefined);
    return ratio(
      'confirmed failover of 100 GB with a standby and nightly backups: from the command until it responds',
      upAt - from,
      ['bare restore', restored.at - restore.at],
      0.05,
    );
  } finally {
    stage.close();
  }
}

export const nightlyStandby: Bench = async ({ quick }) => {
  if (quick) return [await failAt(7, QUICK)];
  const all: Measure[] = [];
  for (const hour of ODD_HOURS) all.push(await failAt(hour, FULL));
  return all.toSorted((a, b) => b.value - a.value).slice(1, 2);
};
