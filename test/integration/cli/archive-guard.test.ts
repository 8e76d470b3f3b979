/** Whatever the budget has estimated, a backup by ProxWarden leaves the reserve, and one that is skipped alerts. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { archiveHome, ct, RESERVE, vm } from './archive-home.ts';
import { LOCAL, LVM, NAS } from './init-node-stage.ts';

const NO_SHELL = 'always /SHELL read-space/ answers nothing';
/** As while any storage of the node hangs. */
const SLOW_API = '999 times /GET .nodes.*storage[? ]/ waits 7s';
const BY_SHELL = '/storage/ need not fire: the root shell reads the free space';

async function homeOf(t: TestContext, used = 1) {
  const home = await archiveHome(t, {
    containers: [ct(101, 'cloud', 'pve1', used, { diskMiB: 140_000 }), ct(102, 'wiki', 'pve1', 1)],
  });
  await home.init();
  return home;
}

test('an oversized backup at 500 MB/s fails alone, alerts, and is repeated only once it can fit', async (t) => {
  const home = await homeOf(t);
  const deleteFiles = home.squeeze('pve1', 30);
  home.grow('cloud', 50);
  await home.nights(3);
  assert.deepEqual([home.keepers('cloud'), home.keepers('wiki'), home.backups(101)], [[], ['pve2'], 2]);
  assert.ok(home.lowest('pve1') >= RESERVE && home.lowest('pve1') < RESERVE + 2, String(home.lowest('pve1')));
  assert.match(home.inbox[0] ?? '', /cloud.*Free [\d.]+ GiB on pve1.*does not fit on proxwarden-pve1/);
  assert.doesNotMatch(home.inbox.join(), /wiki|Resolved|Fixed/);
  await home.steps('expect finding archives-tight');
  deleteFiles();
  await home.polls(3);
  assert.deepEqual(home.keepers('cloud'), ['pve2']);
  assert.match(home.inbox.join(), /Resolved/);
});

test('the amount for a stopped backup in suspend mode includes its temporary files', async (t) => {
  const home = await archiveHome(t, {
    storages: [
      { ...LOCAL, sizeMiB: 69_300 },
      { ...LVM, type: 'lvm', sizeMiB: 141 * 1024 },
    ],
    containers: [ct(101, 'cloud', 'pve1', 1, { diskMiB: 13_000 })],
  });
  await home.init();
  home.grow('cloud', 8);
  const deleteFiles = home.squeeze('pve1', RESERVE + 2 + 6);
  await home.nights(2);
  const [, missing] = /Free ([\d.]+) GiB on pve1.*8 GiB of temporary files/.exec(home.inbox.join()) ?? [];
  assert.deepEqual([home.backups(101), home.keepers('cloud')], [2, []], home.inbox.join());
  deleteFiles();
  home.squeeze('pve1', RESERVE + 2 + 6 + Number(missing));
  await home.polls(4);
  assert.deepEqual([home.backups(101), home.keepers('cloud')], [3, ['pve2']]);
});

test('a failback needs no space for a test copy', async (t) => {
  const home = await archiveHome(t, { vms: [vm(101, 'cloud', 'pve1', 30, 10)] }, { pool: 21 });
  await home.init();
  await home.outage();
  await home.steps('revive pve1');
  await home.polls(6);
  const { text } = await home.run('failback cloud --yes');
  assert.deepEqual([home.running('cloud')?.node, home.running('cloud')?.vmid], ['pve1', 101], text);
  assert.doesNotMatch(text, /not verified/);
});

for (const [pool, summary] of [
  [141, /1 of 1 guest is ready/],
  [21, /may recover, but could not be verified:\s+cloud: its data may not fit on local-lvm of pve2/],
] as const)
  test(`a VM of 30 GiB on a backup server is ready only if its disks fit: a pool of ${pool} GiB`, async (t) => {
    const home = await archiveHome(t, {
      outside: ['10.0.0.1:0', '10.0.0.9:0', '10.0.0.9:8007'],
      storages: [LOCAL, { ...LVM, sizeMiB: pool * 1024 }, { ...NAS, id: 'pbs', type: 'pbs' }],
      vms: [vm(101, 'cloud', 'pve1', 30, 10)],
    });
    assert.match((await home.init()).text, summary);
  });

