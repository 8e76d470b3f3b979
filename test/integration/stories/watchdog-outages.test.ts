/** Outages with watchdog fencing and the installed service. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

const INIT = 'run init --watchdog --accept-resets --has-boot-hold';
const PACE = '--for 55s --every 10s --detach';
const service = (minutes: number): string => `cron ${minutes} ${PACE}`;
const sentinel = (state: string): string => `api PUT /cluster/ha/resources/vm:999980001 state=${state}`;
// With a VM in the world, the token has the privileges that sentinels need.
const play = (steps: readonly StoryStep[], home: Home = {}): Promise<void> =>
  playHome(
    {
      failover: 'auto: true',
      ...home,
      world: { vms: [{ vmid: 201, name: 'nvr', node: 'pve2' }], ...home.world },
    },
    [
      ...(home.world?.onNodes === true ? ['as pve2'] : []),
      'boot hold of pve1 installed',
      INIT,
      'expect exit 0',
      service(1),
      ...steps,
    ],
  );
const alerted =
  (key: string, expected: boolean): StoryStep =>
  (stage) =>
    assert.equal(stage.state().needs[key]?.toldAt != null, expected, key);
const NO_RESTORE = 'expect 0 calls of /POST .nodes.pve..lxc /';

test('a sentinel that is stopped and started again between two polls proves nothing', () =>
  play([
    sentinel('stopped'),
    'cut pve1',
    'wait 8s',
    'restart the LRM of pve1',
    sentinel('started'),
    service(4),
    NO_RESTORE,
  ]));

test('doctor predicts the failover during the wait, and advises nothing that would prevent it', () =>
  play([
    'kill pve1',
    service(2),
    NO_RESTORE,
    'expect audit web automatic',
    'run doctor',
    'expect not said /add a fence|ha-manager remove/',
  ]));

test('slow polls are announced once, and prove nothing', () =>
  play([
    'cron 3',
    'expect finding fence-not-armed',
    'expect audit web by-hand',
    'wait 10m',
    'cron',
    alerted('slow-polls home', true),
    alerted('unarmed home/pve1', false),
    'kill pve1',
    'cron 5',
    NO_RESTORE,
    'expect mail /failover --node pve1/',
  ]));

test('the alert after a long blackout explains why it needs a confirmation', () =>
  play([
    'kill pve1',
    'kill pve2',
    'kill pve3',
    'wait 20m',
    'revive pve2',
    'revive pve3',
    service(1),
    'wait 15m',
    service(2),
    NO_RESTORE,
    'expect mail /failover --node pve1[^]*blackout/',
  ]));

test('the missing spare vote is reported after the failover, and so is its return', () =>
  play([
    'kill pve1',
    service(3),
    alerted('no-spare-vote home', false),
    service(3),
    'expect running web on pve2',
    alerted('no-spare-vote home', true),
    'run maintenance --node pve3 --for 1m',
    'expect said /fence disarm/',
    'expect 0 calls of /arm-ha/',
    'run fence disarm',
    'cron',
    'wait 10m',
    'cron',
    'expect 0 mails of /are disarmed/',
    'wait 1d',
    'cron',
    'expect 1 mails of /are disarmed/',
    'expect 0 mails of /fence arm/',
    'revive pve1',
    'cron 2',
    'expect 1 mails of /fence arm[^]*can lose one again/',
    'expect 1 calls of /arm-ha/',
  ]));

test('a lost QDevice leaves no spare vote', () =>
  play(
    [
      'qdevice gone',
      'cron',
      alerted('no-spare-vote home', false),
      'wait 10m',
      'cron',
      alerted('no-spare-vote home', true),
    ],
    { world: { nodes: ['pve1', 'pve2'], qdevice: true } },
  ));

test('disarming works while a node is in maintenance', () =>
  play(['maintain pve3', 'wait 30s', 'run fence disarm', 'expect exit 0']));

// Without the hold, the node's own autostart is over before its block is removed.
const RESTORING = [
  'cut pve1',
  'boot hold of pve1 removed',
  service(4),
  'expect 1 calls of /POST .nodes.pve2.(lxc|qemu) .*1000101/',
];
const SLOW = { throughputMiB: 0.3 };

for (const [what, home, stops] of [
  ['a VM', { kind: 'qemu' }, 1],
  ['a container with a root shell', { more: 'shell: { ssh: { user: root } }' }, 1],
  ['a container with a token', {}, 0],
] as const)
  test(`an original that returns does not wait for the restore, which leaves nothing: ${what}`, () =>
    play(
      [
        ...RESTORING,
        'mend pve1',
        'wait 90s',
        'expect running web on pve1',
        'join',
        'wait 3m',
        'cron 5',
        'expect running web on pve1',
        'expect no vmid 1000101',
        'expect 1 calls of /POST .*101.status.start/',
        `expect ${stops} calls of /DELETE .*tasks|stop-task/`,
      ],
      { ...home, world: SLOW },
    ));

test('a guest is failed over again if its original returns and cannot run', () =>
  play(
    [
      ...RESTORING,
      'always /POST .*pve1.*status.start/ answers 500 broken',
      'mend pve1',
      'wait 90s',
      'cron 25',
      'expect running web on pve2',
    ],
    { world: SLOW },
  ));

test('the proof does not need the lock that the failed node holds', () =>
  play(
    [
      'as pve1',
      'doom 1 writes',
      'run check-and-failover',
      'expect exit killed',
      'kill pve1',
      'as pve2',
      `cron on pve2, 4 times ${PACE}`,
      'join',
      (stage) => {
        assert.equal(stage.state().watchdogs['home/pve1']?.offline?.hasExpired, true);
        assert.match(stage.finish(), /priv.lock/);
      },
    ],
    { world: { onNodes: true } },
  ));
