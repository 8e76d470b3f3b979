/**
 * Measures how much time a failover takes in addition to Proxmox VE's own work. It runs in real time with real sockets, and
 * requests to a failed node take as long to time out as on a real network.
 */

import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as z from 'zod';
import { DEFAULT_GRACE_MS } from '../../lib/model/inventory/update-limit.ts';
import { timed } from './child.ts';
import { withCluster, type Cluster } from './cluster.ts';
import { median, ms, type Bench, type Measure } from './measure.ts';

const RAW = [process.execPath, join(dirname(fileURLToPath(import.meta.url)), 'raw-failover.js')] as const;

type Story = 'node failure' | 'node failure with the default grace period' | 'planned move';

interface One {
  /** From the decision (after the last failed check, the grace period or an operator's command) until the service responds. */
  readonly wallMs: number;
  /** The same without Proxmox VE's tasks and the fence. */
  readonly ownMs: number;
}

async function oneOf(story: Story, cluster: Cluster, wallMs: number, fenceMs: number): Promise<One> {
  const tasks = await cluster.tasks();
  assert.equal(tasks.length, story === 'planned move' ? 4 : 2);
  const theirs = tasks.reduce((sum, { from, to }) => sum + to - from, 0);
  return { wallMs, ownMs: wallMs - theirs - fenceMs };
}

function ours(story: Story): Promise<One> {
  const hasGrace = story === 'node failure with the default grace period';
  return withCluster({ guests: 1, hasGrace }, async (cluster) => {
    await cluster.run('check-and-failover');
    if (story === 'planned move') await cluster.run('failover app-1 --planned --to pve2');
    else {
      await cluster.cutPower();
      await cluster.runService();
    }
    const dueAt = hasGrace ? cluster.silentSince() + DEFAULT_GRACE_MS : undefined;
    while (Date.now() < (dueAt ?? 0)) await cluster.runService();
    const [op] = await cluster.endedFailovers();
    assert.ok(op?.data.verifiedAt != null);
    const fence = op.steps.find(({ name }) => name.startsWith('fence '));
    const fenceMs = fence === undefined ? 0 : (fence.endedAt ?? fence.startedAt) - fence.startedAt;
    return oneOf(story, cluster, op.data.verifiedAt - (dueAt ?? op.createdAt), fenceMs);
  });
}

function raw(story: Story): Promise<One> {
  const Said = z.object({ wallMs: z.number(), fenceMs: z.number() });
  return withCluster({ guests: 1 }, async (cluster) => {
    const isPlanned = story === 'planned move';
    if (!isPlanned) await cluster.cutPower();
    const { inventory, ports, service } = cluster;
    const input = {
      ca: join(inventory, 'ca.pem'),
      ports,
      service,
      story: isPlanned ? story : 'node failure',
    };
    const { wallMs, fenceMs } = Said.parse(JSON.parse((await timed([...RAW, JSON.stringify(input)])).stdout));
    return oneOf(story, cluster, wallMs, fenceMs);
  });
}

const EXCUSES: Readonly<Record<Story, string>> = {
  'node failure':
    'Before fencing, ProxWarden waits 3 s for a response from the API, the address and the service of the failed node. The start of the background process also counts.',
  'node failure with the default grace period':
    'The polls come every ten seconds, so the grace period ends up to five seconds early or late.',
  'planned move':
    'Before the copy starts, ProxWarden verifies for 3 s that the address of the stopped original no longer responds. This overlaps with the backup and the restore.',
};

export const failover: Bench = async ({ quick }) => {
  const measures: Measure[] = [];
  const rounds = quick ? 1 : 3;
  for (const story of [
    'node failure',
    'node failure with the default grace period',
    'planned move',
  ] as const) {
    const mine: One[] = [];
    const theirs: One[] = [];
    for (let round = 0; round < rounds; round += 1) {
      mine.push(await ours(story));
      theirs.push(await raw(story));
    }
    const own = median(mine.map((o) => o.ownMs));
    const [wall, rawWall] = [mine, theirs].map((those) => ms(median(those.map((o) => o.wallMs))));
    measures.push({
      what: `${story.replace('node failure', 'failover')} of a tiny container: overhead (time outside Proxmox VE's tasks${story === 'planned move' ? '' : ' and fencing'})`,
      ours: `${ms(own)} of ${wall ?? ''} in total`,
      against: `a script with the same API calls: ${ms(median(theirs.map((o) => o.ownMs)))} of ${rawWall ?? ''} in total`,
      value: own,
      goal: 5000,
      unit: 'ms',
      limit: 8000,
      excuse: EXCUSES[story],
    });
  }
  return measures;
};
