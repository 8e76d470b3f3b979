/** The copying of an archive between two directories, against a bare rsync with the same limit. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DEFAULT_COPY } from '../../lib/model/inventory/inventory.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { MIB, TwoDirectories } from '../integration/shell/copy-nodes.ts';
import { ms, type Bench } from './measure.ts';

const { bytesPerSecond } = DEFAULT_COPY;

/** The resident memory (MB) of the processes whose command line names the directory. */
function memoryOf(root: string): number {
  const sizes = readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid))
    .map((pid) => {
      try {
        if (!readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(root)) return 0;
        return Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);
      } catch {
        // The process has ended.
        return 0;
      }
    });
  return sizes.reduce((sum, kib) => sum + kib, 0) / 1000;
}

async function measure(mebibytes: number): Promise<{ oursMs: number; bareMs: number; peakMb: number }> {
  const root = mkdtempSync(join(tmpdir(), 'proxwarden-bench-'));
  try {
    const nodes = new TwoDirectories(root);
    const copy = { ...nodes.archive(101, mebibytes), bytesPerSecond };
    let begun = performance.now();
    const args = [
      '-s',
      `--bwlimit=${bytesPerSecond / 1024}`,
      `127.0.0.1:${join(nodes.from, copy.name)}`,
      root,
    ];
    const end: unknown[] = await once(
      spawn('rsync', args, { env: { PATH: nodes.path }, stdio: 'inherit' }),
      'exit',
    );
    if (end[0] !== 0) throw new Error('the bare rsync has failed');
    const bareMs = performance.now() - begun;
    rmSync(join(root, copy.name));
    begun = performance.now();
    await nodes.start(copy);
    let peakMb = 0;
    while ((await nodes.status()).kind === 'running') {
      peakMb = Math.max(peakMb, memoryOf(root));
      await systemClock.sleep(250);
    }
    const oursMs = performance.now() - begun;
    if (!readdirSync(nodes.to).includes(copy.name)) throw new Error(JSON.stringify(await nodes.status()));
    return { oursMs, bareMs, peakMb };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

export const copying: Bench = async ({ quick }) => {
  const [smallMiB, largeMiB] = quick ? [32, 64] : [128, 1024];
  const [small, large] = [await measure(smallMiB), await measure(largeMiB)];
  return [
    {
      what: `copying ${largeMiB} MiB at ${bytesPerSecond / MIB} MiB/s`,
      ours: ms(large.oursMs),
      against: `a bare rsync: ${ms(large.bareMs)}`,
      value: large.oursMs / large.bareMs,
      goal: 1.2,
      unit: '×',
    },
    {
      what: 'memory of its processes',
      ours: `${Math.round(large.peakMb)} MB`,
      against: `for ${smallMiB} MiB: ${Math.round(small.peakMb)} MB`,
      value: large.peakMb / small.peakMb,
      goal: 1.2,
      unit: '×',
    },
  ];
};
