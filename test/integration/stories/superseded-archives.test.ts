/** Without a NAS, a failback makes room with the archives that it supersedes, and with no others. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Archive } from '../../../lib/lab/storage/storage.ts';
import type { Home } from '../../faults/random/homes/home.ts';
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

function hasKeptArchive(home: Home): boolean {
  return home.archivesOf('cloud').some((each) => each.protected && each.notes.includes('kept archive'));
}

test("the original's old archive gives way, and the new copy gets its first backup", async (t) => {
  const { home, old } = await returned(t, 4);
  const { text } = await home.type('failback --node pve1');
  assert.match(text.replaceAll(/\s+/g, ' '), new RegExp(`if space is short, this deletes ${old.volid}`));
  assert.deepEqual([placeOf(home), exists(home, old), hasKeptArchive(home)], ['pve1/101', false, true], text);
  await home.work();
  assert.ok(home.hasSafeBackup('cloud'), text);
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
