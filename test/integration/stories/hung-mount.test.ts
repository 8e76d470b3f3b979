/** Watching does no harm: beside a hung mount, guests recover and the node keeps its API. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const free =
  (node: string, workers: number): StoryStep =>
  ({ lab }) =>
    assert.equal(lab.storages.hung.freeWorkers(node), workers);
const stalled =
  (...keys: string[]): StoryStep =>
  (stage) =>
    assert.deepEqual(
      Object.keys(stage.state().needs).filter((key) => key.startsWith('stalled')),
      keys,
    );
const allowsDisks: StoryStep = ({ lab }) =>
  void Object.assign(lab.storages.demand('nas', 'pve2'), {
    content: lab.storages.demand('local', 'pve2').content.concat('backup'),
  });

for (const [storage, node, age, fault, target, workers] of [
  ['media', 'pve1', '6m', 'break web on pve1', 'pve2', 3],
  ['media', 'pve2', '6m', 'kill pve1', 'pve2', 3],
  ['media', 'pve2', '1s', 'kill pve1', 'pve2', 2],
  ['nas', 'pve2', '6m', 'kill pve1', 'pve3', 2],
  ['nas', 'pve2', '1s', 'kill pve1', 'pve3', 2],
] as const)
  test(`web recovers from "${fault}" when ${storage} has hung on ${node} for ${age}`, () =>
    playHome(AUTOMATIC, [
      'cron',
      `mount of ${storage} hangs on ${node}`,
      `wait ${age}`,
      fault,
      'cron 10',
      `expect running web on ${target}`,
      'expect answers web',
      free(node, workers),
    ]));

test('a node whose free space cannot be read gets no restore', () =>
  playHome(AUTOMATIC, [
    allowsDisks,
    'cron',
    'mount of nas hangs on pve2',
    'wait 6m',
    'kill pve1',
    'cron 6',
    'expect running web on pve3',
    'expect 0 calls of /POST .nodes.pve2.lxc/',
    free('pve2', 2),
  ]));

test('a hung backup storage costs each node one worker, and is used again once it responds', () =>
  playHome(AUTOMATIC, [
    'cron',
    'mount of nas hangs on pve2',
    'mount of nas hangs on pve3',
    'kill pve1',
    'cron 8',
    'run doctor',
    'run audit',
    free('pve2', 2),
    free('pve3', 2),
    'mounts of pve2 respond',
    'cron 3',
    'expect running web on pve2',
  ]));

test('one alert names a node whose statistics have stopped, until they resume', () =>
  playHome(AUTOMATIC, [
    'cron',
    'mount of media hangs on pve1',
    'cron 10',
    stalled('stalled home/pve1'),
    'expect subjects statistics of pve1 have stopped',
    'mounts of pve1 respond',
    'cron 3',
    'expect subjects pve1 reports statistics again',
  ]));

test('a reboot does not count as stopped statistics', () =>
  playHome(AUTOMATIC, ['cron', 'kill pve3', 'wait 6m', 'revive pve3', 'cron 5', stalled()]));

test('a restore ends although the worker that started it is blocked', () =>
  playHome(AUTOMATIC, [
    'cron',
    'mount of media hangs on pve2',
    'run failover web --planned --yes &',
    'wait 2m',
    free('pve2', 2),
    'expect running web on pve2',
    'join',
  ]));

test('commands that overlap before the first timeout leave the last worker', () =>
  playHome(AUTOMATIC, [
    'cron',
    'mount of nas hangs on pve1',
    ...[1, 2, 3, 4].flatMap(() => ['run backup list &', 'wait 2s']),
    'wait 2m',
    free('pve1', 1),
    'join',
  ]));