/** The VM has 20 GiB of data, and its archive 12 GiB. The lab's ZFS compresses nothing. `pool`: the GiB on pve2. */
function vmOnZfs(t: TestContext, pool: number, world: object = {}) {
  const zfs = { id: 'local-zfs', type: 'zfspool', sparse: true, content: ['rootdir', 'images'] };
  return archiveHome(t, {
    outside: ['10.0.0.1:0', '10.0.0.9:0', '10.0.0.9:2049'],
    storages: [LOCAL, { ...zfs, sizeMiBOn: { pve1: 141 * 1024, pve2: pool * 1024 } }, NAS],
    vms: [{ ...vm(101, 'cloud', 'pve1', 60, 20), storage: zfs.id }],
    ...world,
  });
}

test('a VM on ZFS is ready if its data fits uncompressed', async (t) => {
  const home = await vmOnZfs(t, 24);
  assert.match((await home.init()).text, /1 of 1 guest is ready/);
  await home.outage();
});

test('a VM on ZFS is not verified if only its archive fits, and its stopped restore asks for space', async (t) => {
  const home = await vmOnZfs(t, 19);
  assert.match(
    (await home.init()).text,
    /could not be verified:\s+cloud: its data may not fit on local-zfs of pve2.* 20 GiB before compression/,
  );
  await home.steps('kill pve1');
  await home.polls(4);
  const { text } = await home.run('failover --node pve1', [[/./, 'yes']]);
  assert.match(text, /→ free space on local-zfs on pve2; .*`proxwarden failover cloud`/);
});

test('a VM on ZFS whose data size is unknown is not verified, unless its disks fit', async (t) => {
  for (const [pool, summary] of [
    [70, /1 of 1 guest is ready/],
    [24, /could not be verified:\s+cloud: its data may not fit on local-zfs of pve2.*VM disks of/],
  ] as const) {
    const home = await vmOnZfs(t, pool, {
      backups: [{ vmid: 101, age: '3h' }],
      jobs: [{ id: 'mine', storage: 'nas', schedule: '21:00' }],
    });
    assert.match((await home.init()).text, summary);
  }
});

test('a guest that is added later is not ready if the others use up the memory of its target', async (t) => {
  const home = await archiveHome(t, {
    nodes: [
      { name: 'pve1', memoryMiB: 32_768 },
      { name: 'pve2', memoryMiB: 8_192 },
    ],
    vms: [vm(101, 'cloud', 'pve1', 1, 0.01, 5)],
  });
  await home.init();
  await home.steps(
    'api POST /nodes/pve1/qemu vmid=102 name=wiki memory=5120 onboot=1 net0=virtio,bridge=vmbr0 scsi0=local-lvm:2',
    'wait 20s',
    'start 102 by hand',
    'wait 1m',
  );
  home.grow('wiki', 1);
  const { text } = await home.run('init --add 102', [[/Make these changes/, 'yes']]);
  assert.match(text, /0 of 1 guest is ready:\s+wiki: .*memory/);
});

for (const [others, cost] of [
  [[], /restores quorum and moves no guest\. No failover is possible now/],
  [[ct(102, 'wiki', 'pve1', 1)], /A failover loses the changes since/],
] as const)
  test(`the alarm names a guest without a keeper, beside ${others.length} with one`, async (t) => {
    const home = await archiveHome(t, { containers: others, vms: [vm(101, 'cloud', 'pve1', 130, 120)] });
    await home.init();
    await home.nights(1);
    await home.steps('kill pve1');
    await home.polls(4);
    const alarm = home.inbox.find((text) => text.startsWith('pve1 is down')) ?? '';
    t.diagnostic(alarm);
    assert.match(alarm, cost);
    assert.match(alarm, /No other node keeps a backup of cloud\b/);
  });

for (const [when, ...faults] of [
  ['its process is killed', 'after /POST .*vzdump/: runner dies'],
  ['its node loses quorum', 'after /POST .*vzdump/: in 5s: kill pve2'],
  [
    'the free space cannot be read',
    'after /POST .*vzdump/: always /GET .nodes.*storage[? ]/ answers 500 timeout',
    `after /POST .*vzdump/: ${NO_SHELL}`,
  ],
  ['only the API reports the free space', `after /POST .*vzdump/: ${NO_SHELL}`],
  ['the API is slow', SLOW_API, BY_SHELL],
  ['the first request to stop it fails', '1 times /DELETE .*tasks/ answers 500 timeout'],
] as const)
  test(`an oversized backup leaves the reserve if ${when}`, async (t) => {
    const home = await homeOf(t);
    home.grow('cloud', 130);
    await home.steps(...faults, 'on pve1: run backup cloud');
    await home.polls(4);
    assert.equal(home.backups(101), 2);
    assert.ok(home.lowest('pve1') >= RESERVE && home.lowest('pve1') < 40, String(home.lowest('pve1')));
    assert.equal(home.stage.lab.storages.partialArchives.size, 0);
  });

