/** A failback that goes wrong leaves a running guest, and advice that works. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Storages } from '../../../lib/lab/storage/storage.ts';
import { TaskFailure } from '../../../lib/lab/tasks.ts';
import { AUTOMATIC, playHome } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const AWAY = ['cron 2', 'run failover web --planned --to pve2 --yes', 'cron 2'];
const onAll = (verb: string): string[] => ['pve1', 'pve2', 'pve3'].map((node) => `${verb} ${node}`);
const blackoutAfter = (seconds: number): string[] => [
  ...AWAY,
  'run failback web --yes',
  `wait ${seconds}s`,
  ...onAll('kill'),
  'wait 5m',
  ...onAll('revive'),
  'wait 2m',
  'cron 5',
];

test('after a blackout that undoes a failback, the previous copy keeps serving and can be adopted', () =>
  playHome(AUTOMATIC, [
    ...blackoutAfter(2),
    'expect running web on pve2',
    'expect mail /`proxwarden adopt web 1000101`/',
    'run adopt web 1000101 --yes',
    'expect exit 0',
    'cron 3',
    'expect health web healthy',
    'expect 1 calls of /1000101.status.(stop|shutdown)/',
  ]));

test('after a later blackout, the guest runs at home', () =>
  playHome(AUTOMATIC, [...blackoutAfter(62), 'expect running web on pve1', 'expect health web healthy']));

test('after a blackout that undoes the failback of a VM, it serves again', () =>
  playHome({ ...AUTOMATIC, kind: 'qemu' }, [...blackoutAfter(2), 'cron 3', 'expect answers web']));

const OLD_DISK = 'local:101/vm-101-disk-0.raw';
const NAMES_DISK = 'said /pvesm free local:101.vm-101-disk-0.raw/';
const hasOldDisk = ({ lab }: Stage): boolean => lab.storages.disks.some(({ volid }) => volid === OLD_DISK);

for (const isFreed of [false, true])
  test(`a restore that cannot allocate its disk names the old one, and cleanup ${isFreed ? 'spares its successor' : 'does too'}`, (t) =>
    playHome(AUTOMATIC, [
      ...AWAY,
      () =>
        void t.mock.method(Storages.prototype, 'nextVolid', () => {
          throw new TaskFailure('unable to restore CT 101 - disk image already exists');
        }),
      'run failback web --yes',
      'expect exit 1',
      `expect ${NAMES_DISK}`,
      'expect no vmid 101',
      'expect running web on pve2',
      (stage) => {
        assert.ok(hasOldDisk(stage));
        t.mock.restoreAll();
        const { disks } = stage.lab.storages;
        if (isFreed)
          disks.splice(
            disks.findIndex(({ volid }) => volid === OLD_DISK),
            1,
          );
      },
      'run failback web --yes',
      'expect vmid 101 on pve1',
      'run cleanup web --now --yes web',
      'expect exit 0',
      `expect ${isFreed ? 'not ' : ''}${NAMES_DISK}`,
    ]));

test('a restore that fails after it has deleted the old disk names none', () =>
  playHome(AUTOMATIC, [
    ...AWAY,
    'pve1 reads archives wrongly',
    'run failback web --yes',
    (stage) => assert.ok(!hasOldDisk(stage)),
    `expect not ${NAMES_DISK}`,
  ]));

for (const isFull of [true, false])
  test(`cleanup ${isFull ? 'needs no new backup that cannot fit' : 'needs a new backup that would fit'} beside the kept archive`, () =>
    playHome(AUTOMATIC, [
      'cron 2',
      'kill pve1',
      'cron 5',
      'plug pve1 on',
      'wait 2m',
      'cron 2',
      `after /POST .*lxc.101.status.start/: ${isFull ? 'fill nas' : 'each dump of 101 fails with broken pipe'}`,
      'run failback web --original-vmid --yes',
      'expect running web on pve1',
      'wait 3d',
      'run cleanup web --now --backups --yes web',
      `expect copies web ${isFull ? 1 : 2}`,
      ({ lab }) => assert.ok(lab.storages.archives.some((each) => each.vmid === 1_000_101 && each.protected)),
    ]));
