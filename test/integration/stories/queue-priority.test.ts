/** A guest that becomes due while others are queued takes its place by priority. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type Home } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

/** Two restores run at a time and two failovers are prepared, so two of these are queued. */
const OTHERS = [102, 103, 104, 105, 106, 107];

/** The others come after web. All guests of one node count as one failover. */
const HOME: Home = {
  failover: 'auto: true',
  world: {
    throughputMiB: 2,
    containers: OTHERS.map((vmid) => ({
      vmid,
      name: `app-${vmid}`,
      node: 'pve1',
      serves: [`tcp 10.0.0.${vmid}:80`],
    })),
    backups: [101, ...OTHERS].map((vmid) => ({ vmid, age: '4h' })),
  },
  more: [
    ...OTHERS.map(
      (vmid) =>
        `  app-${vmid}: { vmid: ${vmid}, priority: 900, nodes: [pve2, pve3], checks: [tcp: '10.0.0.${vmid}:80'] }`,
    ),
    'nodes: $plugs',
    'limits: { failoversPerRun: 1 }',
  ].join('\n'),
};

function assertNotLast({ labs }: Stage): void {
  const restored = labs.calls.flatMap((call) => /^POST .*lxc vmid=1000(\d+).* 200$/.exec(call)?.[1] ?? []);
  assert.equal(restored.length, OTHERS.length + 1);
  assert.notEqual(restored.at(-1), '101');
}

for (const [why, before, after] of [
  ['its backup could not be read', ['always /extractconfig.*lxc-101-/ answers 500 got timeout'], []],
  [
    'its first failover was cancelled',
    ['always /POST .cluster.ha.resources.*ct:101/ answers 500 no'],
    ['wait 30s'],
  ],
] as const)
  test(`the first guest by priority overtakes the queue although ${why}`, () =>
    playHome(HOME, [
      'cron',
      'kill pve1',
      'cron 2',
      ...before,
      'cron --detach',
      ...after,
      'no faults',
      'expect 0 calls of /POST .*lxc vmid=1000101/',
      'cron 4 --detach',
      'join',
      assertNotLast,
    ]));
