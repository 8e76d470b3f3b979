/** A container's start task fails after the container has started, as happens without `lxc-monitord`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, playHome } from '../../support/harness/one-guest.ts';

const NO_PID = 'unable to get PID for CT 1000101 (not running?)';
const RUNS_ANYWAY = `each start of 101 on pve2 runs, and fails with ${NO_PID}`;
const TWO_NODES = { world: { nodes: ['pve1', 'pve2'] } };
const MOVE = 'run failover web --planned';

test('a planned move keeps the copy that serves', () =>
  playHome(TWO_NODES, ['cron', RUNS_ANYWAY, MOVE, 'expect exit 0', 'expect running web on pve2']));

test('a failover restores no second copy', () =>
  playHome(AUTOMATIC, [
    'cron',
    RUNS_ANYWAY,
    'kill pve1',
    'cron 4',
    'expect running web on pve2',
    'expect copies web 2',
    'expect no error of web',
  ]));

test('a start in place counts as successful', () =>
  playHome(AUTOMATIC, [
    'cron',
    RUNS_ANYWAY.replace('pve2', 'pve1'),
    'crash 101',
    'cron 5',
    'expect running web on pve1',
    'run history --json',
    'expect said /"status": "done"/',
    'expect not said /"status": "(failed|cancelled|error)"/',
  ]));

test('a container that has not started with that error goes to the next target', () =>
  playHome(AUTOMATIC, [
    'cron',
    `each start of 101 on pve2 fails with ${NO_PID}`,
    'kill pve1',
    'cron 4',
    'expect running web on pve3',
  ]));

const KEPT = /CT 1000101 on pve2 may have run, and keeps any data that it has written/;

for (const [what, trouble, hasRun] of [
  ['has failed its checks', 'break web on pve2', true],
  ['may have run briefly', `each start of 101 on pve2 fails with ${NO_PID}`, true],
  ['could not start', 'each start of 101 on pve2 fails with Device /dev/ttyUSB0 does not exist', false],
] as const)
  test(`the rollback ${hasRun ? 'names' : 'does not name'} the data of a copy that ${what}`, () =>
    playHome(TWO_NODES, [
      'cron',
      trouble,
      MOVE,
      'expect running web on pve1',
      'expect vmid 1000101 on pve2',
      ({ mails }) => assert.equal(KEPT.test(mails.at(-1)?.text ?? ''), hasRun),
    ]));
