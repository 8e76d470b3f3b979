/** A confirmed failover whose only target stops responding has no other node to try, so its command keeps waiting. */

import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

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

for (const [kind, onboot] of [
  ['lxc', '1'],
  ['qemu', '1'],
  ['qemu', '0'],
] as const)
  test(`an original (${kind}) that returns while its copy's node hangs obeys its onboot=${onboot}`, () =>
    playHome({ kind, config: { onboot }, world: { nodes: ['pve1', 'pve2'], qdevice: true } }, [
      'cron 2',
      'kill pve1',
      'cron 4',
      ...['hang pve2', 'in 4m: revive pve1', 'in 8m: unhang pve2'].map(
        (step) => `after /POST .nodes.pve2.${kind} /: ${step}`,
      ),
      FAILOVER,
      'cron 6',
      onboot === '1' ? 'expect running web on pve1' : 'expect nothing runs of web',
      // The run that deletes the unfinished copy has seen it before.
      'expect 0 mails of /destroy/',
    ]));
