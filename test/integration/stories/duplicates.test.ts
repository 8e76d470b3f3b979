/** An unlisted guest runs with the MAC address of a protected one, as a copy for inspection does once it is started. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KINDS, playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const ALERT = 'an unlisted guest runs with the MAC of web';

function isAlerted(expected: boolean): StoryStep {
  return (stage) => assert.equal(Object.hasOwn(stage.state().needs, 'duplicate web'), expected);
}

for (const kind of KINDS) {
  const program = kind === 'lxc' ? 'pct' : 'qm';
  test(`a started copy (${kind}) raises an alert, keeps running, and is not offered for protection`, () =>
    playHome({ kind }, [
      'cron',
      'run restore web --vmid 901',
      `expect said /has the addresses of web.*${program} set 901 --delete net0. on pve2/`,
      `expect notes of guest 901 /${program} set 901 --delete net0/`,
      'cron',
      isAlerted(false),
      'two copies may run',
      'start 901 by hand',
      'cron',
      'expect exit 4',
      isAlerted(true),
      `expect mail /${program} stop 901. on pve2/`,
      'always /GET .*901.config/ answers 500 got timeout',
      'cron',
      isAlerted(true),
      'no faults',
      'run status',
      'expect not said /--add/',
      'cron 2',
      `expect 1 mails of /${ALERT}/`,
      'expect 0 mails of /--add/',
      'expect 0 calls of /901.status.(stop|shutdown)/',
      'stop 901 by hand',
      'cron 3',
      'expect exit 0',
      isAlerted(false),
      'expect mail /Resolved: the MAC conflict of web has ended/',
    ]));
}

const MAC = 'BC:24:11:0F:0F:0F';
const net = (options: string, mac = MAC): string => `name=eth0,hwaddr=${mac},${options}`;
const ON_LAN = net('bridge=vmbr0');

function withOthers(...others: readonly string[]): Parameters<typeof playHome>[0] {
  const containers = others.map((net0, index) => ({
    vmid: 300 + index,
    name: `other-${index}`,
    node: 'pve2',
    config: { net0 },
  }));
  return { config: { net0: `${ON_LAN},ip=10.0.0.101/24` }, world: { containers } };
}

for (const [what, net0] of [
  ['a link that is down', net('bridge=vmbr0,link_down=1')],
  ['another bridge', net('bridge=vmbr1')],
  ['another VLAN', net('bridge=vmbr0,tag=20')],
] as const)
  test(`the same MAC address with ${what} is no conflict, until the owner connects it`, () =>
    playHome(withOthers(net0), [
      'two copies may run',
      'cron 2',
      'expect exit 0',
      'expect 0 mails of /--add/',
      `api PUT /nodes/pve2/lxc/300/config net0=${ON_LAN}`,
      'cron',
      isAlerted(true),
    ]));

test('nothing advises stopping the only guest that runs with the address', () =>
  playHome(withOthers(net('bridge=vmbr0,link_down=1')), [
    'two copies may run',
    'cron',
    'stop 101 by hand',
    'wait 15s',
    `api PUT /nodes/pve2/lxc/300/config net0=${ON_LAN}`,
    'cron 2',
    isAlerted(false),
    'expect 0 mails of /pct stop 300/',
  ]));

test('a poll reads ten new guests, and quiet polls read none again', () => {
  const others = Array.from({ length: 14 }, (_, n) => net('bridge=vmbr0', `BC:24:11:0E:0E:${10 + n}`));
  const reads = (count: number): StoryStep[] => [
    'expect at most 9999 reads',
    'cron',
    `expect ${count} reads of /lxc.3\\d\\d.config/`,
  ];
  return playHome(withOthers(...others), [...reads(10), ...reads(4), ...reads(0)]);
});
