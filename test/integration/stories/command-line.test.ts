/** Tests flags, prompts and the service's log against a simulated cluster. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, KINDS, playHome } from '../../support/harness/one-guest.ts';

const DB = "vmid: 102, nodes: [pve2], checks: [tcp: '10.0.0.102:5432']";

for (const [typed, advised] of [
  ['failover web pve2 --planned', 'failover web --to pve2 --planned'],
  ['failover pve1 --planned', 'status'],
  ['maintenance --for 1h pve1', 'maintenance --for 1h --node pve1'],
  ['cleanup web pve2', 'cleanup web'],
] as const)
  test(`${typed} advises ${advised}`, () =>
    playHome({}, [
      'cron',
      `run ${typed}`,
      'expect exit 2',
      `expect said /.proxwarden ${advised}[^ ]/`,
      `run ${advised}`,
      'expect exit 0',
    ]));

for (const flags of ['--for 55s --every 20s', '--detach', '--changes-only'])
  test(`check-and-failover ${flags} logs a lasting outage once an hour, and its end`, () =>
    playHome({}, [
      'default output',
      'cron',
      'kill pve1',
      `cron 1 ${flags}`,
      'expect said /web: unhealthy/',
      'cron',
      `cron 2 ${flags}`,
      'expect not said /err +web|guests healthy[^]*guests healthy/',
      'expect said /0 of 1 guests healthy/',
      'expect exit 4',
      'cron',
      'expect said /web is blocked: automatic failover is off/',
      'wait 1h',
      `cron 1 ${flags}`,
      'expect said /err +web/',
      'revive pve1',
      'wait 2m',
      `cron 1 ${flags}`,
      'expect said /→ healthy/',
    ]));

test('--debug shows each request and check with its result and time, and only the host of a plug', () =>
  playHome(AUTOMATIC, [
    'kill pve1',
    'run check --debug',
    'expect exit 3',
    String.raw`expect said /debug: GET https:\S+12:8006.api2.json.cluster.status: 200.* \(\d+ m?s\)/`,
    String.raw`expect said /debug: GET https:\S+11:8006\S+: no .* \(\d/`,
    String.raw`expect said /debug: check http:\S+ failed, .* \(\d/`,
    'run fence status pve1 --debug --json',
    'expect exit 0',
    String.raw`expect said /"level":"debug".*"GET http:..[\w.:-]+: 200 \(/`,
    'run check',
    'expect not said /debug/',
  ]));

for (const [status, advice] of [
  [401, 'not said'],
  [500, 'not said'],
  [595, 'not said'],
  [596, 'not said'],
  [403, 'said'],
])
  test(`a response with status ${status} names the request, and only 403 advises a privilege`, () =>
    playHome({}, [
      `always /GET .cluster.ha.resources/ answers ${status} refused`,
      'run failover web --planned --dry-run',
      String.raw`expect said /\(GET .cluster.ha.resources\)/`,
      `expect ${advice} /grant|privilege/`,
    ]));

for (const kind of KINDS) {
  test(`--backup latest restores the newest backup, once its data loss is accepted (${kind})`, () =>
    playHome({ kind, world: { backups: ['30h', '50h'].map((age) => ({ vmid: 101, age })) } }, [
      'cron',
      'run drill web --backup latest --dry-run',
      String.raw`expect said /backup-of-101\(-30h/`,
      'run restore web --vmid 901 --backup latest --dry-run',
      String.raw`expect said /backup-of-101\(-30h/`,
      'kill pve1',
      'cron 3',
      'run failover web --confirm-off pve1 --backup latest',
      'expect exit 4',
      'run failover web --confirm-off pve1 --backup latest --accept-data-loss 60h',
      'expect running web on pve2',
      String.raw`expect said /backup-of-101\(-30h\S+ restored/`,
    ]));
}

for (const [key, command, home] of [
  ['backup.timeout', 'backup db', { more: `  db: { ${DB}, backup: { timeout: 1m } }` }],
  [
    'failover.restoreTimeout',
    'restore db --vmid 901',
    { more: `  db: { ${DB} }`, failover: 'restoreTimeout: 1m' },
  ],
] as const)
  test(`${key} limits the wait for the task`, () =>
    playHome(
      {
        ...home,
        world: {
          throughputMiB: 20,
          containers: [
            { vmid: 102, name: 'db', node: 'pve1', diskMiB: 6000, serves: ['tcp 10.0.0.102:5432'] },
          ],
          backups: [{ vmid: 102, age: '4h' }],
        },
      },
      [
        `run ${command}`,
        `expect said /did not finish within 1 min .${key}/`,
        'expect exit 1',
        'wait 10m',
        'cron',
        'expect running db on pve1',
      ],
    ));

/** Its backup and its restore take over two hours each. */
const LARGE = {
  more: `  db: { ${DB} }`,
  world: {
    throughputMiB: 0.7,
    containers: [{ vmid: 102, name: 'db', node: 'pve1', diskMiB: 6000, serves: ['tcp 10.0.0.102:5432'] }],
    backups: [{ vmid: 102, age: '4h' }],
  },
};

