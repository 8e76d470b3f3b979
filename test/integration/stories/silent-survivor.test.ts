/** A confirmed failover whose only target stops responding has no other node to try, so its command keeps waiting. */

import { test } from 'node:test';
import type { GuestKind } from '../../../lib/model/cluster/guest-kind.ts';
import { KINDS, playHome } from '../../support/harness/one-guest.ts';

const FAILOVER = 'run failover --node pve1 --confirm-off pve1 --yes';

function play(minutes: number, ...steps: string[]): Promise<void> {
  return playHome({ world: { nodes: ['pve1', 'pve2'], qdevice: true } }, [
    'cron 2',
    'kill pve1',
    'cron 4',
    'after /POST .nodes.pve2.lxc /: hang pve2',
    `after /POST .nodes.pve2.lxc /: in ${minutes}m: unhang pve2`,
    FAILOVER,
    ...steps,
  ]);
}

test('one command recovers the guest although the last API hangs for ten minutes of the restore', () =>
  play(10, 'expect exit 0', 'expect running web on pve2'));

test('after half an hour the command ends, and the next one recovers the guest', () =>
  play(
    40,
    'expect said /is waiting for quorum/',
    'wait 15m',
    'cron 2',
    FAILOVER,
    'expect running web on pve2',
  ));

test('a target that responds a little later than the rest of its cluster keeps its copy', () =>
  playHome({}, [
    'cron 2',
    'kill pve1',
    'cron 4',
    ...['hang pve2', 'hang pve3', 'in 5m: unhang pve3', 'in 345s: unhang pve2'].map(
      (step) => `after /POST .nodes.pve2.lxc /: ${step}`,
    ),
    FAILOVER,
    'expect running web on pve2',
  ]));

/** The original's node returns while that of its copy hangs, so the rollback must leave the autostart block. */
function playReturn(kind: GuestKind, onboot: string, ...steps: string[]): Promise<void> {
  return playHome({ kind, config: { onboot }, world: { nodes: ['pve1', 'pve2'], qdevice: true } }, [
    'cron 2',
    'kill pve1',
    'cron 4',
    ...['hang pve2', 'in 4m: revive pve1', 'in 8m: unhang pve2'].map(
      (step) => `after /POST .nodes.pve2.${kind} /: ${step}`,
    ),
    FAILOVER,
    ...steps,
  ]);
}

for (const kind of KINDS)
  test(`an original (${kind}) that a leftover autostart block has kept stopped starts without a command`, () =>
    playReturn(
      kind,
      '1',
      'cron 8',
      'expect running web on pve1',
      // The runs that delete the unfinished copy and start the original have seen them before that.
      'expect 0 mails of /(pct|qm) (destroy|start)/',
    ));

test('an original with onboot=0 stays stopped when its leftover block is removed', () =>
  playReturn('qemu', '0', 'cron 8', 'expect nothing runs of web'));

test('an original that its owner has stopped since the boot stays stopped when its leftover block is removed', () =>
  playReturn(
    'qemu',
    '1',
    'run pause',
    'wait 10m',
    'start 101 by hand',
    'wait 1m',
    'stop 101 by hand',
    'run unpause',
    'cron 4',
    'expect nothing runs of web',
  ));

test('if the start after the removal of a leftover block fails, the alert has the step', () =>
  playReturn(
    'qemu',
    '1',
    'each start of 101 on pve1 fails with startup failed',
    'cron 10',
    'expect nothing runs of web',
    'expect mail /qm start 101/',
  ));

/** The rollback leaves the block and a copy that it has not started. The owner uses that copy between two runs. */
function playUsedCopy(...steps: string[]): Promise<void> {
  return playHome({}, [
    'cron 2',
    'kill pve1',
    'cron 4',
    'always /DELETE .cluster.ha.resources/ answers 500 got timeout',
    'after /POST .nodes.pve2.lxc /: in 2s: revive pve1',
    'after /POST .nodes.pve2.lxc /: in 2s: hang pve2',
    FAILOVER,
    'no faults',
    'unhang pve2',
    'wait 2m',
    'start 1000101 by hand',
    'wait 1m',
    'stop 1000101 by hand',
    ...steps,
  ]);
}

test('a leftover block keeps the original stopped beside a used copy, until the owner deletes that', () =>
  playUsedCopy(
    'cron 4',
    'expect mail /proxwarden adopt web 1000101/',
    'kill pve1',
    'revive pve1',
    'wait 2m',
    'expect nothing runs of web',
    'destroy 1000101 by hand',
    'cron 3',
    'expect running web on pve1',
  ));

test('a leftover block stays while the task log of the unfinished copy is unreadable', () =>
  playUsedCopy(
    'always /GET .nodes.pve2.tasks/ answers 500 got timeout',
    'cron 3',
    'kill pve1',
    'revive pve1',
    'wait 2m',
    'expect nothing runs of web',
  ));
