import assert from 'node:assert/strict';
import { test } from 'node:test';
import { busyGraceLeftMs, updateActivity, usualWriteRateOf } from '../../../../lib/decide/health/activity.ts';
import { fullDiskOf } from '../../../../lib/decide/health/full-disk.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import type { GuestState } from '../../../../lib/model/state/state.ts';
import { configOf, copyOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const current = copyOf({ node: 'pve1', vmid: 101 });
const GIB = 1024 ** 3;

function onZfs(w: World, bytes: number): World {
  for (const storage of w.view.storages) Object.assign(storage, { storage: 'tank', type: 'zfspool' });
  const source = 'tank:subvol-101-disk-0';
  const mounts = [
    { key: 'rootfs', kind: 'volume' as const, source, path: '/', bytes, backup: true, options: {} },
  ];
  return w.changeDetail('pve1', 101, { config: configOf({ mounts }) });
}

/** Rates are in MB/s, and times in minutes. */
interface Load {
  readonly reads?: number;
  readonly readsFor?: number;
  readonly writes?: number;
  readonly wroteBefore?: number;
  readonly cpuCores?: number;
  readonly memoryPercent?: number;
  readonly uptime?: number;
  readonly isZfs?: true;
  readonly record?: Partial<GuestState>;
}

/** The time that the guest gets after two minutes of failure, rounded up to a quarter of an hour. */
function patience(load: Load): number {
  const {
    reads = 0,
    readsFor = 2,
    writes = 0,
    wroteBefore = 0,
    cpuCores = 0,
    memoryPercent = 50,
    uptime = 600,
  } = load;
  const w = world().changeDetail('pve1', 101, { startedAt: NOW - uptime * MINUTE });
  if (load.isZfs === true) onZfs(w, GIB);
  const record: GuestState = { ...emptyGuestState(), firstFailureAt: NOW, ...load.record };
  for (const minute of [0, 1, 2]) {
    const writtenBytes = (wroteBefore * uptime + writes * minute) * 60e6;
    const ioBytes = writtenBytes + reads * Math.min(minute, readsFor) * 60e6;
    Object.assign(w.view.guests[0] ?? {}, {
      writtenBytes,
      ioBytes,
      cpuCores,
      memUsed: memoryPercent,
      memMax: 100,
    });
    record.usualWriteRate = usualWriteRateOf(record, current, w.observation, NOW + minute * MINUTE);
    record.activity = updateActivity(record, current, w.observation, NOW + minute * MINUTE);
  }
  return Math.ceil(busyGraceLeftMs(w.container(), record, NOW + 2 * MINUTE) / (15 * MINUTE)) * 15;
}

const OWN_START = { uptime: 0, record: { restartedAt: NOW - 3 * MINUTE, ownStartAt: NOW } };

for (const [title, load, minutes] of [
  ['is idle', {}, 0],
  ['only reads', { reads: 150 }, 15],
  ['writes', { writes: 3 }, 60],
  ['writes as it always does', { writes: 3, wroteBefore: 3 }, 15],
  ['writes twice as much as usual', { writes: 6, wroteBefore: 3 }, 60],
  ['has written since a recent boot', { writes: 3, wroteBefore: 3, uptime: 20 }, 60],
  ['writes as it did before a recent boot', { writes: 3, uptime: 20, record: { usualWriteRate: 3e6 } }, 15],
  ['boots after our start', { ...OWN_START, reads: 15, readsFor: 1 }, 0],
  ['boots after its owner’s start', { uptime: 0, reads: 15, readsFor: 1 }, 15],
  ['checks its disk after our start', { ...OWN_START, reads: 15 }, 15],
  ['updates after our start', { ...OWN_START, writes: 3 }, 60],
  ['computes', { cpuCores: 1 }, 15],
  ['computes on ZFS', { cpuCores: 1, isZfs: true }, 60],
  ['pages on ZFS', { cpuCores: 1, isZfs: true, memoryPercent: 98 }, 15],
] as const)
  test(`a failing guest that ${title} gets ${minutes} minutes`, () => assert.equal(patience(load), minutes));

for (const [limit, isFull] of [
  [GIB, true],
  [8 * GIB, false],
  [0, false],
] as const)
  test(`a dataset of 1 GiB without free space, and with a limit of ${limit}, has a full ${isFull ? 'disk' : 'pool'}`, () => {
    const w = onZfs(world(), limit);
    Object.assign(w.view.guests[0] ?? {}, { diskSize: GIB, diskUsed: GIB });
    assert.equal(fullDiskOf(w.observation, current) !== null, isFull);
  });

for (const [known, expected] of [
  [undefined, 3e6],
  [1e6, 1e6],
])
  test(`a healthy guest's average writes are ${known === undefined ? 'recorded' : 'not renewed by each poll'}`, () => {
    const w = world().changeDetail('pve1', 101, { startedAt: NOW - 600 * MINUTE });
    Object.assign(w.view.guests[0] ?? {}, { writtenBytes: 3 * 600 * 60e6 });
    const record = { ...emptyGuestState(), usualWriteRate: known };
    assert.equal(usualWriteRateOf(record, current, w.observation, NOW), expected);
  });
