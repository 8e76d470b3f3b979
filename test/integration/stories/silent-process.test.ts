/** A process that is suspended in the middle of a move keeps its operation, so the owner must learn about it. */

import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

const suspendedFor = (time: string): string[] => [
  'cron',
  `after /POST .*vzdump/: runners on a sleep ${time}`,
  'run failover web --planned --yes &',
  'wait 1m',
];
const NAMED = /its process N on HOST has not reported for \d+ min/.source;

test('status names a suspended process, and the command that ends it', () =>
  playHome({}, [
    ...suspendedFor('30m'),
    'run status',
    'expect not said /has not reported/',
    'wait 3m',
    'run status',
    `expect said /${NAMED}.*kill -9 \\d+. on runner/`,
    'expect not said /in progress/',
    'run failover web',
    `expect said /${NAMED}/`,
    'join',
    'expect running web on pve2',
  ]));

test('one alert names the process, and ends when the move continues', () =>
  playHome({}, [
    ...suspendedFor('15m'),
    'cron 5',
    'expect mail /kill -9 \\d+. on runner/',
    'cron 5',
    'expect 1 mails of /has not reported for/',
    'join',
    'cron 3',
    'expect running web on pve2',
    'run status',
    'expect not said /has not reported/',
  ]));

test('a process that waits for a slow shutdown is not silent', () =>
  playHome({}, [
    'cron',
    'web needs 5m to shut down',
    'run failover web --planned --yes &',
    'cron 4',
    'wait 20s',
    'expect 0 mails of /has not reported/',
    'run status',
    'expect said /in progress/',
    'expect not said /has not reported/',
    'join',
    'expect running web on pve2',
  ]));
