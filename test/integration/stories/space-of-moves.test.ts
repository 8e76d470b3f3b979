/** A move that cannot fit is refused in its plan, and one that can is not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cloud, outage, placeOf, refused, spaceHome } from './space-home.ts';

const WITH_NAS = { backupsOn: 'nas', isZfs: false } as const;

test('an original frees what it uses, not the size of its thin disk', async (t) => {
  const guest = cloud(2, 200);
  const home = await spaceHome(t, [128, 256], guest, WITH_NAS);
  const grow = (used: number): void => home.grow({ ...guest, vmid: 1_000_101, used });
  await outage(home, () => grow(30));
  home.fillPool('pve1', 0.5);
  await home.steps('wait 1m');
  assert.match(
    await refused(home, 'failback cloud'),
    /local-lvm has 27(\.0)? GiB free, but 31(\.\d)? GiB are needed/,
  );
  grow(10);
  await home.steps('wait 1m');
  const { text } = await home.type('failback cloud');
  assert.equal(placeOf(home), 'pve1/101', text);
});

test('a guest returns into the reserve of its pool only if it has not grown', async (t) => {
  const guest = cloud(8, 10);
  const home = await spaceHome(t, [128, 128], guest, WITH_NAS);
  const grow = (used: number): void => home.grow({ ...guest, vmid: 1_000_101, used });
  await outage(home, () => grow(8.5));
  home.fillPool('pve1', 0.97);
  await home.steps('wait 1m');
  assert.match(await refused(home, 'failback cloud'), /including a reserve of 3/);
  grow(8);
  await home.steps('wait 1m');
  const { text } = await home.type('failback cloud');
  assert.equal(placeOf(home), 'pve1/101', text);
});

test("a VM's move to ZFS needs at least the space of its last archive", async (t) => {
  const guest = cloud(2, 200, 'vm');
  const home = await spaceHome(t, [256, 128], guest, { backupsOn: 'nas', isZfs: true });
  home.fillPool('pve2', 0.85);
  const move = 'failover cloud --planned --to pve2';
  home.grow({ ...guest, used: 30 });
  await home.type('backup cloud');
  assert.match(await refused(home, move), /local-zfs has [\d.]+ GiB free, but 21(\.\d)? GiB are needed/);
  home.grow(guest);
  await home.type('backup cloud');
  const { text } = await home.type(move);
  assert.equal(placeOf(home), 'pve2/1000101', text);
});

test('the two archives of a failback must fit on the NAS together', async (t) => {
  const home = await spaceHome(t, [128, 128], cloud(5, 10), WITH_NAS);
  await outage(home);
  const { storages } = home.stage.lab;
  const { size, free } = home.usage('pve1', 'nas');
  Object.assign(storages.demand('nas', 'pve1'), { sizeMiB: Math.round((size - free + 4.5) * 1024) });
  await home.steps('wait 1m');
  assert.match(
    await refused(home, 'failback cloud'),
    /two archives of about 6(\.\d)? GiB in all do not fit on nas.*--accept-loss changes:101/,
  );
});

test('an old copy that takes the space of the next failover is reported within an hour of the failback', async (t) => {
  const home = await spaceHome(t, [128, 128], cloud(32, 40), WITH_NAS);
  await outage(home);
  await home.steps('wait 5m');
  await home.poll();
  const { text } = await home.type('failback --node pve1');
  assert.equal(placeOf(home), 'pve1/101', text);
  const { length } = home.messages;
  await home.steps('wait 1h');
  await home.work();
  const told = home.messages.slice(length).map((each) => each.text);
  const [, cleanup = ''] = /`proxwarden (cleanup cloud [^`]+)`/.exec(told.join()) ?? assert.fail(told.join());
  await home.type(`${cleanup} --yes cloud`);
  assert.match((await home.type('audit')).text, /pve2/);
  assert.doesNotMatch((await home.type('doctor')).text, /restore-blocked/);
});
