/** Without a NAS, a failback makes room with the archives that it supersedes, and with no others. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Archive } from '../../../lib/lab/storage/storage.ts';
import type { Home } from '../../faults/random/homes/home.ts';
import { setInInventory } from '../cli/owner-acts.ts';
import { cloud, outage, placeOf, refused, spaceHome } from './space-home.ts';

const RESERVE = 5;

/** pve1 is back, with one archive of 3 GiB of the original, one of the copy, and `spare` GiB above its reserve. */
async function returned(t: TestContext, spare: number): Promise<{ home: Home; old: Archive; last: Archive }> {
  const home = await spaceHome(t, [128, 256], cloud(5, 40), { backupsOn: 'local', isZfs: true });
  await home.type('backup cloud');
  await outage(home);
  const atHome = (wanted: number): Archive =>
    home.archivesOf('cloud').find(({ node, vmid }) => node === 'pve1' && vmid === wanted) ??
    assert.fail(`pve1 has no archive of ${wanted}`);
  const { size } = home.usage('pve1', 'local-zfs');
  home.fillPool('pve1', 1 - (RESERVE + spare) / size);
  await home.steps('wait 1m');
  return { home, old: atHome(101), last: atHome(1_000_101) };
}

function exists(home: Home, archive: Archive): boolean {
  return home.archivesOf('cloud').includes(archive);
}

function isOfReturnedGuest({ vmid, notes }: Archive): boolean {
  return vmid === 101 && notes.includes('epoch 2');
}

function hasKeptArchive(home: Home): boolean {
  return home.archivesOf('cloud').some((each) => each.protected && each.notes.includes('kept archive'));
}

