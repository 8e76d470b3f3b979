/** Watching does no harm: beside a hung mount, guests recover and the node keeps its API. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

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

/** The VM `home`, whose size the backup server does not report, fits into the pool of pve3, but not into that of pve2. */
const tightPool = (content: readonly ('iso' | 'images' | 'rootdir')[]): Home => ({
  ...AUTOMATIC,
  more: `  home: { vmid: 201, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.201/'] }\n${AUTOMATIC.more}`,
  world: {
    throughputMiB: 110,
    storages: [
      { id: 'local', type: 'lvmthin', content: ['rootdir', 'images'], sizeMiB: 40_000 },
      { id: 'nas', type: 'pbs', content: ['backup'], shared: true, sizeMiB: 1e6 },
      { id: 'media', type: 'nfs', content: [...content], shared: true },
    ],
    containers: [{ vmid: 110, name: 'neighbor', node: 'pve2', diskMiB: 30_000 }],
    vms: [
      {
        vmid: 201,
        name: 'home',
        node: 'pve1',
        diskMiB: 100_000,
        usedMiB: 15_000,
        serves: ['http 10.0.0.201:80'],
      },
    ],
    backups: [{ vmid: 201, age: '4h' }],
  },
});

for (const [storage, node, age, fault, target, workers] of [
  ['media', 'pve1', '6m', 'break web on pve1', 'pve2', 3],
  ['media', 'pve2', '6m', 'kill pve1', 'pve2', 3],
  ['media', 'pve2', '1s', 'kill pve1', 'pve2', 3],
  ['nas', 'pve2', '6m', 'kill pve1', 'pve3', 2],
  // The storage is tested once more.
  ['nas', 'pve2', '1s', 'kill pve1', 'pve3', 1],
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

test('a hung backup storage leaves each node a worker, and is used again once it responds', () =>
  playHome(AUTOMATIC, [
    'cron',
    'mount of nas hangs on pve2',
    'mount of nas hangs on pve3',
    'kill pve1',
    'cron 8',
    'run doctor',
    'run audit',
    free('pve2', 1),
    free('pve3', 1),
    'mounts of pve2 respond',
    'cron 3',
    'expect running web on pve2',
  ]));

for (const content of [
  ['iso', 'images'],
  ['rootdir', 'images'],
] as const)
  test(`beside an offline share for ${content.join()}, a restore is stopped before its pool is full`, () =>
    playHome(tightPool(content), [
      'cron',
      'kill pve1',
      'status of media takes 10.2s',
      '/share is slow/ need not fire: the pool is watched without reading the other storages',
      'cron 4',
      'expect 1 calls of /POST .nodes.pve2.qemu /',
      'expect running home on pve3',
      ({ lab }) => assert.deepEqual(lab.storages.harmed, []),
    ]));

for (const seconds of [5, 40])
  test(`without pvestatd, one status that takes ${seconds} s does not condemn the node`, () =>
    playHome(AUTOMATIC, [
      'cron',
      'pvestatd of pve1 crashes',
      'wait 6m',
      `1 times /lxc.101.status.current/ waits ${seconds}s`,
      'break web on pve1',
      'cron 5',
      'expect 1 calls of /POST .nodes.pve1.lxc.101.status.start/',
      'expect 0 mails of /cannot be stopped/',
    ]));

test('beside a hung mount, a storage that was slow once is used again', () =>
  playHome(AUTOMATIC, [
    'cron',
    'mount of media hangs on pve2',
    'mount of media hangs on pve3',
    'wait 6m',
    'listing of nas takes 40s',
    'kill pve1',
    'cron 2',
    'listing of nas takes 0s',
    'cron 5',
    'expect answers web',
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
    ({ lab, labs }) => {
      const { hung } = lab.storages;
      const serve = labs.serve.bind(labs);
      labs.serve = (node, request, runner) => {
        // Another client's call hangs during the restore.
        if (request.path.includes('vzrestore') && hung.freeWorkers('pve2') === 3)
          void hung.occupyWorker('pve2');
        return serve(node, request, runner);
      };
    },
    'run failover web --planned --yes &',
    'wait 2m',
    free('pve2', 2),
    'expect running web on pve2',
    'join',
  ]));

test('commands that overlap before the first timeout block one worker', () =>
  playHome(AUTOMATIC, [
    'cron',
    'mount of nas hangs on pve1',
    ...[1, 2, 3, 4].flatMap(() => ['run backup list &', 'wait 2s']),
    'wait 2m',
    free('pve1', 2),
    'join',
  ]));
