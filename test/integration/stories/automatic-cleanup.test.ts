/** Tests when `cleanup: 7d` must keep an original that a move has stopped and backed up, and when it must not. */

import { test } from 'node:test';
import { playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

const ENTRY = "checks: [http: 'http://10.0.0.101/'], cleanup: 7d";
const MOVE = ['cron', 'run failover web --planned --to pve2', 'expect exit 0', 'cron'];
const WEEK = ['wait 170h', 'run backup web', 'cron'];
const [KEPT, DELETED] = ['expect vmid 101 on pve1', 'expect no vmid 101'];

test('a host whose clock is ahead deletes nothing, and cleans up on time once it is right', () =>
  playHome({ entry: ENTRY }, [
    ...MOVE,
    'clock +30d',
    'cron 3',
    KEPT,
    'run cleanup web --yes web',
    'expect said /clock of the ProxWarden host is 30 d\\w* ahead/',
    KEPT,
    'clock -30d',
    ...WEEK,
    DELETED,
  ]));

test('`cleanup --now` needs no clock', () =>
  playHome({ entry: ENTRY }, [...MOVE, 'clock +30d', 'cron', 'run cleanup web --now --yes web', DELETED]));

for (const skew of ['+5h', '-5h'])
  test(`\`backup prune\` makes room while the clock is off by ${skew}`, () =>
    playHome(
      { entry: `${ENTRY}, backup: { storage: nas, keep: { last: 2, daily: 0, weekly: 0, monthly: 0 } }` },
      [
        'cron',
        `clock ${skew}`,
        ...[1, 2, 3].flatMap(() => ['wait 1h', 'run backup web']),
        'expect 4 archives of 101 on nas',
        'run backup prune web',
        'expect exit 0',
        'expect 3 archives of 101 on nas',
      ],
    ));

test('an age that no node can confirm deletes nothing', () =>
  playHome({ entry: ENTRY }, [...MOVE, 'always /GET .nodes.pve..time/ answers 500 busy', ...WEEK, KEPT]));

test('a host that was off for a week cleans up, also with a clock that is minutes ahead', () =>
  playHome({ entry: ENTRY }, [
    ...MOVE,
    'wait 167h',
    'run backup web',
    'wait 2h',
    'clock +10m',
    'cron',
    DELETED,
  ]));

const SHELL = 'shell: { ssh: { user: root } }';

function withBackupServer(more: string): Home {
  const storages = [
    { id: 'local', content: ['rootdir', 'images'] },
    { id: 'nas', type: 'pbs', content: ['backup'], shared: true },
  ];
  return { entry: ENTRY, more, world: { storages } };
}

const excludeFiles: StoryStep = ({ lab }) => {
  for (const disk of lab.storages.disks) disk.content = { ...disk.content, pxarexclude: '/srv/.pxarexclude' };
};

test('a container with a .pxarexclude stays until its loss is accepted by name', () =>
  playHome(withBackupServer(SHELL), [
    excludeFiles,
    ...MOVE,
    ...WEEK,
    KEPT,
    'expect mail /\\/srv\\/.pxarexclude/',
    'run cleanup web --yes web',
    'expect said /--accept-loss pxarexclude/',
    KEPT,
    'run cleanup web --vmid 101 --accept-loss pxarexclude --yes web',
    DELETED,
  ]));

test('a failback does not overwrite it either', () =>
  playHome(withBackupServer(SHELL), [
    excludeFiles,
    ...MOVE,
    'run failback web --original-vmid',
    'expect said /--accept-loss pxarexclude/',
    'expect exit 4',
    KEPT,
    'run failback web --accept-loss pxarexclude',
    'expect exit 0',
    'expect running web on pve1',
    'expect onboot 101 on',
  ]));

test('without a root shell to search it, the container stays, the owner is told once, and `cleanup` deletes it', () =>
  playHome(withBackupServer(''), [
    ...MOVE,
    ...WEEK,
    KEPT,
    'wait 31d',
    ...WEEK,
    'expect 1 mails of /pxarexclude/',
    'run cleanup web --yes web',
    'expect said /deleting CT 101 on pve1 destroys .*pxarexclude/',
    DELETED,
  ]));

test('a container without a .pxarexclude is deleted', () =>
  playHome(withBackupServer(SHELL), [...MOVE, ...WEEK, DELETED]));

test('a .pxarexclude omits nothing from an archive file', () =>
  playHome({ entry: ENTRY, more: SHELL }, [excludeFiles, ...MOVE, ...WEEK, DELETED]));

test('a VM on a backup server is deleted without a search', () =>
  playHome({ ...withBackupServer(''), kind: 'qemu' }, [...MOVE, ...WEEK, DELETED]));
