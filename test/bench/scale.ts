/** Compares a `check-and-failover` of a large, healthy fleet with one of a fleet a tenth of its size. */
import { rmSync } from 'node:fs';
import { cpuOf, PROXWARDEN, timed, wallOf, type Timed } from './child.ts';
import type { Fleet } from './fleet.ts';
import { median, ms, type Bench, type Measure } from './measure.ts';
import { openStage } from './peers.ts';

/** Prints the process's peak memory use, in KiB, as its last line. */
const PEAK = 'data:text/javascript,process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';

const MEMORY_LIMIT = 'The peak includes garbage that Node.js has not collected yet.';

interface Tick {
  /** Runs without a state, which read the config of every container. */
  readonly firstRuns: readonly Timed[];
  readonly runs: readonly Timed[];
  readonly peakMb: number;
  /** The API requests of one run. */
  readonly requests: number;
}

function fleetOf(containers: number): Fleet {
  return { clusters: Math.max(Math.round(containers / 500), 2), nodes: 5, containers, checks: ['tcp'] };
}

/** `BENCH_GUESTS=1000` sets the size of the larger fleet. */
export const scale: Bench = async ({ quick }) => {
  const size = quick ? 200 : Number(process.env['BENCH_GUESTS'] ?? 10_000);
  const [small, large] = [fleetOf(size / 10), fleetOf(size)];
  const rounds = quick ? 1 : 5;
  const tenth = await ticks(small, rounds);
  const whole = await ticks(large, rounds);
  const { clusters, nodes, containers } = large;
  const what = `\`check-and-failover\`, ${containers.toLocaleString('en')} healthy containers, ${clusters * nodes} nodes, ${clusters} clusters`;
  const growth = (label: string, timeOf: (tick: Tick) => number): Measure => ({
    what: `${what}: ${label}`,
    against: `ProxWarden with ${small.containers.toLocaleString('en')} containers: ${ms(timeOf(tenth))}`,
    ours: ms(timeOf(whole)),
    value: timeOf(whole) / timeOf(tenth),
    goal: 11,
    unit: '×',
  });
  const allowed = 6 * clusters + 2 * clusters * nodes;
  return [
    growth('time', ({ runs }) => wallOf(runs)),
    growth('CPU time', ({ runs }) => cpuOf(runs)),
    growth('CPU time of the first run', ({ firstRuns }) => cpuOf(firstRuns)),
    {
      what: `${what}: peak memory`,
      against: '',
      ours: `${Math.round(whole.peakMb)} MB`,
      value: whole.peakMb,
      goal: 300,
      unit: 'MB',
      limit: MEMORY_LIMIT,
    },
    {
      what: `${what}: API calls`,
      against: 'a budget of 6 per cluster and 2 per node',
      ours: String(whole.requests),
      value: whole.requests,
      goal: allowed,
      unit: 'calls',
    },
  ];
};

async function ticks(fleet: Fleet, rounds: number): Promise<Tick> {
  const stage = await openStage(fleet);
  const [node, program] = PROXWARDEN;
  const run = (): Promise<Timed> =>
    timed([node, '--import', PEAK, program, 'check-and-failover', ...stage.flags]);
  try {
    const firstRuns: Timed[] = [];
    for (let round = 0; round < rounds / 2; round += 1) {
      rmSync(stage.state, { recursive: true, force: true });
      firstRuns.push(await run());
    }
    // The second run still changes the counts.
    await run();
    await stage.requests();
    const runs: Timed[] = [];
    for (let round = 0; round < rounds; round += 1) runs.push(await run());
    const requests = (await stage.requests()) / rounds;
    const peakMb = median(runs.map((one) => Number(one.stderr.trim().split('\n').at(-1)) / 1024));
    if (![...firstRuns, ...runs].every((candidate) => candidate.stdout.startsWith(`${fleet.containers} of `)))
      throw new Error(`not all guests are healthy: ${runs[0]?.stdout}${runs[0]?.stderr}`);
    return { firstRuns, runs, peakMb, requests };
  } finally {
    stage.stop();
  }
}
