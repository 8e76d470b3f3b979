import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assess } from '../../../../lib/decide/decide.ts';
import { fullDiskOf } from '../../../../lib/decide/health/full-disk.ts';
import { readSnapshots } from '../../../../lib/observe/cluster/snapshots.ts';
import { copyOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const current = copyOf({ node: 'pve1', vmid: 101 });

// The shares at which ext4, created as Proxmox VE does, had no space left for a service.
for (const [gib, percent] of [
  [0.25, 92.7],
  [1, 93.1],
  [2, 93.92],
  [4, 94.41],
  [8, 94.47],
  [100, 94.51],
] as const)
  test(`a root disk of ${gib} GiB is full at ${percent}%, and not a percent earlier`, () => {
    const diskSize = gib * 1024 ** 3;
    const isFull = (used: number): boolean => {
      const w = world();
      Object.assign(w.view.guests[0] ?? {}, { diskSize, diskUsed: (diskSize * used) / 100 });
      return fullDiskOf(w.observation, current) !== null;
    };
    assert.deepEqual([isFull(percent), isFull(percent - 1)], [true, false]);
  });

// The cluster's list lags behind while a rollback starts the guest.
for (const listed of ['running', 'stopped', 'unknown'])
  for (const status of ['running', 'stopped'] as const)
    test(`a snapshot holds only a running guest: ${status}, and listed as ${listed}`, async () => {
      const w = world()
        .answers('dns', 'refused')
        .failed()
        .entry('dns', { failover: { restart: 0 } });
      if (status === 'stopped') w.stops('pve1', 101);
      Object.assign(w.view.guests[0] ?? {}, { status: listed });
      const snapshots = () =>
        Promise.resolve([{ name: 'before', at: NOW - 10 * MINUTE, isUnfinished: false }]);
      const assessments = assess(w.inventory, w.observation, w.state);
      Object.assign(
        w.view,
        await readSnapshots(w.view, assessments, w.state, { api: { inspect: { snapshots } } }),
      );
      assert.equal(w.decides().kind === 'failover', status === 'stopped');
    });