for (const [when, ...faults] of [
  ['the API is slow', SLOW_API],
  ['the API fails', 'always /GET .*pve1.storage[? ]/ answers 500 timeout', BY_SHELL],
  [
    'the API is slow, and the shell fails once',
    SLOW_API,
    'after /POST .*vzdump/: 1 times /SHELL read-space/ answers nothing',
  ],
  ['the shell fails', NO_SHELL],
] as const)
  test(`a backup that fits is not stopped if ${when}`, async (t) => {
    const home = await archiveHome(t, { containers: [ct(101, 'cloud', 'pve1', 2)], throughputMiB: 100 });
    await home.init();
    home.squeeze('pve1', RESERVE + 2 + 3);
    await home.steps(...faults, 'on pve1: run backup cloud', 'expect exit 0');
    assert.doesNotMatch(home.stage.labs.calls.join('\n'), /^DELETE .*tasks/m);
  });

test('a night yields its backups while another storage blocks the node’s reports, and the pool is still watched', async (t) => {
  const home = await homeOf(t);
  const { storages } = home.stage.lab;
  Object.assign(storages.demand('proxwarden-pve1', 'pve1'), { within: 'local-lvm', sizeMiB: 100_000 });
  await home.steps('mount of media hangs on pve1', 'wait 6m');
  await home.nights(1);
  assert.deepEqual([home.keepers('cloud'), home.keepers('wiki')], [['pve2'], ['pve2']]);
  await home.steps('expect at most 99999 reads', 'on pve1: run backup wiki', 'expect exit 0');
  // Each would block one of the node's three API workers.
  await home.steps('expect no reads of /pve1.storage[? ]/');
  const bytes = storages.usage(storages.demand('local-lvm', 'pve1'), 'pve1').avail - 2 ** 32;
  storages.partialArchives.add({ storage: 'local-lvm', node: 'pve1', since: 0, bytes: () => bytes });
  assert.match((await home.run('backup cloud')).text, /does not fit on local-lvm \(the thin pool/);
});

for (const [how, ms] of [
  ['ends', 1_000],
  ['is killed', 60_000],
] as const)
  test(`a backup that is stopped for an unknown free space reports only that, if its task ${how}`, async (t) => {
    const home = await homeOf(t);
    home.squeeze('pve1', RESERVE + 2 + 3);
    home.stage.lab.storages.backupFaults.set(101, {
      writing: (worker) =>
        worker.sleep(60_000).catch(async (error: unknown) => {
          await worker.tidyUp(ms);
          throw error;
        }),
    });
    await home.steps(NO_SHELL, 'after /POST .*vzdump/: always /GET .nodes.*storage[? ]/ answers 500 timeout');
    const { text } = await home.run('backup cloud');
    assert.match(text, /was stopped: the free space of proxwarden-pve1 cannot be read/);
    assert.doesNotMatch(text, /crashed|manually/);
  });

test('doctor names the commands for a volume that is not mounted', async (t) => {
  const home = await homeOf(t);
  Object.assign(home.stage.lab.storages.demand('proxwarden-pve2', 'pve2'), { isMountPoint: true });
  await home.steps('unmount proxwarden-pve2 from pve2', 'wait 1m');
  assert.match(
    (await home.run('doctor')).text,
    /run on pve2: \$ vgchange -aay \$ mount \/\S+\/proxwarden-pve2/,
  );
});

test('a nightly backup that fails for another reason is repeated, and alerts at its second failure', async (t) => {
  const home = await homeOf(t);
  await home.steps('always /POST .*vzdump/ answers 500 broken');
  await home.nights(1, 3);
  for (const _ of [1, 2]) {
    await home.steps('wait 1h');
    await home.polls(4);
  }
  assert.match(home.inbox.join(), /proxwarden backup cloud.*broken/);
  await home.steps('no faults');
  await home.nights(1);
  assert.deepEqual([home.keepers('cloud'), home.keepers('wiki')], [['pve2'], ['pve2']]);
  await home.steps('expect no finding backup-not-copied');
});

test('the partial archive of a power cut is deleted', async (t) => {
  const home = await homeOf(t, 10);
  const { partialArchives } = home.stage.lab.storages;
  await home.steps('after /POST .*vzdump/: in 5s: kill pve1', 'on pve1: run backup cloud');
  assert.equal(partialArchives.size, 1);
  await home.steps('revive pve1', 'wait 2m');
  await home.nights(1);
  assert.deepEqual([partialArchives.size, home.keepers('cloud')], [0, ['pve2']]);
});

test('a failback may use the reserve, and one that cannot fit is refused in its plan', async (t) => {
  const home = await archiveHome(t, {
    containers: [ct(101, 'dns', 'pve1', 0.1), ct(102, 'cloud', 'pve1', 5)],
  });
  await home.init();
  await home.nights(1);
  await home.outage();
  await home.nights(2);
  await home.steps('revive pve1');
  await home.polls(6);
  home.squeeze('pve2', 4);
  home.grow('dns', 110 / 1024);
  const calls = home.stage.labs.calls.length;
  const refused = await home.run('failback cloud --yes');
  assert.match(refused.text, /archive of about 3.*GiB does not fit.*free [\d.]+ GiB on pve2/i);
  assert.deepEqual([refused.code, home.stage.labs.calls.slice(calls)], [4, []]);
  const { text } = await home.run('failback dns --yes');
  assert.equal(home.running('dns')?.node, 'pve1', text);
  assert.ok(
    home.stage.lab.storages.disks.some(({ node, content }) => node === 'pve1' && content.usedMiB === 110),
  );
  assert.ok(home.lowest('pve2') > 3.5);
});

test('a job that would use up the reserve only until it prunes is named in advance', async (t) => {
  const home = await archiveHome(t, {
    containers: [ct(101, 'cloud', 'pve1', 10)],
    jobs: [{ id: 'mine', storage: 'local', schedule: '21:00', prune: { 'keep-last': 1 } }],
    backups: [{ vmid: 101, storage: 'local', age: '3h' }],
  });
  await home.init();
  await home.polls(4);
  await home.steps('expect no finding backup-job-unguarded');
  home.squeeze('pve1', RESERVE + 3);
  await home.steps('expect finding backup-job-unguarded');
});

test("a job is also named in advance if the node's own storage has a separate volume", async (t) => {
  const home = await archiveHome(t, {
    containers: [ct(101, 'cloud', 'pve1', 10)],
    jobs: [{ id: 'mine', storage: 'local', schedule: '21:00', prune: { 'keep-last': 1 } }],
    backups: [{ vmid: 101, storage: 'local', age: '3h' }],
  });
  await home.init();
  const own = home.stage.lab.storages.demand('proxwarden-pve1', 'pve1');
  Object.assign(own, { within: 'local-lvm', sizeMiB: 50_000, sizeMiBOn: undefined });
  await home.polls(4);
  await home.steps('expect no finding backup-job-unguarded');
  home.squeeze('pve1', RESERVE + 3);
  await home.steps('expect finding backup-job-unguarded');
});

test('a job that would fill a disk with the archives of recovered guests is named during the outage', async (t) => {
  const home = await archiveHome(t, {
    containers: [ct(101, 'cloud', 'pve1', 10)],
    jobs: [{ id: 'mine', storage: 'local', schedule: '21:00', prune: { 'keep-last': 2 } }],
    backups: [{ vmid: 101, storage: 'local', age: '3h' }],
  });
  await home.init();
  await home.polls(4);
  await home.outage();
  await home.steps('expect no finding backup-job-unguarded');
  home.squeeze('pve2', RESERVE + 10);
  await home.steps('expect finding backup-job-unguarded');
});

test('a job that takes a system disk near its reserve is named, with the archives that can go', async (t) => {
  const home = await archiveHome(t, {
    containers: [ct(101, 'cloud', 'pve1', 5)],
    jobs: [{ id: 'mine', storage: 'local', schedule: '21:00', prune: { 'keep-last': 3 } }],
    backups: [{ vmid: 101, storage: 'local', age: '3h', count: 3, every: '24h' }],
  });
  await home.init();
  home.squeeze('pve1', RESERVE + 0.2);
  await home.polls(3);
  const [alert = '', ...others] = home.inbox;
  assert.match(alert, /^local on pve1 is almost full.*Free 2 GiB on pve1.*job mine writes to that disk/);
  assert.deepEqual(others, []);
  const [, volid = ''] = /`pvesm free (\S+)`/.exec(alert) ?? [];
  home.stage.rules.pruned(volid);
  await home.steps(`api DELETE /nodes/pve1/storage/local/content/${encodeURIComponent(volid)}`);
  await home.polls(3);
  assert.match(home.inbox.at(-1) ?? '', /local on pve1 has free space again/);
  assert.deepEqual(home.keepers('cloud'), ['pve2']);
});
