/** Measures what the installed service costs its host, with real processes. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { trySyscall } from '../../lib/util/errors.ts';
import { withCluster } from './cluster.ts';
import { ms, SERVICE_FLAGS, type Bench } from './measure.ts';

const MINUTES_PER_DAY = 1440;
/** MemoryMax and TasksMax of the installed unit. */
const UNIT = { memoryMb: 1024, tasks: 256 };
const SAMPLE_MS = 250;

/** Makes a process print its peak memory as its last line. `--import` would add a module loader to the memory. */
const PRINT_USAGE = `process.on('exit', () => console.error(JSON.stringify(process.resourceUsage())));`;
const PEAK_MEMORY_GOAL_MB = 110;
/** In KiB. */
const Usage = z.object({ maxRSS: z.number() });

export const daily: Bench = ({ quick }) =>
  withCluster({ guests: 20, check: 'http' }, async (cluster) => {
    // New guests get full runs until they have passed their checks twice.
    if (!quick) await cluster.run('check-and-failover --for 19s --every 6s');
    const preload = join(cluster.inventory, '..', 'usage.cjs');
    writeFileSync(preload, PRINT_USAGE);
    const { cpuMs, stdout, stderr } = await cluster.run(
      `check-and-failover ${quick ? '--detach' : SERVICE_FLAGS}`,
      {
        env: { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` },
      },
    );
    assert.match(stdout, /^20 of 20 /);
    const { maxRSS } = Usage.parse(JSON.parse(stderr.trim().split('\n').at(-1) ?? ''));
    const row = (what: string) => ({ what: `20 healthy containers: ${what}`, against: '', goal: null });
    return [
      {
        ...row('CPU time per day'),
        ours: `${ms(cpuMs)} per minute`,
        value: (cpuMs * MINUTES_PER_DAY) / 60_000,
        unit: 'min',
      },
      {
        ...row('peak memory'),
        ours: 'one process',
        value: maxRSS / 1024,
        goal: PEAK_MEMORY_GOAL_MB,
        unit: 'MB',
      },
    ];
  });

export const standbys: Bench = ({ quick }) => {
  const guests = quick ? 2 : 50;
  return withCluster({ guests, standby: '{ node: pve3 }', speed: 20 }, async (cluster) => {
    await cluster.run('standby refresh');
    await cluster.run('check-and-failover');
    await cluster.cutPower();
    const peak = { processes: 0, memoryMb: 0, tasks: 0 };
    const sampling = setInterval(() => {
      const pids = cluster.processes();
      peak.processes = Math.max(peak.processes, pids.length);
      peak.memoryMb = Math.max(peak.memoryMb, sumOf(pids, 'VmRSS') / 1024);
      peak.tasks = Math.max(peak.tasks, sumOf(pids, 'Threads'));
    }, SAMPLE_MS);
    try {
      await cluster.runService();
      const failovers = await cluster.endedFailovers();
      assert.deepEqual(
        failovers.map(
          ({ status, action, steps }) => (status === 'done' && action?.standby !== undefined) || steps.at(-1),
        ),
        Array<boolean>(guests).fill(true),
      );
    } finally {
      clearInterval(sampling);
    }
    const what = `failover of ${guests} containers with standbys`;
    const ours = `${peak.processes} processes`;
    return [
      {
        what: `${what}: peak memory`,
        ours,
        against: `the unit's limit: ${UNIT.memoryMb} MB`,
        value: peak.memoryMb,
        goal: UNIT.memoryMb / 2,
        unit: 'MB',
      },
      {
        what: `${what}: peak threads`,
        ours,
        against: `the unit's limit: ${UNIT.tasks} tasks`,
        value: peak.tasks,
        goal: UNIT.tasks / 2,
        unit: 'tasks',
      },
    ];
  });
};

/** Adds up a field of /proc/PID/status. A process that has just ended counts as 0. */
function sumOf(pids: readonly number[], field: string): number {
  return pids.reduce((sum, pid) => {
    const status = trySyscall(() => readFileSync(`/proc/${pid}/status`, 'utf8')) ?? '';
    return sum + Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(status)?.[1] ?? 0);
  }, 0);
}
