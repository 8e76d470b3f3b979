/** `failover.autoRestart`: a failed guest is started or restarted on its node, and is never moved unattended. */

import { test } from 'node:test';
import { KINDS, playHome, type Home } from '../../support/harness/one-guest.ts';

/** With plugs, so that only the consent keeps a guest from being moved. */
const RESTARTS = { failover: 'autoRestart: true', more: 'nodes: $plugs' } as const satisfies Home;
const NO_MOVE = ['expect 0 calls of /POST .*vzdump/', 'expect copies web 1', 'expect plug pve1 on'];
const starts = (count: number): string => `expect ${count} calls of /101.status.start/`;
const stops = (count: number): string => `expect ${count} calls of /101.status.shutdown/`;

for (const kind of KINDS) {
  const home = { ...RESTARTS, kind };

  test(`a crashed guest (${kind}) is started`, () =>
    playHome(home, ['cron', 'crash 101', 'cron 5', 'expect answers web', starts(1), ...NO_MOVE]));

  test(`a hung guest (${kind}) is restarted once, and then the alert names the failover`, () =>
    playHome(home, [
      'cron',
      'break web on pve1',
      'cron 25',
      'expect decision of web is blocked auto',
      'expect mail /proxwarden failover web/',
      'expect mail /a restart in place has not helped/',
      'expect 0 mails of /(pct|qm) reboot/',
      'wait 3h',
      'cron 5',
      stops(1),
      starts(1),
      'expect running web on pve1',
      ...NO_MOVE,
      'run failover web',
      'expect running web on pve2',
      'expect answers web',
    ]));

  test(`a guest (${kind}) that its owner shuts down stays off`, () =>
    playHome(home, [
      'cron',
      'the owner presses Shutdown on 101',
      'cron 15',
      'expect nothing runs of web',
      'expect no calls',
      'expect no mail',
    ]));
}

test('a start that fails is reported with the failover, and repeated until it works', () =>
  playHome(RESTARTS, [
    'cron',
    'each start of 101 fails with no such device',
    'crash 101',
    'cron 20',
    'expect 1 mails of /proxwarden failover web/',
    'tasks well',
    'cron 20',
    'expect answers web',
    'expect running web on pve1',
    ...NO_MOVE,
  ]));

test('a failed node is neither fenced nor left', () =>
  playHome(RESTARTS, [
    'cron',
    'kill pve1',
    'cron 10',
    'expect nothing runs of web',
    'expect mail /proxwarden failover --node pve1/',
    'expect no calls',
    ...NO_MOVE,
  ]));

test('a guest that keeps crashing is started each time, and is not moved while it is healthy', () =>
  playHome(RESTARTS, [
    'cron',
    ...Array.from({ length: 5 }, () => ['crash 101', 'cron 9', 'expect answers web']).flat(),
    starts(5),
    ...NO_MOVE,
  ]));

for (const suspension of ['pause', 'maintenance web --for 2h'])
  test(`nothing is started after \`${suspension}\``, () =>
    playHome(RESTARTS, ['cron', `run ${suspension}`, 'crash 101', 'cron 8', 'expect no calls']));

test('a start that waits for a dependency asks the owner for nothing', () =>
  playHome(
    {
      ...RESTARTS,
      world: {
        containers: [{ vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80 after 90s'] }],
      },
      entry: "needs: [db], checks: [http: 'http://10.0.0.101/']",
      more: `  db: { vmid: 102, nodes: [pve3], checks: [http: 'http://10.0.0.102/'] }\n${RESTARTS.more}`,
    },
    ['cron 3', 'crash 101', 'crash 102', 'cron 12', 'expect answers web', 'expect 0 mails of /pct start/'],
  ));

test('a copy that a confirmed failover could not start is started later', () =>
  playHome(RESTARTS, [
    'cron',
    'kill pve1',
    'cron 4',
    'each start of 101 fails with no such device',
    'run failover --node pve1',
    'cron 5',
    'expect nothing runs of web',
    'tasks well',
    'cron 10',
    'expect answers web',
  ]));

test('with restart: 0, a stopped guest is started, but a running one is never stopped', () =>
  playHome({ ...RESTARTS, failover: 'autoRestart: true, restart: 0' }, [
    'cron',
    'crash 101',
    'cron 8',
    'expect answers web',
    'break web',
    'cron 20',
    'expect mail /pct reboot 101/',
    stops(0),
    ...NO_MOVE,
  ]));

for (const more of ['', ', autoRestart: true', ', autoRestart: false']) {
  test(`"auto: true, restart: 0${more}" moves a hung guest without a restart`, () =>
    playHome({ ...RESTARTS, failover: `auto: true, restart: 0${more}` }, [
      'cron',
      'break web on pve1',
      'cron 8',
      'expect running web on pve2',
      'expect 0 calls of /lxc.101.status.start/',
    ]));

  test(`"auto: true${more}" starts a crashed guest`, () =>
    playHome({ ...RESTARTS, failover: `auto: true${more}` }, [
      'cron',
      'crash 101',
      'cron 5',
      'expect running web on pve1',
    ]));
}

test('by default, a crashed guest only causes an alert', () =>
  playHome({}, ['cron', 'crash 101', 'cron 8', 'expect no calls', 'expect mail /pct start 101/']));

test('status, audit, doctor and validate show the setting', () =>
  playHome(RESTARTS, [
    'cron',
    'run status',
    'expect said /automatic restart, manual failover .failover.autoRestart.: web/',
    'run audit',
    'expect said /While pve1 is online, ProxWarden restarts web after a failure, but moves nothing/',
    'expect audit web by-hand',
    'run doctor',
    'expect said /only restarts the guest in place/',
    'expect said /would be restarted in place once; if that fails, would wait for you/',
    'run validate',
    'expect said /If a service fails for .*: a restart, then an alert/',
    'break web',
    'cron',
    'run status',
    'expect said /next: restart in about/',
  ]));

for (const failover of ['auto: false', 'auto: true, autoRestart: true'])
  test(`status and audit do not mention it with "${failover}"`, () =>
    playHome({ ...RESTARTS, failover }, [
      'cron',
      'run status',
      'expect not said /autoRestart/',
      'run audit',
      'expect not said /autoRestart/',
    ]));

test('a start that helps has one message, which says what had failed', () =>
  playHome(RESTARTS, [
    'cron 3',
    'crash 101',
    'cron 10',
    'expect 1 mails of /web/',
    'expect mail /Resolved: web is up[^]+stopped on pve1/',
  ]));

test('after a start that fails, the alarm says what has been tried', () =>
  playHome(RESTARTS, [
    'cron 3',
    'each start of 101 fails with no such device',
    'crash 101',
    'cron 4',
    'expect mail /web is down[^]+Nothing to do[^]+has tried to restart it/',
  ]));

test('with automatic failover, the alarm does not wait for the restart', () =>
  playHome({ ...RESTARTS, failover: 'auto: true' }, [
    'cron 3',
    'break web',
    'cron 3',
    'expect mail /web is down/',
  ]));

test('with runs every four minutes, the alarm does not wait for the restart', () =>
  playHome(RESTARTS, [
    'cron',
    ...Array.from({ length: 3 }, () => ['wait 3m', 'cron']).flat(),
    'break web',
    ...Array.from({ length: 3 }, () => ['wait 3m', 'cron']).flat(),
    'expect mail /web is down/',
  ]));
