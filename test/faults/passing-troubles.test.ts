/**
 * Invariant 29: an automatic failover meets a second trouble, which ends after three minutes, and the guest recovers
 * without a command. SOAK=1 plays every row, and ONLY=PATTERN those whose name matches.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ONLY, SOAK } from '../support/switches.ts';
import { Unattended } from './passing/home.ts';
import { armingSteps, nameOf, OUTAGES, ROWS, mayFenceTarget } from './passing/table.ts';

/** It shares no factor with the number of troubles, so the sample has each of them. */
const SAMPLE_EVERY = 17;

const rows = ROWS.filter((row, index) =>
  ONLY === undefined ? SOAK || index % SAMPLE_EVERY === 0 : new RegExp(ONLY).test(nameOf(row)),
);

for (const row of rows)
  test(`a passing trouble needs no owner: ${nameOf(row)}`, () =>
    new Unattended(row.layout).play(async (home) => {
      const hasRecovered = (): boolean =>
        home.node !== undefined && home.record?.down === false && home.record.error === null;
      await home.step(...armingSteps(row, 3), OUTAGES[row.outage]);
      const isFenced = (): boolean =>
        mayFenceTarget(row) &&
        home.stage.mails.some(({ subject, text }) => /pve2 is powered off/.test(subject + text));
      await home.minutes(30, () => hasRecovered() || isFenced());
      if (isFenced()) await home.step('wait 3m', 'plug pve2 on', 'wait 2m');
      await home.minutes(isFenced() ? 15 : 0, hasRecovered);
      assert.ok(hasRecovered(), `web has not recovered: ${home.stage.mails.at(-1)?.text}`);
      assert.equal(home.hasLostData, row.outage === 'node');
    }));
