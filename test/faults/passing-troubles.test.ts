/**
 * Invariants 26 and 29: an automatic failover meets a second trouble, which ends after three minutes. The guest recovers
 * without a command, and is not kept stopped for long. SOAK=1 plays every row, and ONLY=PATTERN those whose name matches.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ONLY, SOAK } from '../support/switches.ts';
import { Unattended } from './passing/home.ts';
import {
  armingSteps,
  leavesLock,
  maxStoppedMinutes,
  mayFenceTarget,
  nameOf,
  OUTAGES,
  ROWS,
  SAMPLE,
} from './passing/table.ts';

const selected = ONLY === undefined ? undefined : new RegExp(ONLY);
const rows =
  selected === undefined && !SOAK ? SAMPLE : ROWS.filter((row) => selected?.test(nameOf(row)) ?? true);

for (const row of rows)
  test(`a passing trouble needs no owner: ${nameOf(row)}`, (t) =>
    new Unattended(row.layout, undefined, row.mode).play(async (home) => {
      const hasRecovered = (): boolean =>
        home.node !== undefined && home.record?.down === false && home.record.error === null;
      await home.step(...armingSteps(row), OUTAGES[row.outage]);
      if (leavesLock(row)) {
        const isAdvised = (): boolean => /run `(?:pct|qm) unlock 101` on pve1/.test(home.stage.log.text());
        await home.minutes(30, isAdvised);
        assert.ok(isAdvised(), 'the owner is not told to unlock web');
        await home.step('unlock 101 by hand');
      }
      const isFenced = (): boolean =>
        mayFenceTarget(row) &&
        home.stage.mails.some(({ subject, text }) => /pve2 is powered off/.test(subject + text));
      await home.minutes(30, () => hasRecovered() || isFenced());
      if (isFenced()) await home.step('wait 3m', 'plug pve2 on', 'wait 2m');
      await home.minutes(isFenced() ? 15 : 0, hasRecovered);
      assert.ok(hasRecovered(), `web has not recovered: ${home.stage.mails.at(-1)?.text}`);
      assert.equal(home.hasLostData, row.outage === 'node');
      // The guest may have recovered before the end of the trouble, which is armed too.
      await home.step('wait 3m');
      home.assertAttachedIntact(row.mode === 'same-vmid' && row.outage === 'node');
      if (row.outage === 'node') return;
      const stopped = `web was stopped for ${home.stoppedMinutes.toFixed(1)} min`;
      t.diagnostic(stopped);
      assert.ok(home.stoppedMinutes <= maxStoppedMinutes(row), stopped);
    }));
