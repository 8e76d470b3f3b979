/** Two nodes with the installer's disks, and the guests on pve1. All sizes are GiB. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Home } from '../../faults/random/homes/home.ts';
import type { Guest, Layout } from '../../faults/random/homes/layout.ts';

/** By the GB on a disk's label. */
const DISKS = {
  128: { system: 38.6, pool: 53.9 },
  256: { system: 67.7, pool: 141.2 },
  512: { system: 93.9, pool: 348.8 },
} as const;

export function cloud(used: number, disk: number, kind: Guest['kind'] = 'ct'): Guest {
  return { vmid: 101, name: 'cloud', kind, node: 'pve1', disk, used, memory: 1 };
}

export async function spaceHome(
  t: TestContext,
  disks: readonly (keyof typeof DISKS)[],
  guest: Guest,
  { backupsOn, isZfs }: Pick<Layout, 'backupsOn' | 'isZfs'>,
  ...others: readonly Guest[]
): Promise<Home> {
  const home = await Home.build(t, {
    nodes: disks.map((gb, index) => ({ name: `pve${index + 1}`, gb, ...DISKS[gb], memory: 32 })),
    isZfs,
    guests: [guest, ...others],
    backupsOn,
    jobKeeps: backupsOn === 'nas' ? 2 : null,
    givesUpJob: true,
    added: guest,
    grown: guest,
    failing: 'pve1',
  });
  await home.init();
  return home;
}

/** pve1 fails, and is back an hour after the failover. */
export async function outage(home: Home, meanwhile?: () => void): Promise<void> {
  await home.steps('kill pve1');
  for (let minute = 0; minute < 4; minute += 1) await home.poll();
  const { text } = await home.type('failover --node pve1');
  assert.equal(placeOf(home), 'pve2/1000101', text);
  meanwhile?.();
  await home.steps('wait 1h', 'revive pve1', 'wait 2m');
  await home.poll();
  await home.work();
}

export function placeOf(home: Home, name = 'cloud'): string {
  const copy = home.running(name);
  return `${copy?.node}/${copy?.vmid}`;
}

/** Runs a command that must be refused before it has changed anything, and returns its output. */
export async function refused(home: Home, line: string): Promise<string> {
  const { calls } = home.stage.labs;
  const before = calls.length;
  const { code, text } = await home.type(line);
  assert.deepEqual([code, calls.slice(before)], [4, []], text);
  return text.replaceAll(/\s+/g, ' ');
}
