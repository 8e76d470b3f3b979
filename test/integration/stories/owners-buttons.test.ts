/** Guests that shut down slowly, ignore a shutdown, or are paused, when their owner or a planned move asks for that. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { AUTOMATIC, KINDS, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

const SHUTDOWN = 'the owner presses Shutdown on 101';
const STAYS_OFF = ['expect nothing runs of web', 'expect no calls', 'expect verdict of web stopped-by-hand'];
const NO_HARD_STOP = 'expect 0 calls of /101.status.stop/';
const PING = 'checks: [ping: 10.0.0.101]';

/** Further VMs on pve1, from `vm0` (102) on. */
const vms = (...more: object[]): NonNullable<Home['world']> => ({
  vms: more.map((each, index) => ({
    vmid: 102 + index,
    name: `vm${index}`,
    node: 'pve1',
    serves: [`http 10.0.0.${102 + index}:80`],
    ...each,
  })),
  backups: [101, ...more.map((_, index) => 102 + index)].map((vmid) => ({ vmid, age: '4h' })),
});
const entries = (count: number): string =>
  Array.from(
    { length: count },
    (_, index) =>
      `  vm${index}: { vmid: ${102 + index}, nodes: [pve2], checks: [http: 'http://10.0.0.${102 + index}/'] }\n`,
  ).join('') + AUTOMATIC.more;

function takesAtMost(minutes: number, step: string): StoryStep[] {
  let begun = 0;
  return [
    ({ clock }) => void (begun = clock.now()),
    step,
    ({ clock }) => assert.ok(clock.now() - begun <= minutes * MINUTE_MS, `${clock.now() - begun} ms`),
  ];
}

for (const kind of KINDS) {
  const home = { ...AUTOMATIC, kind };

  for (const time of ['150s', '7m'])
    test(`a guest (${kind}) that needs ${time} to shut down stays off, also after rebootGrace`, () =>
      playHome(home, [
        'cron',
        `web needs ${time} to shut down`,
        SHUTDOWN,
        'cron 9',
        'wait 10m',
        'cron 4',
        ...STAYS_OFF,
        'expect no mail',
      ]));

  test(`a guest (${kind}) stays off after a slow shutdown, although it responds to ping until its end`, () =>
    playHome({ ...home, entry: PING }, [
      'cron',
      'web needs 210s to shut down, and serves meanwhile',
      SHUTDOWN,
      'cron 12',
      ...STAYS_OFF,
    ]));

  test(`a guest (${kind}) whose node fails during its shutdown is not moved`, () =>
    playHome(home, [
      'cron',
      'web needs 7m to shut down',
      SHUTDOWN,
      'cron 3',
      'kill pve1',
      'cron 9',
      ...STAYS_OFF,
    ]));

  for (const [failure, node] of [
    ['crash 101', 'pve1'],
    ['kill pve1', 'pve2'],
  ] as const)
    test(`a guest (${kind}) that has ignored a shutdown recovers after "${failure}"`, () =>
      playHome(home, [
        'cron',
        'web ignores shutdowns',
        SHUTDOWN,
        'cron 4',
        failure,
        'cron 5',
        `expect running web on ${node}`,
        'expect answers web',
      ]));

  test(`a guest (${kind}) that hangs in its shutdown is restarted after rebootGrace`, () =>
    playHome(home, [
      'cron',
      'web needs 5h to shut down',
      SHUTDOWN,
      'cron 14',
      'expect no calls',
      'cron 5',
      'expect running web on pve1',
      'expect answers web',
    ]));

  test(`a guest (${kind}) that is started after a slow shutdown is started again after a crash`, () =>
    playHome(home, [
      'cron',
      'web needs 150s to shut down',
      SHUTDOWN,
      'cron 4',
      'start 101 by hand',
      'crash 101',
      'cron 4',
      'expect answers web',
    ]));

  for (const habit of [
    'needs 200s to shut down',
    'needs 200s to shut down, and serves meanwhile',
    'needs 7m to shut down',
  ])
    test(`a planned move of a guest (${kind}) that ${habit} succeeds`, () =>
      playHome({ kind }, [
        'cron',
        `web ${habit}`,
        'run failover web --planned',
        'expect exit 0',
        'expect running web on pve2',
        'expect answers web',
        NO_HARD_STOP,
      ]));

  test(`a planned move of a guest (${kind}) that ignores the shutdown ends soon, and forces nothing`, () =>
    playHome({ kind }, [
      'cron',
      'web ignores shutdowns',
      ...takesAtMost(5, 'run failover web --planned'),
      'expect running web on pve1',
      'expect answers web',
      NO_HARD_STOP,
    ]));

  test(`a planned move of a guest (${kind}) that hangs in its shutdown ends, and does not report it as running again`, () =>
    playHome({ kind }, [
      'cron',
      'web needs 5h to shut down',
      ...takesAtMost(16, 'run failover web --planned'),
      'expect not said /running on pve1 again/',
      'expect said /(pct|qm) start 101/',
      'expect copies web 1',
      NO_HARD_STOP,
    ]));
}

