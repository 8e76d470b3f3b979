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

test('a process that waits for a slow shutdown is not silent', () =>
  playHome({}, [
    'cron',
    'web needs 5m to shut down',
    'run failover web --planned --yes &',
    'wait 270s',
    'run status',
    'expect said /in progress/',
    'expect not said /has not reported/',
    'join',
    'expect running web on pve2',
  ]));
