/** Measures what idle runs send to a block device, including the journal and metadata of its ext4. Needs root. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { RESYNC_MS, syncedCopyOf } from '../../lib/state/directory/routine.ts';
import { dateOf } from '../../lib/state/history/availability.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { DAY_MS, MINUTE_MS } from '../../lib/util/units.ts';
import { withCluster, type Cluster } from './cluster.ts';
import type { Bench, Measure } from './measure.ts';

/** The README's crontab line. */
const CRON_LINE = 'check-and-failover --for 55s --quiet';
const MINUTES = 4;
const GOAL_MIB = 200;
const SECTOR_BYTES = 512;

const run = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: 'utf8' }).trim();

/** Runs `work` with a new file system. `written` returns the bytes that its device has received. */
async function withExt4<T>(work: (dir: string, written: () => number) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-ext4-'));
  const [image, dir] = [join(folder, 'image'), join(folder, 'mount')];
  try {
    mkdirSync(dir);
    // Blocks of a real disk's size, and no initialization in the background.
    const options = ['-q', '-T', 'default', '-E', 'lazy_itable_init=0,lazy_journal_init=0'];
    run('mkfs.ext4', ...options, image, '256M');
    run('mount', '-o', 'loop', image, dir);
    try {
      const stat = `/sys/block/${basename(run('findmnt', '-no', 'SOURCE', dir))}/stat`;
      return await work(dir, () => Number(readFileSync(stat, 'utf8').trim().split(/ +/)[6]) * SECTOR_BYTES);
    } finally {
      run('umount', dir);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The idle days, each with what its owner has done before. */
const DAYS: Readonly<Record<string, (cluster: Cluster) => Promise<void>>> = {
  '20 healthy containers': () => Promise.resolve(),
  'one of them stopped': (cluster) => cluster.stopGuest(),
  'a spare node off': (cluster) => cluster.cutPower('pve3'),
};

export const diskWrites: Bench = async ({ quick }) => {
  if (quick && process.geteuid?.() !== 0) return [];
  // Each has its own device, and mostly waits.
  const days = Object.entries(DAYS).slice(0, quick ? 1 : undefined);
  const measures = days.map(([what, prepare]) => measureDay(what, prepare, quick));
  // A failure must not end the process while the others have their devices mounted.
  await Promise.allSettled(measures);
  return Promise.all(measures);
};

async function measureDay(
  what: string,
  prepare: (cluster: Cluster) => Promise<void>,
  quick: boolean,
): Promise<Measure> {
  const bytesPerMinute = await withExt4((dir, written) =>
    withCluster({ guests: 20, check: 'http', state: join(dir, 'state') }, async (cluster) => {
      const perMinute = async (count: number): Promise<number> => {
        const before = written();
        for (let n = 0; n < count; n += 1)
          if (quick) await cluster.run('check-and-failover');
          else await Promise.all([cluster.run(CRON_LINE), systemClock.sleep(MINUTE_MS)]);
        return (written() - before) / count;
      };
      // The first runs record the guests. No sync follows: each end of a period has the same unwritten pages.
      await cluster.run('check-and-failover');
      await prepare(cluster);
      assert.ok((await perMinute(3)) > 0, 'the device has counted no write');
      const usual = await perMinute(MINUTES);
      // Without their synced copies, the next run writes what is otherwise written once in RESYNC_MS.
      for (const path of ['state.json', `days/${dateOf(Date.now())}.json`])
        rmSync(syncedCopyOf(join(dir, 'state', path)));
      const synced = await perMinute(1);
      assert.match((await cluster.run('check-and-failover')).stdout, /^(19|20) of 20 /);
      return usual + ((synced - usual) * MINUTE_MS) / RESYNC_MS;
    }),
  );
  return {
    what: `${what}: writes to an ext4 device per day`,
    ours: `${Math.round(bytesPerMinute / 1024)} KiB per minute`,
    against: '',
    value: (bytesPerMinute * DAY_MS) / MINUTE_MS / 2 ** 20,
    goal: GOAL_MIB,
    unit: 'MiB',
  };
}