test('a planned move waits for a guest whose checks pass without its service', () =>
  playHome({ entry: PING }, [
    'cron',
    'web needs 210s to shut down, and serves meanwhile',
    'run failover web --planned',
    'expect running web on pve2',
  ]));

test('a guest with only a ping check that has ignored a shutdown recovers after a crash', () =>
  playHome({ ...AUTOMATIC, entry: PING }, [
    'cron',
    'web ignores shutdowns',
    SHUTDOWN,
    'cron 5',
    'crash 101',
    'cron 4',
    'expect answers web',
  ]));

test('a crash after an old shutdown that no poll has seen is a failure', () =>
  playHome(AUTOMATIC, [
    'cron',
    'web ignores shutdowns',
    SHUTDOWN,
    'wait 1h',
    'crash 101',
    'cron 4',
    'expect answers web',
  ]));

test('a shutdown goes on while its task cannot be read', () =>
  playHome(AUTOMATIC, [
    'cron',
    'web needs 7m to shut down',
    SHUTDOWN,
    'cron 2',
    'always /tasks.*vmid=101/ answers 500 busy',
    'cron 7',
    'no faults',
    'cron 4',
    ...STAYS_OFF,
  ]));

for (const presses of [1, 2])
  test(`a VM with a guest agent stays off after ${presses} presses of Shutdown`, () =>
    playHome({ ...AUTOMATIC, world: vms({ agent: true, shutdownSeconds: 300 }), more: entries(1) }, [
      'cron',
      ...Array.from({ length: presses }, () => ['the owner presses Shutdown on 102', 'cron']).flat(),
      'cron 9',
      'expect nothing runs of vm0',
      'expect no calls',
    ]));

test('a slow reboot is not interrupted', () =>
  playHome({ ...AUTOMATIC, world: vms({ agent: true, shutdownSeconds: 300 }), more: entries(1) }, [
    'cron',
    'the owner presses Reboot on 102',
    'cron 7',
    'expect answers vm0',
    'expect no calls',
  ]));

test('a VM that powers off after its reboot has given up is started', () =>
  playHome({ ...AUTOMATIC, kind: 'qemu' }, [
    'cron',
    'web needs 90s to shut down',
    'the owner presses Reboot on 101',
    'cron 6',
    'expect answers web',
  ]));

test('a healthy guest’s tasks are not read', () =>
  playHome(AUTOMATIC, ['cron 12', 'expect no reads of /tasks.*vmid=101/']));

for (const pause of ['the owner presses Pause on 101', 'VM 101 goes to sleep'])
  for (const [mode, settings] of Object.entries({ automatic: AUTOMATIC, manual: {} }))
    test(`after "${pause}" with ${mode} failover, one alert names qm resume`, () =>
      playHome({ ...settings, kind: 'qemu' }, [
        'cron',
        pause,
        'cron 12',
        'expect no calls',
        'expect 1 mails of /./',
        'expect mail /→ Run `?qm resume 101/',
        'run failover web --planned',
        'expect said /qm resume 101/',
        'the owner presses Resume on 101',
        'cron 2',
        'expect answers web',
        'expect no calls',
      ]));

test('paused VMs blame neither their node nor the network', () =>
  playHome({ ...AUTOMATIC, world: vms({}, {}, {}), more: entries(3) }, [
    'cron',
    ...[102, 103, 104].map((vmid) => `the owner presses Pause on ${vmid}`),
    'cron 8',
    'expect no calls',
    ...[0, 1, 2].map((index) => `expect decision of vm${index} is blocked lock`),
    'expect 1 mails of /./',
    'expect 0 mails of /failover --node|network/',
  ]));

test('repeated pauses are no outages', () =>
  playHome({ ...AUTOMATIC, kind: 'qemu' }, [
    'cron',
    ...Array.from({ length: 6 }, () => [
      'the owner presses Pause on 101',
      'cron 2',
      'the owner presses Resume on 101',
      'cron',
    ]).flat(),
    'expect no calls',
    'expect no mail',
  ]));

test('a sleeping VM is failed over when its node fails', () =>
  playHome({ ...AUTOMATIC, kind: 'qemu' }, [
    'cron',
    'VM 101 goes to sleep',
    'cron 4',
    'kill pve1',
    'cron 5',
    'expect running web on pve2',
  ]));

test('a planned move that is killed while it waits for a slow shutdown is resumed', () =>
  playHome({}, [
    'cron',
    'web needs 7m to shut down',
    'in 200s: runner dies',
    'run failover web --planned',
    'expect exit killed',
    'cron 6',
    'expect answers web',
    NO_HARD_STOP,
  ]));
