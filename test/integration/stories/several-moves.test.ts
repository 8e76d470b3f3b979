/** Tests a move of several guests in which each fails before its restore, while the next one waits for its slot. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

const HOME = {
  more: "  db: { vmid: 102, nodes: [pve2], checks: [tcp: '10.0.0.102:5432'] }",
  world: {
    containers: [{ vmid: 102, name: 'db', node: 'pve1', serves: ['tcp 10.0.0.102:5432'] }],
    backups: [101, 102].map((vmid) => ({ vmid, age: '4h' })),
  },
};
const MOVED = ['run failover web db --planned', 'expect exit 0', 'cron 2'];

for (const [command, request, before] of [
  ['failover web db --planned', 'shutdown', []],
  ['failover web db --planned', 'vzdump', []],
  ['failback web db --original-vmid', 'shutdown', MOVED],
  [
    'failback web db --original-vmid',
    'vzdump',
    ['kill pve1', 'cron 3', 'run failover --node pve1 --confirm-off pve1', 'revive pve1', 'cron 6'],
  ],
] as const)
  test(`${command} does not idle between guests if their ${request} fails`, () => {
    let startedAt = 0;
    return playHome(HOME, [
      'cron',
      ...before,
      `always /POST .nodes.*${request}/ answers 400 refused`,
      ({ clock }) => void (startedAt = clock.now()),
      `run ${command}`,
      'expect said /were not moved/',
      ({ clock }) => assert.ok(clock.now() - startedAt < 25_000, `took ${clock.now() - startedAt} ms`),
      'expect exit 1',
    ]);
  });