test("the original's old archive gives way, even across a crash, and one cleanup deletes the rest", async (t) => {
  const { home, old } = await returned(t, 4);
  await home.steps('after /DELETE .nodes.pve1.storage/: runner dies');
  const { text } = await home.type('failback --node pve1');
  assert.equal(placeOf(home), 'pve2/1000101', text);
  await home.steps('wait 2m');
  await home.work();
  assert.match(text.replaceAll(/\s+/g, ' '), new RegExp(`to make room, this deletes ${old.volid}`));
  assert.deepEqual([placeOf(home), exists(home, old), hasKeptArchive(home)], ['pve1/101', false, true], text);
  assert.ok(home.hasSafeBackup('cloud'), text);
  const archive = home.archivesOf('cloud').find(({ notes }) => /kept archive/.test(notes)) ?? assert.fail();
  archive.protected = false;
  const early = await home.type('cleanup cloud --backups --yes cloud');
  assert.deepEqual([early.code, exists(home, archive)], [4, true], early.text);
  archive.protected = true;
  const { text: kept } = await home.type('cleanup cloud --now --dry-run');
  assert.match(kept, /it then stays until you delete it/);
  const { text: cleaned } = await home.type('cleanup cloud --now --backups', [[/guest's name/, 'cloud']]);
  const left = home
    .archivesOf('cloud')
    .filter(({ vmid, notes }) => vmid !== 101 || /kept archive/.test(notes));
  assert.deepEqual([left, home.hasSafeBackup('cloud')], [[], true], cleaned);
  assert.doesNotMatch(cleaned, /pvesm free/);
});

test('one failback brings several guests home in the space of one, and retries a guest that lacked it', async (t) => {
  const other = (vmid: number, name: string) => ({ ...cloud(5, 40), vmid, name });
  const others = [other(100, 'blog'), other(103, 'wiki')];
  const home = await spaceHome(t, [256, 256], cloud(5, 40), { backupsOn: 'local', isZfs: true }, ...others);
  // Only these two have older archives at home to give up.
  await home.type('backup cloud wiki');
  await outage(home);
  await home.type('backup cloud');
  for (const { volid, node, vmid } of home.archivesOf('blog'))
    if (node === 'pve1' && vmid === 100) {
      home.stage.rules.pruned(volid);
      await home.steps(`api DELETE /nodes/pve1/storage/proxwarden-pve1/content/${encodeURIComponent(volid)}`);
    }
  await home.steps('wait 1m');
  home.fillPool('pve1', 1 - (RESERVE + 4) / home.usage('pve1', 'local-zfs').size);
  await home.steps('wait 1m');
  const { code, text } = await home.type('failback --node pve1');
  const places = ['cloud', 'blog', 'wiki'].map((name) => placeOf(home, name));
  assert.deepEqual([code, places], [0, ['pve1/101', 'pve1/100', 'pve1/103']], text);
  assert.match(text, /cloud will be down.*wiki will be down.*Continue\?.*blog will be down.*Continue\?/);
  assert.match(text, /the archives of cloud need the space first/);
  assert.doesNotMatch(text, /--accept-loss/);
});

test('with enough space, a failback deletes no archive', async (t) => {
  const { home } = await returned(t, 14);
  const before = home.archivesOf('cloud');
  const { text } = await home.type('failback cloud');
  assert.equal(placeOf(home), 'pve1/101', text);
  assert.ok(before.every((each) => exists(home, each)));
  assert.doesNotMatch(text, /deletes/);
});

test("the copy's last backup on another node gives way only by its name, and the owner's never", async (t) => {
  const { home, old, last } = await returned(t, 4);
  old.protected = true;
  assert.match(
    await refused(home, 'failback cloud'),
    /two archives .*--accept-loss last-backup.*--accept-loss changes:101/,
  );
  const { text } = await home.type('failback cloud --accept-loss last-backup');
  assert.deepEqual(
    [placeOf(home), exists(home, old), exists(home, last), hasKeptArchive(home)],
    ['pve1/101', true, false, true],
    text,
  );
});

test('after a failed restore, the copy runs again, and has never been without its backup', async (t) => {
  const { home, old, last } = await returned(t, 4);
  const { storages } = home.stage.lab;
  const add = storages.addArchive.bind(storages);
  storages.addArchive = (archive) => {
    add(archive);
    if (archive.vmid === 1_000_101) storages.misread('pve1', true);
  };
  const { text } = await home.type('failback cloud');
  assert.deepEqual(
    [placeOf(home), exists(home, old), exists(home, last), hasKeptArchive(home)],
    ['pve2/1000101', false, true, true],
    text,
  );
});

test('a saved plan outlasts the writes of its guest, but deletes no archive that it has not named', async (t) => {
  const { home } = await returned(t, 14);
  const planned = async (): Promise<string> => {
    const { text } = await home.type('failback cloud --dry-run');
    return `failback cloud --plan ${/--plan\s+(\w+)/.exec(text)?.[1] ?? assert.fail(text)}`;
  };
  const withSpace = await planned();
  home.otherData += 10;
  await home.steps('wait 1m');
  assert.match(await refused(home, withSpace), /is stale/);
  const withDeletion = await planned();
  home.grow({ ...cloud(5.01, 40), vmid: 1_000_101 });
  await home.steps('wait 1m');
  const { text } = await home.type(withDeletion);
  assert.equal(placeOf(home), 'pve1/101', text);
});

test('no archive is deleted for a guest that would not fit even after the others', async (t) => {
  const large = { ...cloud(14, 40), vmid: 102, name: 'media' };
  const home = await spaceHome(t, [256, 256], cloud(2, 40), { backupsOn: 'local', isZfs: true }, large);
  await outage(home);
  home.fillPool('pve1', 1 - (RESERVE + 7) / home.usage('pve1', 'local-zfs').size);
  await home.steps('wait 1m');
  const { text } = await home.type('failback --node pve1 --dry-run');
  assert.match(text, /media is blocked: two archives .*--accept-loss changes:102/);
  assert.doesNotMatch(text, /cloud is blocked|to make room/);
});

test('the advised cleanup makes room for a first backup that lacks only the space of its temporary files', async (t) => {
  const home = await spaceHome(t, [128, 256], cloud(5, 40), { backupsOn: 'local', isZfs: false });
  await outage(home);
  setInInventory(home.stage, 'cloud', 'backup.mode', 'suspend');
  const { free } = home.usage('pve1', 'proxwarden-pve1');
  const bytes = () => Math.round((free - 14) * 2 ** 30);
  home.stage.lab.storages.partialArchives.add({ storage: 'proxwarden-pve1', node: 'pve1', since: 0, bytes });
  await home.steps('wait 1m');
  const { text } = await home.type('failback cloud');
  await home.work();
  assert.deepEqual(
    [placeOf(home), home.archivesOf('cloud').some(isOfReturnedGuest)],
    ['pve1/101', false],
    text,
  );
  const advised = /`proxwarden (cleanup cloud --now --backups)`/.exec(
    home.messages.map((each) => each.text).join(),
  );
  const cleanup = await home.type(`${advised?.[1] ?? assert.fail(text)} --yes cloud`);
  assert.equal(cleanup.code, 0, cleanup.text);
  await home.steps('wait 1m');
  const backup = await home.type('backup cloud');
  assert.ok(home.archivesOf('cloud').some(isOfReturnedGuest), backup.text);
});

for (const isClaimed of [false, true])
  test(`the archive from before a service's failure ${isClaimed ? 'stays after `backup protect`' : 'gives way'}`, async (t) => {
    const home = await spaceHome(t, [256, 256], cloud(5, 40), { backupsOn: 'local', isZfs: true });
    await home.type('backup cloud');
    await home.steps('break cloud on pve1');
    for (let poll = 0; poll < 4; poll += 1) await home.poll();
    await home.type('failover cloud');
    await home.work();
    const healthy = home.archivesOf('cloud').find((each) => each.protected) ?? assert.fail();
    if (isClaimed) await home.type(`backup protect cloud --volid ${healthy.volid}`);
    const node = healthy.node ?? assert.fail();
    home.fillPool(node, 1 - (RESERVE + 1) / home.usage(node, 'local-zfs').size);
    await home.steps('wait 1m');
    const { text } = await home.type('failback cloud');
    assert.equal(exists(home, healthy), isClaimed, text);
  });

test('a cleanup asks again for an archive that an earlier one has released', async (t) => {
  const { home } = await returned(t, 40);
  for (const line of [
    'failback cloud',
    'cleanup cloud --now --yes cloud',
    'failover cloud --planned',
    'failback cloud',
  ]) {
    await home.type(line);
    await home.work();
  }
  const released = home.archivesOf('cloud').find(({ notes }) => /kept archive/.test(notes)) ?? assert.fail();
  const { text } = await home.type('cleanup cloud --now --backups', [
    [/Delete .*released archive/s, 'no'],
    [/guest's name/, 'cloud'],
  ]);
  assert.ok(text.includes(released.volid) && exists(home, released), text);
});
