/** A failed read is unknown: it proves neither that something is absent, nor that it is well. */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import type { Step } from '../../support/harness/steps.ts';
import { play } from '../../support/reads/play.ts';
import { SOAK } from '../../support/switches.ts';

/** CI plays the first kind. The sample of the sweep has all. */
const FAILURES = ['500 read failed', '595 No route to host', 'nothing'].slice(0, SOAK ? 3 : 1);

/** The owner starts VM 201 while the start gate of its copy reads it, and the read of its tasks fails once. */
function startOriginalAtGate(stage: Stage, failure: string): void {
  const serve = stage.labs.serve.bind(stage.labs);
  let isStarted = false;
  stage.labs.serve = async (node, request, runner) => {
    const isRestored = stage.labs.containers().some(({ vmid }) => vmid === 1000201);
    if (!isStarted && isRestored && request.path.includes('/nodes/pve1/qemu/201/')) {
      isStarted = true;
      await stage.lab.admin('POST', '/nodes/pve1/qemu/201/status/start', []);
      await carryOut(stage, `1 times /GET .nodes.pve1.tasks.vmid=201/ answers ${failure}`);
    }
    return serve(node, request, runner);
  };
}

/** From the next read of the config in the newest backup of CT 101, that read fails for so long. */
function hideNewestBackup(stage: Stage, failure: string, forMs: number): void {
  const volid = encodeURIComponent(stage.backup(101, 1));
  const always = `always /extractconfig.*${volid}/ answers ${failure}`;
  const ends = forMs === Infinity ? [] : [`in ${forMs / 1000}s: no faults`];
  stage.labs.traps.push({
    pattern: new RegExp(`extractconfig.*${volid}`),
    times: 1,
    when: 'before',
    spring() {
      for (const step of [always, ...ends]) stage.sprung(carryOut(stage, step));
      return undefined;
    },
  });
}

const TWO_BACKUPS = ['back up 101 on nas', 'wait 1h', 'cron', 'wait 20s', 'kill pve1'];
const MOVE = 'run failover web --planned --to pve3';
const NO_STOP = 'expect 0 calls of /status.(stop|shutdown)/';
const MOVED = ['cron', MOVE, 'cron'];

const hasNoRecordedStop: Step = (stage) => assert.equal(stage.state().containers['web']?.stoppedByHand, null);

