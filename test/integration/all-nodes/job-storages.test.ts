/** Backup jobs whose storage a node lacks, or that fill a system disk. */

import { test } from 'node:test';
import { clusterOf } from './cluster.ts';

const LOCAL = { id: 'local', content: ['rootdir', 'backup'] };

test('a job counts only on the nodes that have its storage', async (t) => {
  const storages = [LOCAL, { id: 'nas', content: ['backup'], shared: true, nodes: ['pve1', 'pve3'] }];
  const play = await clusterOf(t, 3, { world: { storages, backups: [] } });
  await play('as pve1', 'run doctor', 'expect said /fails on pve2, which does not have the storage nas/');
  await play('expect not said /fails on pve1/');
});

test('doctor names a job without retention on a system disk, and its command settles that', async (t) => {
  const storages = [LOCAL, { id: 'nas', content: ['backup'], shared: true }];
  const jobs = ['nas', 'local'].map((storage) => ({ id: `to-${storage}`, storage }));
  const play = await clusterOf(t, 2, { world: { storages, jobs } });
  await play(
    'as pve1',
    'run doctor',
    'expect said /pvesh set .cluster.backup.to-local --prune-backups keep-last=2/',
  );
  await play(
    'api PUT /cluster/backup/to-local prune-backups=keep-last=2',
    'expect no finding backup-job-keeps-all',
  );
});
