/** Measures data loss, downtime and the bytes written per day with a five-minute job, with and without a standby. */

import assert from 'node:assert/strict';
import { carryOut } from '../support/harness/steps.ts';
import { genuineStage, type Setup } from './genuine.ts';
import { median, ms, SERVICE_FLAGS, type Bench, type Measure } from './measure.ts';
import { cutPower, MOMENTS, STARTED } from './outage.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const GIB = 1024 ** 3;
const GUEST = { sizeMiB: 1024, isFrequent: true };

/**
 * The default limit allows a refresh every 29 minutes. The power cuts are this many minutes apart, so that together they
 * cover that cycle, and every minute of the job's.
 */
const CUT_SPACING_MINUTES = 3;
/** The limit allows no refresh in these first minutes, so they need no runs. */
const IDLE_MINUTES = 27;

const SETUPS = [
  { name: 'no standby', standby: 'off', lossGoalMinutes: 6, downtimeGoalMs: 150_000 },
  { name: 'standby', standby: '{ node: pve3 }', lossGoalMinutes: 6, downtimeGoalMs: 150_000 },
  // The lag that `doctor` suggests for this guest.
  {
    name: 'standby with `maxLag: 35m`',
    standby: '{ node: pve3, maxLag: 35m }',
    lossGoalMinutes: 41,
    downtimeGoalMs: 45_000,
  },
] as const;

interface Outage {
  readonly lostMs: number;
  readonly downMs: number;
  /** The time spent in Proxmox VE's restore, or 0 if a standby was started. */
  readonly restoreMs: number;
}

/** A stage at midnight UTC, when no allowance for writes has accrued yet. */
async function stageAtMidnight(setup: Setup): Promise<ReturnType<typeof genuineStage>> {
  const stage = genuineStage(setup);
  await stage.clock.advanceTo(Math.ceil(stage.clock.now() / DAY_MS) * DAY_MS);
  return stage;
}

/** All figures come from the lab's own record, and none from what ProxWarden reports. */
async function outage(setup: Setup, minute: number, second: number): Promise<Outage> {
  const stage = await stageAtMidnight(setup);
  const { lab } = stage;
  try {
    await carryOut(stage, 'cron');
    await carryOut(stage, `wait ${IDLE_MINUTES}m`);
    await carryOut(stage, `cron ${minute + 2}`);
    const cutAt = cutPower(stage, second);
    const started = () => lab.events.find(({ at, text }) => at >= cutAt && STARTED.test(text));
    for (let runs = 0; runs < 6 && started() === undefined; runs += 1)
      await carryOut(stage, `cron ${SERVICE_FLAGS}`);
    await stage.join();
    const start = started() ?? assert.fail(`web was not started:\n${stage.finish().slice(-3000)}`);
    const vmid = Number(/ CT (\d+) /.exec(start.text)?.[1]);
    const restored = lab.events.findLast(
      ({ at, text }) => at <= start.at && text.includes(` CT ${vmid} (web) restored from `),
    );
    const restore = lab.storages.restores.findLast((one) => one.vmid === vmid && one.at <= start.at);
    assert.ok(restored !== undefined && restore !== undefined);
    return {
      lostMs: cutAt - Date.parse(restored.text.slice(restored.text.lastIndexOf('/') + 1)),
      downMs: start.at - cutAt,
      restoreMs: restore.at < cutAt ? 0 : restored.at - restore.at,
    };
  } finally {
    stage.close();
  }
}

/** What restores write from midnight on, with one run after each backup. Further runs would find nothing new. */
async function writtenBytes(setup: Setup, minutes: number): Promise<number> {
  const stage = await stageAtMidnight(setup);
  try {
    const midnight = stage.clock.now();
    for (let minute = 1; minute < minutes; minute += 5) {
      await stage.clock.advanceTo(midnight + minute * MINUTE_MS);
      await carryOut(stage, 'cron');
    }
    await carryOut(stage, 'join');
    return stage.lab.storages.restores.reduce((sum, restore) => sum + restore.bytes(), 0);
  } finally {
    stage.close();
  }
}

function spread(values: readonly number[]): string {
  return `median ${ms(median(values))}, maximum ${ms(Math.max(...values))}`;
}

export const frequent: Bench = async ({ quick }) => {
  const measures: Measure[] = [];
  for (const { name, standby, lossGoalMinutes, downtimeGoalMs } of SETUPS) {
    const setup = { ...GUEST, standby };
    const all: Outage[] = [];
    for (const [index, second] of (quick ? [7] : MOMENTS).entries())
      all.push(await outage(setup, index * CUT_SPACING_MINUTES, second));
    const lost = all.map(({ lostMs }) => lostMs);
    const restores = all.map(({ restoreMs }) => restoreMs).filter((restoreMs) => restoreMs > 0);
    const used =
      standby === 'off' ? '' : `; standby started in ${all.length - restores.length} of ${all.length}`;
    measures.push(
      {
        what: `${name}: data loss`,
        ours: spread(lost),
        against: '',
        value: Math.max(...lost),
        goal: lossGoalMinutes * MINUTE_MS,
        unit: 'ms',
      },
      {
        what: `${name}: downtime`,
        ours: `${spread(all.map(({ downMs }) => downMs))}${used}`,
        against:
          restores.length === 0
            ? ''
            : `Proxmox VE's restore (subtracted from the result): ${ms(median(restores))}`,
        value: median(all.map(({ downMs, restoreMs }) => downMs - restoreMs)),
        goal: downtimeGoalMs,
        unit: 'ms',
      },
    );
  }
  const written =
    (await writtenBytes({ ...GUEST, standby: SETUPS[1].standby }, quick ? 10 : DAY_MS / MINUTE_MS)) / GIB;
  measures.push({
    what: 'standby: written by refreshes in a day',
    ours: `${Math.round(written)} GiB`,
    against: 'a refresh after every backup (calculated): 288 GiB',
    value: written,
    goal: 50,
    unit: 'GiB',
  });
  return measures;
};