for (const [task, request, pause, result] of [
  ['backup', 'pve1.vzdump', '5m', 'running db on pve2'],
  ['restore', 'pve2.lxc vmid', '5m', 'running db on pve2'],
  ['backup', 'pve1.vzdump', '3h', 'said /too old to resume/'],
])
  test(`only the interruption of ${pause} ages a move, not the hours of its ${task}`, () =>
    playHome(LARGE, [
      `after /POST .nodes.${request}/: in 130m: runner dies`,
      'run failover db --planned',
      `wait ${pause}`,
      'cron',
      `expect ${result}`,
    ]));

const INTERRUPTED_MOVE = ['after /POST .nodes.pve1.vzdump/: runner dies', 'run failover web --planned'];

test('pause --wait gives up on a move that no run resumes, and names the command for it', () =>
  playHome({}, [
    ...INTERRUPTED_MOVE,
    'run pause --wait',
    'expect exit 75',
    'expect said /no run has resumed[^]*proxwarden failover web --resume/',
  ]));

test('pause --wait outlasts an interrupted move that cron resumes', () =>
  playHome({ world: { throughputMiB: 1 } }, [
    ...INTERRUPTED_MOVE,
    async (stage) => {
      const since = stage.clock.now();
      void stage.clock.sleep(60_000).then(() => stage.background(['check-and-failover']));
      await stage.command(['pause', '--wait']);
      assert.deepEqual([stage.exit, stage.clock.now() - since > 4 * 60_000], [0, true]);
    },
    'expect running web on pve2',
  ]));

for (const [schedule, followUps, hasRuns, exit, most] of [
  ['that continues', 0, true, 0, 8],
  ['whose last job has polled often', 9, true, 0, 8],
  ['that has ended', 0, false, 75, 16],
] as const)
  test(`pause --wait awaits a schedule of five minutes ${schedule}`, () =>
    playHome({}, [
      'cron',
      'wait 4m',
      'cron',
      'wait 4m',
      'cron',
      ...Array.from({ length: followUps }, () => ['wait 15s', 'run check-and-failover']).flat(),
      ...INTERRUPTED_MOVE,
      async (stage) => {
        const since = stage.clock.now();
        if (hasRuns) void stage.clock.sleep(5 * 60_000).then(() => stage.background(['check-and-failover']));
        await stage.command(['pause', '--wait']);
        assert.deepEqual([stage.exit, stage.clock.now() - since < most * 60_000], [exit, true]);
      },
    ]));

for (const kind of KINDS)
  for (const hasWorked of [true, false])
    test(`a copy (${kind}) that has ${hasWorked ? '' : 'not '}passed a manual check has ${hasWorked ? 'no' : 'a'} way back`, () =>
      playHome({ kind }, [
        'run check --count',
        'run check',
        'at 10.0.0.101:80 other',
        'run failover web',
        ...(hasWorked ? ['at 10.0.0.101:80 lab', 'run check', 'at 10.0.0.101:80 other'] : []),
        'wait 2m',
        ...['report', 'check', 'status', 'report --offline', 'check-and-failover', 'status'].flatMap(
          (command) => [
            `run ${command}`,
            `expect ${hasWorked ? 'not ' : ''}said /[Tt]o return to (CT|VM) 101 /`,
          ],
        ),
      ]));

test('without runs, status and the report name the way back from a copy that never worked', () =>
  playHome({}, [
    'run check --count',
    'at 10.0.0.101:80 other',
    'run failover web',
    'run check',
    ...['status', 'report', 'report --offline --format html'].flatMap((command) => [
      `run ${command}`,
      'expect said /[Tt]o return to CT 101 /',
    ]),
  ]));

test('fence off and fence on ask at a terminal, and require --yes elsewhere', () =>
  playHome(AUTOMATIC, [
    'run fence off pve1',
    'expect exit 2',
    'answer no',
    'run fence off pve1',
    'expect said /runs CT 101/',
    'expect power pve1 on',
    'answer yes',
    'run fence off pve1',
    'expect power pve1 off',
    'answer yes',
    'run fence on pve1',
    'expect said /Power on pve1/',
  ]));
