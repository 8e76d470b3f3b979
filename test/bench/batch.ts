/** Measures the recovery of all containers of a failed node. Times are virtual, and CPU time includes the lab's. */

import assert from 'node:assert/strict';
import { openOperations } from '../../lib/state/operations.ts';
import type { Stage } from '../support/harness/stage.ts';
import { carryOut } from '../support/harness/steps.ts';
import { genuineStage, type Setup } from './genuine.ts';
import { ms, ratio, SERVICE_FLAGS, type Bench, type Measure } from './measure.ts';
import { cutPower } from './outage.ts';

/** The default limits allow one restore on each of the two remaining nodes. */
const SLOTS = 2;
const MAX_MINUTES = 60;

type NodeSetup = Omit<Setup, 'sizeMiB'> & { readonly guests: number };

interface Recovery {
  /** From the power cut, or from the confirmation, until the last container responds. */
  readonly lastMs: number;
  /** From the start of the first restore to the end of the last. */
  readonly restoringMs: number;
  /** The same if no slot were ever idle. */
  readonly bestMs: number;
  readonly cpuMs: number;
}

async function withStage<T>(setup: NodeSetup, work: (stage: Stage) => Promise<T>): Promise<T> {
  const stage = genuineStage({ ...setup, sizeMiB: 1024 });
  // The tests check the invariants, which would take most of the CPU time here.
  stage.lab.rules = null;
  try {
    await carryOut(stage, `cron ${SERVICE_FLAGS}`);
    return await work(stage);
  } finally {
    stage.close();
  }
}

async function cpuMsOf(work: () => Promise<void>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

/** Throws unless each container is restored once, and its failover succeeds. */
function recover(setup: NodeSetup, flags = SERVICE_FLAGS): Promise<Recovery> {
  return withStage(setup, async (stage) => {
    const { lab, clock } = stage;
    const timesOf = (text: RegExp): number[] =>
      lab.events.filter((event) => text.test(event.text)).map(({ at }) => at);
    let from = cutPower(stage, 20);
    const cpuMs = await cpuMsOf(async () => {
      if (setup.isManual === true) {
        await carryOut(stage, `cron 3 ${flags}`);
        from = clock.now();
        await carryOut(stage, 'run failover --node pve1 --confirm-off pve1 --yes &');
      }
      for (let n = 0; n < MAX_MINUTES && timesOf(/ started by /).length < setup.guests; n += 1)
        await carryOut(stage, `cron ${flags}`);
      await stage.join();
    });
    const { operations } = openOperations(stage.stateOf('a'), { clock }).list();
    assert.deepEqual(
      operations.map(({ status }) => status),
      Array<string>(setup.guests).fill('done'),
    );
    const [starts, ends] = [lab.storages.restores.map(({ at }) => at), timesOf(/ restored from /)];
    assert.equal(starts.length, setup.guests);
    return {
      lastMs: Math.max(...operations.map(({ data }) => data.verifiedAt ?? Infinity)) - from,
      restoringMs: Math.max(...ends) - Math.min(...starts),
      bestMs: ends.reduce((sum, end, n) => sum + end - (starts[n] ?? NaN), 0) / SLOTS,
      cpuMs,
    };
  });
}

/** A median would leave out the full garbage collections, which only some of the short runs have. */
function meanCpuMs(runs: readonly Recovery[]): number {
  return runs.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / runs.length;
}

function figure(what: string, value: number, goal: number | null = null): Measure {
  return { what, ours: ms(value), against: '', value, goal, unit: 'ms' };
}

export const batch: Bench = async ({ quick }) => {
  const [few, some, many] = quick ? [1, 2, 6] : [10, 30, 100];
  const againstAttached = async (guests: number, { lastMs }: Recovery): Promise<Measure> => {
    const attached = await recover({ guests }, SERVICE_FLAGS.replace('--detach ', ''));
    return ratio(
      `power cut: the last of ${guests} containers responds`,
      lastMs,
      ['without `--detach`', attached.lastMs],
      1.05,
    );
  };
  const againstBest = (what: string, { restoringMs, bestMs }: Recovery): Measure =>
    ratio(what, restoringMs, ['with no idle restore slot', bestMs], 1.1);
  // These come first, so that neither CPU time includes the compiler's warm-up.
  const ofSome = await recover({ guests: some });
  const confirmed = await recover({ guests: some, isManual: true });
  // A shared machine's speed drifts by a quarter within minutes, so the two sizes take turns.
  const [fewRuns, manyRuns]: [Recovery[], Recovery[]] = [[], []];
  const [rounds, fewPerRound] = quick ? [1, 1] : [3, 5];
  let ofMany: Recovery;
  do {
    for (let n = 0; n < fewPerRound; n += 1) fewRuns.push(await recover({ guests: few }));
    ofMany = await recover({ guests: many });
    manyRuns.push(ofMany);
  } while (manyRuns.length < rounds);
  return [
    await againstAttached(some, ofSome),
    await againstAttached(many, ofMany),
    againstBest(`power cut: ${many} restores`, ofMany),
    {
      ...ratio(
        `power cut: CPU time for ${many} containers`,
        meanCpuMs(manyRuns),
        [`${few} containers`, meanCpuMs(fewRuns)],
        11,
      ),
      limit: 18,
    },
    figure(
      `confirmed failover: from the command until the last of ${some} containers responds`,
      confirmed.lastMs,
    ),
    againstBest(`confirmed failover: ${some} restores`, confirmed),
  ];
};

export const large: Bench = async ({ quick }) => {
  const [all, failing, recovered] = quick ? [10, 4, 2] : [500, 240, 10];
  const pollMs = await withStage({ guests: failing, others: all - failing }, async (stage) => {
    await carryOut(stage, 'kill pve1');
    await carryOut(stage, 'wait 20s');
    const cpuMs = await cpuMsOf(() => carryOut(stage, 'cron --detach'));
    await carryOut(stage, `expect ${failing} backups kept`);
    return cpuMs;
  });
  const { lastMs, cpuMs } = await recover({ guests: recovered, others: all - recovered });
  return [
    // The goal is the time between two polls.
    figure(
      `${failing} of ${all} containers fail: CPU time of the poll that protects their backups`,
      pollMs,
      10_000,
    ),
    figure(`${recovered} of ${all} containers fail: the last one responds`, lastMs),
    figure(`${recovered} of ${all} containers fail: CPU time`, cpuMs),
  ];
};
