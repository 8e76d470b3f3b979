/** Tests outages in which the owner deletes or moves the failed node's configs, or leaves the cluster, before any failover. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { configPath, type GuestKind } from '../../../lib/model/cluster/guest-kind.ts';
import { AUTOMATIC, KINDS, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

const OUTAGE = ['cron', 'kill pve1', 'cron 4'];
const FAILOVER = ['answer yes', 'answer yes', 'run failover --node pve1', 'expect exit 0'];
const NEVER_BOOT = 'expect said /pve1 must never boot with its old installation/';
const MANUAL = {
  more: 'nodes: { pve1: { fence: [manual] }, pve2: { fence: [manual] }, pve3: { fence: [manual] } }',
};
const TWO_NODES: Home = { world: { nodes: [{ name: 'pve1' }, { name: 'pve2' }] } };

const deleteConfigs =
  (node = 'pve1', vmid = 101): StoryStep =>
  ({ lab, rules }) => {
    rules.destroyed({ vmid, node });
    lab.removeConfigs(node);
  };

const moveConfig =
  (from: string, to: string, type: GuestKind = 'lxc', vmid = 101): StoryStep =>
  ({ lab, rules }) => {
    rules.destroyed({ vmid, node: from });
    lab.moveFile(configPath(from, { vmid, type }), configPath(to, { vmid, type }));
  };

for (const kind of KINDS) {
  test(`${kind}: a failover restores a guest whose config was deleted with its node`, () =>
    playHome({ kind }, [
      ...OUTAGE,
      'pvecm delnode pve1',
      deleteConfigs(),
      'cron 3',
      'expect mail /`proxwarden failover --node pve1`/',
      'run failover --node pve1 --yes',
      'expect nothing runs of web',
      ...FAILOVER,
      NEVER_BOOT,
      'cron 2',
      'expect running web on pve2',
      'expect onboot 1000101 on',
      'expect health web healthy',
    ]));

  test(`${kind}: a guest whose config was moved without its disks is failed over, and returns to its vmid`, () =>
    playHome({ kind }, [
      ...OUTAGE,
      moveConfig('pve1', 'pve2', kind),
      'cron 3',
      'expect mail /`proxwarden failover --node pve1`/',
      ...FAILOVER,
      'expect running web on pve2',
      'expect onboot 101 off',
      'expect onboot 1000101 on',
      'cron 3',
      'revive pve1',
      'cron 3',
      'expect mail /`mv .etc.pve.nodes.pve2.\\S+ .etc.pve.nodes.pve1.\\S+` on pve2, then `proxwarden failback web`/',
      'run failback web --original-vmid',
      'expect said /`mv .etc.pve.nodes.pve2/',
      'expect running web on pve2',
      moveConfig('pve2', 'pve1', kind),
      'run failback web --original-vmid',
      'expect running web on pve1',
      'expect onboot 101 on',
      'expect no data destroyed',
    ]));
}

test('with a root shell, the failback is the only step after the return of the node', () =>
  playHome({ more: 'shell: { ssh: {} }' }, [
    ...OUTAGE,
    moveConfig('pve1', 'pve2'),
    ...FAILOVER,
    'cron 3',
    'expect vmid 101 on pve2',
    ({ rules }) => rules.destroyed({ vmid: 101, node: 'pve2' }),
    'revive pve1',
    'cron 8',
    'expect mail /`proxwarden failback /',
    'expect running web on pve2',
    'run failback --node pve1 --original-vmid',
    'expect running web on pve1',
    'expect onboot 101 on',
    'expect no data destroyed',
  ]));

test('a moved config goes back if its node returns before a failover, and nothing is restored', () =>
  playHome({ failover: 'auto: true' }, [
    ...OUTAGE,
    moveConfig('pve1', 'pve2'),
    'cron',
    'revive pve1',
    'cron 8',
    'expect mail /`mv .etc.pve.nodes.pve2.lxc.101.conf .etc.pve.nodes.pve1.lxc.101.conf && pct start 101` on pve1/',
    'run failover web --backup latest --yes',
    'expect said /`mv /',
    'expect copies web 1',
    moveConfig('pve2', 'pve1'),
    'start 101 by hand',
    'cron 3',
    'expect health web healthy',
  ]));

test('the original wins if its node returns during the restore, and gets its onboot back', () =>
  playHome({}, [
    ...OUTAGE,
    moveConfig('pve1', 'pve2'),
    'after /PUT .nodes.pve2.lxc.101.config/: revive pve1',
    '1 times /POST .nodes.pve2.lxc/ waits 20s',
    'run failover --node pve1 --confirm-off pve1 --yes',
    'expect nothing runs of web',
    'cron 8',
    'expect mail /`mv .*pct start 101`/',
    moveConfig('pve2', 'pve1'),
    'start 101 by hand',
    'cron 3',
    'expect onboot 101 on',
  ]));

test('a guest that the owner has restored on another node counts there, even if it is stopped', () =>
  playHome({}, [
    ...OUTAGE,
    deleteConfigs(),
    'cron',
    'api POST /nodes/pve2/lxc vmid=101 ostemplate=BACKUP(101,1) restore=1 storage=local',
    'wait 50s',
    'cron 2',
    'run failover --node pve1 --confirm-off pve1 --yes',
    'expect no vmid 1000101',
    'run status',
    'expect said /CT 101 on pve2/',
  ]));

test('a fence does not make the restore of a deleted config automatic', () =>
  playHome(AUTOMATIC, [
    'cron',
    'kill pve1',
    'wait 20s',
    'run check',
    deleteConfigs(),
    'cron 6',
    'expect nothing runs of web',
    'expect mail /`proxwarden failover --node pve1`/',
    ...FAILOVER,
    NEVER_BOOT,
    'expect running web on pve2',
  ]));

test('a deleted config does not prove that a disconnected node has stopped its guest', () =>
  playHome({ failover: 'proof: offline-accepted' }, [
    'cron',
    'cut pve1',
    'cron 4',
    deleteConfigs(),
    'cron 2',
    'run failover web --yes',
    'expect said /may still run CT 101 without its config/',
    'expect no vmid 1000101',
  ]));

test('a guest that was deleted just before the outage stays deleted', () =>
  playHome(AUTOMATIC, [
    'cron',
    'stop 101 by hand',
    'destroy 101 by hand',
    'kill pve1',
    'cron 6',
    'run failover --node pve1 --confirm-off pve1 --yes',
    'expect nothing runs of web',
  ]));

test('a guest that was deleted right after an earlier outage stays deleted', () =>
  playHome({}, [
    ...OUTAGE,
    'revive pve1',
    'wait 50s',
    'stop 101 by hand',
    'destroy 101 by hand',
    ...OUTAGE,
    'run failover --node pve1 --confirm-off pve1 --yes',
    'expect nothing runs of web',
  ]));

test('a deleted config is still restored on request once the node is installed again', () =>
  playHome({ failover: 'auto: true' }, [
    ...OUTAGE,
    'pvecm delnode pve1',
    deleteConfigs(),
    'pvecm add pve1',
    'revive pve1',
    'cron 8',
    'expect nothing runs of web',
    'expect mail /`proxwarden failover web`/',
    'run failover web --yes',
    'expect running web on pve2',
    'cron 2',
    'run failback web --original-vmid',
    'expect vmid 101 on pve1',
  ]));

for (const [what, change] of [
  ['deleted', deleteConfigs('pve2', 1_000_101)],
  ['moved', moveConfig('pve2', 'pve3', 'lxc', 1_000_101)],
] as const)
  test(`a copy whose config was ${what} is restored from its own backup`, () =>
    playHome(MANUAL, [
      'cron',
      'run failover web --planned --yes',
      'cron',
      'kill pve2',
      'cron 4',
      change,
      'cron 2',
      'run failover --node pve2 --confirm-off pve2 --yes',
      'expect restored BACKUP(1000101,1)',
      'expect running web on pve3',
      'cron 2',
      'expect health web healthy',
    ]));

test('a failover without a config is resumed after a crash', () =>
  playHome({}, [
    ...OUTAGE,
    deleteConfigs(),
    'after /POST .nodes.pve2.lxc/: runner dies',
    'run failover --node pve1 --confirm-off pve1 --yes',
    'cron 4',
    'expect running web on pve2',
  ]));

test('the other node is still down once the survivor is stand-alone, and its failover needs a request', () =>
  playHome({ ...TWO_NODES, failover: 'auto: true' }, [
    ...OUTAGE,
    ({ lab }) => lab.dissolveCluster('pve2', 'pve1'),
    'run fence confirm pve1',
    'cron 4',
    'expect nothing runs of web',
    'expect mail /`proxwarden failover --node pve1`/',
    ...FAILOVER,
    NEVER_BOOT,
    'expect running web on pve2',
    'cron 2',
    'expect health web healthy',
  ]));

test('the step for a moved config is mailed if its node returns right after the failover', () =>
  playHome({}, [
    ...OUTAGE,
    moveConfig('pve1', 'pve2'),
    'cron',
    ...FAILOVER,
    'revive pve1',
    'wait 1m',
    'cron 8',
    'expect mail /`mv .etc.pve.nodes.pve2.\\S+ .etc.pve.nodes.pve1.\\S+` on pve2, then `proxwarden failback web`/',
  ]));

for (const [what, change, step] of [
  [
    'moved',
    moveConfig('pve1', 'pve2'),
    '`mv .etc.pve.nodes.pve2.lxc.101.conf .etc.pve.nodes.pve1.lxc.101.conf`',
  ],
  ['deleted', deleteConfigs(), '[Pp]ut its config back'],
] as const)
  test(`nobody is told to stop the only copy, which has kept running while its config was ${what}`, () =>
    playHome({}, [
      'cron',
      'cut pve1',
      'cron 4',
      change,
      'cron',
      'mend pve1',
      'cron 5',
      'expect not said /in addition to/',
      `expect 1 mails of /${step}/`,
    ]));

test('a copy whose config was deleted during the outage can be forgotten, but no other', () =>
  playHome(MANUAL, [
    'cron',
    'run failover web --planned --yes',
    'cron',
    'kill pve2',
    'cron 2',
    'run ack web --forget-copy',
    'expect said /still existed at the last poll/',
    deleteConfigs('pve2', 1_000_101),
    'cron',
    'run ack web --forget-copy',
    'expect said /is no longer tracked/',
    'cron 2',
    'run status',
    'expect said /CT 101 on pve1/',
  ]));

for (const node of ['pve1', 'pve2'])
  test(`no config is moved back while the tasks of ${node} cannot be read`, () =>
    playHome({}, [
      ...OUTAGE,
      moveConfig('pve1', 'pve2'),
      'cron',
      `always /GET .nodes.${node}.tasks/ answers 500 unreadable`,
      'revive pve1',
      'cron 12',
      'expect mail /task logs of pve1 and pve2/',
      'expect 0 mails of /`mv /',
    ]));

test('with same-vmid, a guest whose config was deleted is failed over once it may get a new vmid', () =>
  playHome({ failover: 'identity: same-vmid', more: 'shell: { ssh: { user: root } }' }, [
    ...OUTAGE,
    'pvecm delnode pve1',
    deleteConfigs(),
    'cron 3',
    (stage) => {
      const text = readFileSync(join(stage.folder, 'inventory', 'home.yaml'), 'utf8');
      stage.inventory(text.replace('same-vmid', 'new-vmid'));
    },
    'cron',
    ...FAILOVER,
    'expect running web on pve2',
  ]));

test('no backup is restored unasked if the node with the moved config fails after the disks are back', () =>
  playHome(AUTOMATIC, [
    'cron',
    'kill pve1',
    'cron',
    moveConfig('pve1', 'pve3'),
    'cron 2',
    'revive pve1',
    'cron 3',
    'kill pve3',
    'cron 6',
    'expect nothing runs of web',
    'expect mail /pve3 is powered off[^]*mv \\S+pve3\\S+101.conf/',
    'run failover web --yes',
    'expect running web on pve2',
  ]));
