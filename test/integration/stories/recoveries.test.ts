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

const ALL = ['web', ...OTHERS.map((id) => `g${id}`)];
const NAMED = `run failover ${ALL.join(' ')} --confirm-off pve1`;
const recovered = ALL.map((name) => `expect running ${name} on pve2`);

for (const [suspension, request] of [
  ['maintenance --node pve1 --for 2h', REQUEST],
  ['maintenance g105 --for 2h', NAMED],
  ['pause', `${REQUEST} --despite-pause`],
] as const) {
  test(`\`${suspension}\` before a request cancels no queued guest`, () =>
    playHome(home(MANUAL), [
      'cron',
      `run ${suspension}`,
      'kill pve1',
      'cron 4',
      request,
      'expect exit 0',
      ...recovered,
    ]));

  test(`the service finishes a recovery that was requested after \`${suspension}\``, () =>
    playHome(home(MANUAL), [
      ...killed(request).toSpliced(1, 0, `run ${suspension}`),
      'cron 8 --detach',
      'join',
      ...recovered,
    ]));

  // A failed node's maintenance cannot start.
  if (suspension.includes('--node')) continue;

  test(`\`${suspension}\` after a request cancels a guest that has no journal yet`, () =>
    playHome(home(MANUAL), [
      'cron',
      'kill pve1',
      'cron 4',
      `after /POST .nodes.pve2.lxc /: run ${suspension} &`,
      request,
      'join',
      'expect running web on pve2',
      'cron 3',
      'expect copies g105 1',
    ]));

  test(`\`${suspension}\` cancels the queue of a later request if it is repeated`, () =>
    playHome(home(MANUAL), [
      'cron',
      `run ${suspension}`,
      'kill pve1',
      'cron 4',
      `after /POST .nodes.pve2.lxc /: run ${suspension} &`,
      request,
      'join',
      'cron 3',
      'expect copies g105 1',
    ]));

  test(`the service does not finish a recovery that was requested before \`${suspension}\``, () =>
    playHome(home(MANUAL), [...killed(request), `run ${suspension}`, 'cron 8', 'expect copies g105 1']));
}

test('a pause after the clock was set back still cancels the queued guests', () =>
  playHome(home('nodes: $plugs'), [
    'cron',
    'kill pve1',
    'cron 4',
    'after /POST .nodes.pve2.lxc /: clock -20m',
    'after /POST .*1000101.status.start/: run pause &',
    'run failover --node pve1',
    'join',
    'expect copies g105 1',
  ]));

test('a maintenance of their node cancels none of several planned moves', () =>
  playHome(home(), [
    'cron',
    'run maintenance --node pve1 --for 2h',
    'wait 1m',
    'run failover web g102 g103 --planned',
    'expect exit 0',
    ...recovered.slice(0, 3),
  ]));
