/** One node has lost the mount of a directory that is marked as shared, and sees the directory below it. */

import { test } from 'node:test';
import { clusterOf } from './cluster.ts';

for (const [size, outcome] of [
  [3, 'by-hand'],
  [2, 'stays-down'],
] as const)
  test(`the guest of another node is in danger only without a further target (${size} nodes)`, async (t) => {
    const storages = [
      { id: 'local', content: ['rootdir'] },
      { id: 'nas', content: ['backup'], shared: true, unmountedOn: ['pve1'] },
    ];
    const play = await clusterOf(t, size, { world: { storages } });
    await play('as pve2', 'expect audit web stays-down', `expect audit db ${outcome}`);
    if (size === 2) return;
    await play('run doctor', 'expect said /not active on pve1[^;]*; web needs it there/');
    await play(
      'kill pve2',
      3,
      'as pve3',
      'answer yes',
      'run failover --node pve2',
      'expect running db on pve3',
    );
  });
