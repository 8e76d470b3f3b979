/** Tests that the service finishes a requested recovery whose command was killed, and when it must not. */

import { test } from 'node:test';
import { playHome, type Home } from '../../support/harness/one-guest.ts';

const OTHERS = [102, 103, 104, 105];

/** The last guest has no journal while the first is restored. */
function home(more = ''): Home {
  const entries = OTHERS.map(
    (id) =>
      `  g${id}: { vmid: ${id}, priority: ${id}, nodes: [pve2], checks: [http: 'http://10.0.0.${id}/'] }`,
  );
  return {
    world: {
      containers: OTHERS.map((vmid) => ({
        vmid,
        name: `g${vmid}`,
        node: 'pve1',
        serves: [`http 10.0.0.${vmid}:80`],
      })),
      backups: [101, ...OTHERS].map((vmid) => ({ vmid, age: '4h' })),
    },
    more: [...entries, 'limits: { restoresPerNode: 1 }', more].join('\n'),
  };
}

const MANUAL = 'nodes: { pve1: { fence: [manual: { valid: 20m }] } }';
const REQUEST = 'run failover --node pve1 --confirm-off pve1';
const killed = (...commands: string[]): string[] => [
  'cron',
  'kill pve1',
  'cron 4',
  'after /POST .nodes.pve2.lxc /: runner dies',
  ...commands.map((command) => `${command} --actor owner`),
  'expect exit killed',
];

for (const [what, nodes, commands, polls] of [
  ['a confirmation', MANUAL, [REQUEST], 'cron 3'],
  ['a plan', MANUAL, [`${REQUEST} --dry-run`, `${REQUEST} --plan PLAN`], 'cron 8 --detach'],
  ['a plug', 'nodes: $plugs', ['run failover --node pve1'], 'cron 3'],
] as const)
  test(`the service finishes a recovery with ${what}`, () =>
    playHome(home(nodes), [
      ...killed(...commands),
      polls,
      'join',
      ...['web', ...OTHERS.map((id) => `g${id}`)].map((name) => `expect running ${name} on pve2`),
      'run history g105 --json',
      'expect said /"actor": "owner"/',
    ]));

for (const [what, steps] of [
  ['the confirmation has expired', ['wait 21m']],
  ['a pause', ['run pause', 'cron', 'run unpause']],
  ['the node has responded', ['revive pve1', 'wait 2m', 'run check', 'kill pve1']],
  [
    'a confirmation of the next outage',
    ['revive pve1', 'wait 2m', 'run check', 'kill pve1', 'wait 1m', 'run fence confirm pve1'],
  ],
] as const)
  test(`the service starts no further guest after ${what}`, () =>
    playHome(home(MANUAL), [...killed(REQUEST), ...steps, 'cron 4', 'expect copies g105 1']));
