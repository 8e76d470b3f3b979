/** Measures the downtime after a node loses power, and the duration of a test restore. */

import assert from 'node:assert/strict';
import type { Stage } from '../support/harness/stage.ts';
import { carryOut } from '../support/harness/steps.ts';
import { genuineStage, type Setup } from './genuine.ts';
import { median, ms, SERVICE_FLAGS, type Bench, type Measure } from './measure.ts';

const MINUTE_MS = 60_000;
/** The seconds of the minute at which the power is cut, chosen to fall at different offsets between two polls. */
export const MOMENTS = [0, 7, 14, 21, 28, 35, 42, 49, 56];

const GIB = 1024;
const STANDBY = '{ node: pve3 }';
export const STARTED = / CT \d+ \(web\) started by /;

interface Took {
  readonly wholeMs: number;
  /** The time spent in Proxmox VE's restore, or 0 if nothing was restored. */
  readonly restoreMs: number;
}

/** Measures from the time that `play` resolves to until the lab reports `end`. */
async function took(setup: Setup, end: RegExp, play: (stage: Stage) => Promise<number>): Promise<Took> {
  const stage = genuineStage(setup);
  const { clock, lab, labs } = stage;
  const happened = (text: RegExp, since: number): number => {
    const event = lab.events.find((labEvent) => labEvent.at >= since && text.test(labEvent.text));
    return event?.at ?? assert.fail(`${String(text)} never happened:\n${stage.finish().slice(-3000)}`);
  };
  const restores: number[] = [];
  labs.traps.push({
    pattern: /^POST \/nodes\/\w+\/lxc /,
    times: null,
    when: 'before',
    spring: () => void restores.push(clock.now()),
  });
  try {
    await carryOut(stage, `cron ${SERVICE_FLAGS}`);
    const from = await play(stage);
    await stage.join();
    const restoreAt = restores.find((at) => at >= from);
    return {
      wholeMs: happened(end, from) - from,
      restoreMs: restoreAt === undefined ? 0 : happened(/ restored from /, restoreAt) - restoreAt,
    };
  } finally {
    stage.close();
  }
}

/** Cuts the power of pve1 at that second of the next minute, and returns the time. */
export function cutPower(stage: Stage, second: number): number {
  const { clock } = stage;
  const cutAt = Math.ceil(clock.now() / MINUTE_MS) * MINUTE_MS + second * 1000;
  stage.later(cutAt - clock.now(), () => carryOut(stage, 'kill pve1'));
  return cutAt;
}

/** The time to the alert, plus the time from the operator's confirmation. The operator's own delay is left out. */
function confirmedOutage(setup: Setup, second: number): Promise<Took> {
  return took(setup, STARTED, async (stage) => {
    const cutAt = cutPower(stage, second);
    await carryOut(stage, `cron 4 ${SERVICE_FLAGS}`);
    const alert =
      stage.mails.find(({ subject }) => subject.includes('pve1 is down')) ?? assert.fail('no alert');
    const responseMs = stage.clock.now() - alert.at;
    await carryOut(stage, 'answer yes');
    await carryOut(stage, 'run failover --node pve1');
    return cutAt + responseMs;
  });
}

function outage(setup: Setup, second: number): Promise<Took> {
  return took(setup, STARTED, async (stage) => {
    // The first run has started to create the standby.
    if (setup.standby !== undefined) await carryOut(stage, 'wait 30m');
    const cutAt = cutPower(stage, second);
    await carryOut(stage, `cron ${setup.standby === undefined ? 4 : 2} ${SERVICE_FLAGS}`);
    return cutAt;
  });
}

function drill(): Promise<Took> {
  return took({ sizeMiB: GIB }, / destroyed$/, async (stage) => {
    const begun = stage.clock.now();
    await carryOut(stage, 'run drill web');
    return begun;
  });
}

export const outages: Bench = async ({ quick }) => {
  const measure = (what: string, all: readonly Took[], goal: number): Measure => {
    const whole = all.map(({ wholeMs }) => wholeMs);
    const [usual, most] = [ms(median(whole)), ms(Math.max(...whole))];
    const restoreMs = median(all.map((one) => one.restoreMs));
    return {
      what,
      ours: usual === most ? usual : `median ${usual}, maximum ${most}`,
      against: restoreMs === 0 ? '' : `Proxmox VE's restore (subtracted from the result): ${ms(restoreMs)}`,
      value: median(all.map((one) => one.wholeMs - one.restoreMs)),
      goal,
      unit: 'ms',
    };
  };
  const cuts = async (setup: Setup, play = outage): Promise<Took[]> => {
    const all: Took[] = [];
    for (const second of quick ? [7] : MOMENTS) all.push(await play(setup, second));
    return all;
  };
  return [
    measure(
      'power cut in the default setup (no plug, one confirmation): downtime with a restore of 1 GiB, without the operator’s response time',
      await cuts({ sizeMiB: GIB, isManual: true }, confirmedOutage),
      150_000,
    ),
    measure('power cut: downtime with a restore of 1 GiB', await cuts({ sizeMiB: GIB }), 150_000),
    measure(
      'power cut: downtime with a standby of 1 or 100 GiB',
      [
        ...(await cuts({ sizeMiB: GIB, standby: STANDBY })),
        ...(await cuts({ sizeMiB: 100 * GIB, standby: STANDBY })),
      ],
      45_000,
    ),
    measure('test restore of 1 GiB (`drill`)', [await drill()], 60_000),
  ];
};
