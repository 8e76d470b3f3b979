/** Two nodes that keep each other's backups: many nights, copies that fail, and interruptions of a copy. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { clusterOf, type Play } from './cluster.ts';

const COPIED = '1 archives of 101 on proxwarden-pve2';
const CLEAN = 'expect no partial file on proxwarden-pve2 of pve2';

/** The archive of web takes two minutes to copy, and those of the job's last run are `age` old. */
function keepers(
  t: TestContext,
  { age = '1h', usedMiB = 10_000, size = 2, sizeMiB = 100_000, throughputMiB = 5000 } = {},
): Promise<Play> {
  const own = ['pve1', 'pve2', 'pve3'].slice(0, size).map((node) => ({
    id: `proxwarden-${node}`,
    path: '/var/lib/local/proxwarden',
    content: ['backup'],
    nodes: [node],
    sizeMiB,
  }));
  return clusterOf(t, size, {
    storage: `[${own.map(({ id }) => id).join(', ')}], copy: { from: local }`,
    world: {
      throughputMiB,
      storages: [{ id: 'local', content: ['rootdir', 'backup'], sizeMiB }, ...own],
      containers: [
        { vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'], diskMiB: 20_000, usedMiB },
        { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] },
      ],
      backups: [101, 102].map((vmid) => ({ vmid, storage: 'local', age })),
      jobs: [{ id: 'nightly', storage: 'local', prune: { 'keep-last': 2 } }],
    },
  });
}

test('after many nights a keeper has two archives of each guest, and those that are protected or not ours', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(1, `expect ${COPIED}`);
  const [first] = play.stage.lab.storages.archives.filter(({ storage }) => storage === 'proxwarden-pve2');
  assert.ok(first !== undefined);
  first.protected = true;
  await play('back up 102 on proxwarden-pve2');
  for (let night = 0; night < 5; night += 1)
    await play('wait 1h', 'back up 101 on local', 'back up 102 on local', 2);
  await play('expect 3 archives of 101 on proxwarden-pve2', 'expect 1 archives of 102 on proxwarden-pve2');
  await play('expect 2 archives on proxwarden-pve1', 'expect 12 archives on local', CLEAN, 'expect no mail');
});

for (const skew of ['+5h', '-5h'])
  test(`a keeper keeps making room while its clock is off by ${skew}`, async (t) => {
    const play = await keepers(t, { usedMiB: 50 });
    await play(`clock ${skew}`);
    for (let night = 0; night < 3; night += 1) await play('wait 1h', 'back up 101 on local', 2);
    const timesOn = (id: string): number[] =>
      play.stage.lab.storages.archives
        .flatMap(({ storage, vmid, at }) => (storage === id && vmid === 101 ? at : []))
        .toSorted((a, b) => b - a);
    assert.deepEqual(timesOn('proxwarden-pve2'), timesOn('local').slice(0, 2));
  });

for (const fault of ['broken', 'stuck'])
  test(`a copy whose link is ${fault} is retried, and reported before the last good one is too old`, async (t) => {
    const play = await keepers(t, { age: '47h', usedMiB: 50 });
    await play(
      1,
      'wait 40m',
      `copying ${fault}`,
      'back up 101 on local',
      fault === 'stuck' ? 7 : 2,
      'wait 5m',
      2,
    );
    await play(`expect ${COPIED}`, 'expect subjects backup of web is not copied');
    await play(
      'copying well',
      'wait 10m',
      2,
      'wait 5m',
      2,
      'expect 2 archives of 101 on proxwarden-pve2',
      CLEAN,
    );
    await play('expect subjects Resolved: the problem with web is gone');
  });

test('a failover in mid-copy restores the archive that has arrived, and states its age', async (t) => {
  const play = await keepers(t);
  await play(2, 'back up 101 on local', 1, 'wait 20s', 'expect a partial file on proxwarden-pve2 of pve2');
  await play(
    'kill pve1',
    3,
    'as pve2',
    'answer yes',
    'run failover --node pve1',
    'expect running web on pve2',
  );
  await play('expect said /proxwarden-pve2:\\S+, 1 h \\d+ min old; data written/', 1, CLEAN);
});

test('a keeper that is down, or still catching up, causes no advice to back up or to stop a job', async (t) => {
  const play = await keepers(t, { throughputMiB: 300 });
  await play('wait 2m', 'kill pve1', 3, 'as pve2', 'answer yes', 'run failover --node pve1');
  await play('expect no finding backup-missing', 'api POST /nodes/pve2/vzdump vmid=1000101 storage=local');
  await play('run backup db', 'expect exit 0', 'wait 24h', 'copying stuck', 'revive pve1', 4);
  await play('expect 0 mails of /has not yet arrived|proxwarden backup/', 'wait 2h', 1);
  await play('expect 1 mails of /has not yet arrived/', 'expect 0 mails of /proxwarden backup/');
});