for (const failure of FAILURES)
  describe(`a read that answers ${failure}`, () => {
    test('hides no start in progress from the start gate', () =>
      play('vm-planned-move', [
        'cron',
        (stage) => startOriginalAtGate(stage, failure),
        'run failover home --planned',
        'expect 0 calls of /1000201.status.start/',
        'expect running home on pve1',
      ]));

    const fail = (read: string): string => `always /GET .*${read}/ answers ${failure}`;

    for (const [how, steps] of [
      ['an automatic failover', ['cron 8']],
      ['a requested failover', ['wait 30s', 'run failover web']],
    ] as const) {
      test(`does not make ${how} give up the newest backup`, () =>
        play('node-dies', [
          ...TWO_BACKUPS,
          (stage) => hideNewestBackup(stage, failure, 90_000),
          ...steps,
          'expect restored BACKUP(101,1)',
          'expect running web on pve2',
        ]));

      test(`makes ${how} name the newest backup, and use the next, if it lasts`, () =>
        play('node-dies', [
          ...TWO_BACKUPS,
          (stage) => hideNewestBackup(stage, failure, Infinity),
          ...steps,
          'expect restored BACKUP(101,2)',
          'expect running web on pve2',
          (stage) => assert.match(stage.finish(), /the newest backup, \S+, is not used/),
        ]));
    }

    for (const read of ['tasks.vmid=101', 'lxc.101.status', 'lxc.101.config'])
      test(`of ${read} starts no guest that its owner has stopped, and one that has crashed only later`, () =>
        play('node-dies', [
          'cron',
          'stop 101 by hand',
          fail(read),
          'cron 5',
          'expect decision of web is blocked tasks',
          'no faults',
          'cron',
          'expect health web stopped-by-hand',
          'expect no calls',
          'start 101 by hand',
          'cron',
          'crash 101',
          fail(read),
          'cron 4',
          hasNoRecordedStop,
          'no faults',
          'cron 2',
          'expect running web on pve1',
        ]));

    test('fences no node that was shut down', () =>
      play('node-dies', [
        'cron',
        fail('cluster.tasks'),
        'shutdown pve1',
        'cron 4',
        'expect decision of web is blocked tasks',
        'expect plug pve1 on',
        'expect no calls',
      ]));

    test('is not needed for a node that is off', () =>
      play('node-dies', [
        'cron',
        fail('cluster.tasks'),
        'plug pve1 off',
        'cron 4',
        'expect running web on pve2',
      ]));

    for (const read of ['pve1.netstat', 'tasks.vmid=101.since=0', 'tasks.*typefilter=vzdump', ' .storage '])
      test(`of ${read} refuses a move before the stop, which works afterwards`, () =>
        play('node-dies', [
          'cron',
          `always /${read}/ answers ${failure}`,
          MOVE,
          'expect exit 4',
          'expect not said /stop CT 101 on/',
          NO_STOP,
          'no faults',
          MOVE,
          'expect running web on pve3',
        ]));

    test('of the status stops no guest for a move', () =>
      play('node-dies', [
        'cron',
        'always /GET .*lxc.101.status.current/ answers 595 No route to host',
        MOVE,
        'expect exit 4',
        NO_STOP,
      ]));

    test('does not use up the restart of a paused VM', () =>
      play('vm-disk-full', [
        'cron',
        'fill local on pve1',
        'cron 2',
        'drain local on pve1',
        fail('typefilter=qmresume'),
        'cron 3',
        'no faults',
        'cron 3',
        NO_STOP,
        'expect running home on pve1',
      ]));

    test('of its node does not make the shutdown by a backup a manual stop', () =>
      play('vm-stop-backup-killed', [
        'cron',
        'always /GET .*pve1.netstat/ answers nothing',
        'api POST /nodes/pve1/vzdump storage=nas compress=zstd vmid=201 mode=stop',
        'wait 4s',
        'kill the vzdump of 201',
        'cron',
        'expect health home unhealthy',
      ]));

    test('of the config refuses a prune', () =>
      play('backup-prune', [
        fail('lxc.101.config'),
        'run backup prune web',
        'expect exit 4',
        'expect not said /set .macs/',
      ]));

    for (const command of ['cleanup web --now --yes web', 'cleanup --node pve1 --now --yes pve1'])
      test(`does not let \`${command}\` report that there are no old copies`, () =>
        play('node-dies', [
          ...MOVED,
          fail('cluster.resources'),
          `run ${command}`,
          'expect exit 5',
          'expect not said /no old copies/',
        ]));

    test('of the state of a task does not undo a move', () =>
      play('node-dies', [
        'cron',
        `2 times /vzrestore.*status/ answers ${failure}`,
        MOVE,
        'expect running web on pve3',
      ]));

    test('does not make an old standby count as up to date', () =>
      play('standby-refresh', [
        'cron 2',
        'run backup web',
        (stage) => carryOut(stage, fail(`extractconfig.*${encodeURIComponent(stage.backup(101, 1))}`)),
        'run standby refresh web',
        'expect exit 4',
        'no faults',
        'run standby refresh web',
        'expect restored BACKUP(101,1)',
      ]));

    for (const read of ['lxc.1000101.status', 'nodes.pve2.'])
      test(`of ${read} hides no running copy from an adoption`, () =>
        play('node-dies', [
          ...MOVED,
          fail(read),
          'run adopt web 101',
          'expect exit 4',
          'expect onboot 101 off',
        ]));
  });
