/** Storages for `backup.copy` on a share that is not marked as shared, and in directories of other users. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { LOCAL, LVM, nodeHome, PHONE } from '../cli/init-node-stage.ts';
import { clusterOf, type Play } from './cluster.ts';

const NODES = ['pve1', 'pve2'];

/** Both storages have one path, as release 0.3.0 has created them. */
function equalPaths(t: TestContext, from: string, isShare = true): Promise<Play> {
  const share = { content: ['backup'], unmarked: isShare };
  const own = NODES.map((node) => ({
    ...share,
    id: `proxwarden-${node}`,
    path: '/mnt/nas/proxwarden',
    nodes: [node],
    ...(isShare ? { export: 'below' } : {}),
  }));
  return clusterOf(t, 2, {
    storage: `[proxwarden-pve1, proxwarden-pve2], copy: { from: ${from} }`,
    world: {
      storages: [
        { id: 'local', content: ['rootdir', 'backup'] },
        { ...share, id: 'nas', path: '/mnt/nas' },
        ...own,
      ],
      backups: [101, 102].map((vmid) => ({ vmid, storage: from, age: '1h' })),
      jobs: [{ id: 'nightly', storage: from }],
    },
  });
}

for (const [from, command] of [
  ['nas', 'pvesm set nas --shared 1`'],
  ['local', 'pvesm set proxwarden-pve. --shared 1 --delete nodes'],
] as const)
  test(`one directory loses no archive, and its alert names a share (job on ${from})`, async (t) => {
    const play = await equalPaths(t, from);
    await play(2, 'as pve1', 'run backup web', 'expect exit 0', 3, 'wait 7h', 2);
    await play('expect 2 archives of 101 on proxwarden-pve2', 'expect 0 calls of /DELETE/');
    await play(`expect 1 mails of /${command}[^]*same directory/`, 'expect 0 mails of /Resolved/');
    await play('kill pve1', 3, 'as pve2', 'answer yes', 'run failover --node pve1');
    // The archive of the job is an hour older.
    await play('expect running web on pve2', 'expect said /proxwarden-pve2:\\S+, 7 h \\d+ min old/');
  });

test('equal paths on separate disks are pruned, but only after the test', async (t) => {
  const play = await equalPaths(t, 'local', false);
  await play('as pve1', 'run backup web', 'copying broken', 2, 'expect 1 archives of 101 on proxwarden-pve1');
  await play('copying well', 'wait 7h', 2, 'expect 0 archives of 101 on proxwarden-pve1', 'expect no mail');
});

test('init gives each node its own path, and none that another user can replace', async (t) => {
  const data = { id: 'data', path: '/mnt/data', content: ['backup'], foreignOwner: true };
  const { run, stage } = await nodeHome(t, {
    nodes: NODES,
    storages: [LOCAL, LVM, data],
    jobs: [{ id: 'nightly', storage: 'data' }],
    backups: [101, 102].map((vmid) => ({ vmid, storage: 'data', age: '4h' })),
  });
  assert.match((await run('init', PHONE)).text, /2 of 2 guests are ready/);
  await stage.command(['check-and-failover']);
  assert.match((await run('status')).text, /2 of 2 guests are protected/);
  const created = stage.labs.calls.filter((call) => /^POST \S*\/storage /.test(call)).join('\n');
  for (const node of NODES) assert.match(created, new RegExp(`path=/var/lib/local/proxwarden-${node}\\b`));
});