test('a job that runs during a copy, and a migration, are followed without a command', async (t) => {
  const play = await keepers(t);
  await play('back up 101 on local', 5, 'expect 2 archives of 101 on proxwarden-pve2');
  await play('migrate 101 to pve2', 4, 'expect 1 archives of 101 on proxwarden-pve1');
  await play('expect 0 archives on proxwarden-pve2', 'as pve1', 'expect audit web by-hand', 'expect no mail');
});

test('a third node replaces a keeper that is down, and ends its alert', async (t) => {
  const play = await keepers(t, { age: '2870m', usedMiB: 50, size: 3 });
  await play('copying broken', 'back up 101 on local', 3, 'expect subjects backup of web is not copied');
  await play('copying well', 'kill pve2', 3, 'expect 1 archives of 101 on proxwarden-pve3');
  await play('as pve1', 'expect no finding backup-not-copied');
});

test('nodes that prune the same guest at once do not fail their runs', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(
    'back up 101 on local',
    1,
    'as pve1',
    'run backup web',
    '9 times /DELETE .*content/ waits 4s',
    1,
  );
  assert.doesNotMatch(play.stage.log.recent(), /being executed|exit +75/);
  await play(
    'wait 5m',
    1,
    'expect 0 archives of 101 on proxwarden-pve1',
    'expect 2 archives on proxwarden-pve2',
  );
});

// web has 10 GB of the same disk, its archive 6 GB, and the reserve is 5 GiB.
test('a backup is refused if only the reserve is left, and the refusal names what can go', async (t) => {
  const play = await keepers(t, { sizeMiB: 28_000 });
  await play(2, 'back up 101 on local', 'as pve1', 'run backup web');
  await play(
    String.raw`expect said /does not fit on proxwarden-pve1[^]*free [\d.]+ GiB on pve1.*pvesm free local:\S+101/`,
  );
  await play('expect 0 calls of /vzdump/');
});

for (const node of ['pve1', 'pve2'])
  test(`a power cut of ${node} in mid-copy leaves no archive, and the copy is repeated`, async (t) => {
    const play = await keepers(t);
    await play('wait 20s', 'expect a partial file on proxwarden-pve2 of pve2', `kill ${node}`, 'wait 1m');
    await play('expect 0 archives on proxwarden-pve2', `revive ${node}`, 'wait 1m', 1);
    // Another new archive must not postpone the next attempt.
    await play('back up 102 on proxwarden-pve2', 2, 'wait 2m');
    await play(`expect ${COPIED}`, CLEAN);
  });

test('a move whose process is killed in mid-copy is resumed, and loses nothing', async (t) => {
  const play = await keepers(t);
  await play(
    'as pve1',
    'after /SHELL copy-archive/: runner dies',
    'run failover web --planned --yes',
    'expect exit killed',
  );
  await play(5, 'expect running web on pve2', 'expect answers web', 'expect no data destroyed', CLEAN);
});

test('a move is rolled back if its target fails in mid-copy', async (t) => {
  const play = await keepers(t);
  await play(
    'as pve1',
    'after /SHELL copy-archive/: in 30s: kill pve2',
    'run failover web --planned --yes',
    3,
  );
  await play(
    'answer yes',
    'run failover --node pve2',
    'expect running web on pve1',
    'expect running db on pve1',
  );
});

test('if the source of a move fails in mid-copy, the failover states the data loss before and after', async (t) => {
  const play = await keepers(t);
  await play(
    4,
    `expect ${COPIED}`,
    'as pve2',
    'after /SHELL copy-archive/: in 30s: kill pve1',
    'run failover web --planned --yes',
    3,
  );
  await play(
    'answer no',
    'run failover --node pve1',
    'expect said /web: .*1 h.* old; data written since then is lost/',
  );
  await play('answer yes', 'run failover --node pve1', 'expect running web on pve2', 1);
  await play('expect mail /web is up again.*The changes since .*[(]1 h/');
});

for (const [how, steps] of [
  [
    'still runs',
    ['after /SHELL copy-archive/: in 20s: start 101 by hand', 'run failover web --planned --yes'],
  ],
  [
    'was stopped again',
    [
      'after /SHELL copy-archive/: runner dies',
      'run failover web --planned --yes',
      'start 101 by hand',
      'stop 101 by hand',
      3,
    ],
  ],
] as const)
  test(`a move is cancelled if its source was started in mid-copy, and ${how}`, async (t) => {
    const play = await keepers(t);
    await play('as pve1', ...steps, 'expect copies web 1');
    assert.match(play.stage.finish(), /was started after its backup/);
  });

test('a move is refused before the stop without SSH, and rolled back if its copy fails', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(
    1,
    'as pve1',
    'copying broken',
    'run failover web --planned --yes',
    'expect said /was not stopped/',
  );
  await play('expect 0 calls of /shutdown/', 'copying stuck', 'run failover web --planned --yes');
  await play('expect said /no data arrived/', 'expect running web on pve1', 'expect answers web', CLEAN);
});

test('a manual backup is copied at once, and cleanup names the archives of a deleted guest', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(1, 'as pve1', 'run backup web', 'expect exit 0', 'expect 2 archives of 101 on proxwarden-pve2');
  await play('stop 102 by hand', 'destroy 102 by hand', 'run cleanup web');
  await play('expect said /pvesm free proxwarden-pve1:\\S+102/', 'expect not said /pvesm free \\S+101/');
  await play('expect not said /pvesm free local:/');
});

test('cleanup names what the job has left of a deleted copy', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(
    'as pve1',
    'run failover web --planned --yes',
    'back up 1000101 on local',
    'run failback web --yes',
  );
  await play('run cleanup web --now --yes web', 'expect said /pvesm free local:\\S+1000101\\S+ on pve2/');
});

test('after a failback, audit and drill count on the backup of the move, and cleanup names the archive that it releases', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(1, 'kill pve1', 3, 'as pve2', 'answer yes', 'run failover --node pve1', 'revive pve1', 4);
  await play('run failback web --original-vmid --yes', 'expect exit 0');
  // Until its first backup has arrived, a failover would restore the one that brought it home.
  await play('expect 0 archives of 101 on proxwarden-pve2', 'expect audit web by-hand');
  await play('run drill web --dry-run', 'expect exit 3');
  await play(2, 'run cleanup web --now --yes web');
  const kept = play.stage.lab.storages.archives.filter(({ notes }) => notes.includes('kept archive'));
  assert.equal(kept.length, 1);
  assert.match(play.stage.log.recent(), /to delete the released archive proxwarden-pve1:.*web --backups/);
  assert.doesNotMatch(play.stage.log.recent(), /retention|pvesm free/);
  await play('run cleanup web --backups --yes web', 'expect exit 0');
  assert.ok(!play.stage.lab.storages.archives.some((archive) => kept.includes(archive)));
});

test('a failover gives no all-clear for a backup that is not copied, but its arrival does', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(
    1,
    'copying broken',
    'back up 101 on local',
    5,
    'wait 5m',
    2,
    'wait 5m',
    2,
    'expect subjects backup of web is not copied',
  );
  await play(
    'kill pve1',
    3,
    'as pve2',
    'answer yes',
    'run failover --node pve1',
    'expect running web on pve2',
  );
  const isOpen = (): boolean => play.stage.state().needs['uncopied web'] !== undefined;
  await play(3, 'wait 7h', 2, 'expect 0 mails of /Resolved/');
  assert.ok(isOpen());
  await play('copying well', 'revive pve1', 6, 'expect 1 archives of 1000101 on proxwarden-pve1');
  assert.ok(!isOpen());
});

test('a node that boots alone is told that no backup can show a failover', async (t) => {
  const play = await keepers(t, { usedMiB: 50 });
  await play(
    1,
    'kill pve1',
    'kill pve2',
    'wait 1m',
    'revive pve1',
    'wait 1m',
    'cron on pve1',
    'join',
    'as pve1',
  );
  await play('answer yes', 'run failover --node pve2', 'expect said /No backup can show that/');
});

test('without the copying, predictions from a per-node storage do not depend on the order of the nodes', async (t) => {
  const predictions: string[] = [];
  for (const nodes of [
    ['pve1', 'pve2'],
    ['pve2', 'pve1'],
  ]) {
    const storages = [{ id: 'local', content: ['rootdir', 'backup'] }];
    // web has migrated, and has left an archive on the other node.
    const world = {
      nodes,
      storages,
      backups: [101, 102].map((vmid) => ({ vmid, storage: 'local', age: '1h' })),
      jobs: [],
    };
    const play = await clusterOf(t, 2, { storage: 'local', world });
    await play('migrate 101 to pve2', 1, 'as pve1', 'expect audit web stays-down', 'run audit');
    predictions.push(play.stage.log.recent().replaceAll(/^\+\S+ +/gm, ''));
  }
  assert.equal(predictions[0], predictions[1]);
});
