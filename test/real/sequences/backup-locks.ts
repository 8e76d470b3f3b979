/** A backup in snapshot mode is interrupted, and leaves a lock or its snapshot behind. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import type { Guest } from '../guest.ts';
import { Sequence, type Context } from '../sequence.ts';

const Storage = z.object({ storage: z.string(), type: z.string(), content: z.string() });
const Snapshot = z.object({ name: z.string() });

export const snapshotLock = new Sequence('snapshot-lock', { topologies: ['three'] }, async (t) => {
  const { cluster, proxwarden, step } = t;
  const [node] = t.nodes;
  const web = await t.createContainer('web', { node });
  const db = await t.createContainer('db', { node });
  const phases = [
    { guest: web, lock: 'snapshot', snapstate: 'prepare' },
    { guest: db, lock: 'snapshot-delete', snapstate: 'delete' },
  ];
  const lockOf = async ({ vmid }: Guest): Promise<unknown> => (await cluster.config({ node, vmid }))['lock'];
  await step('set up', () => proxwarden.setUp());

  await step('doctor advises no unlock during a backup', async () => {
    const upid = await beginSlowBackup(t, web);
    const { output } = await proxwarden.run('doctor', { exit: 'any' });
    assert.equal(await lockOf(web), 'backup');
    assert.doesNotMatch(output, /pct unlock/);
    await cluster.call('DELETE', `/nodes/${node}/tasks/${encodeURIComponent(upid)}`);
    await t.until('the backup has ended', async () => (await lockOf(web)) === undefined);
  });

  await step('both snapshot locks outlive a reboot and keep the guests stopped', async () => {
    // A phase lasts a second, and only on some storages. So root writes the config that was recorded in it.
    for (const { guest, lock, snapstate } of phases) {
      const file = `/etc/pve/lxc/${guest.vmid}.conf`;
      const lines = `lock: ${lock}\n\n[vzdump]\nsnapstate: ${snapstate}\nsnaptime: 1`;
      await cluster.root(
        node,
        `own=$(cat ${file}) && printf '%s\\n' "$own" '${lines}' "$own" > ${file}`,
        (lab) => lab.editConfig(guest.vmid, (text) => `${text}${lines}\n`),
      );
    }
    await cluster.crash(node);
    await cluster.powerOn(node);
    await cluster.untilOnline();
    for (const { guest, lock } of phases) {
      assert.equal(await lockOf(guest), lock);
      assert.deepEqual(guest.copies(), []);
    }
  });

  if (t.access === 'token')
    await step('the alerts name the commands that unlock them', async () => {
      for (const { vmid } of [web, db]) {
        const advice = `pct unlock ${vmid}`;
        await proxwarden.pollUntil(`an alert says ${advice}`, () =>
          JSON.stringify(proxwarden.notifications).includes(advice),
        );
        await cluster.root(node, advice, (lab) => lab.unlockByHand(vmid));
      }
    });

  await step('the guests are started again, and can be backed up', async () => {
    for (const guest of [web, db]) {
      await proxwarden.pollUntil(`${guest.name} responds`, () => guest.responding());
      await guest.expect({ node, vmid: guest.vmid, marker: guest.name });
      assert.equal(await lockOf(guest), undefined);
    }
    await proxwarden.run('backup');
  });
});

export const leftoverSnapshot = new Sequence(
  'leftover-snapshot',
  { topologies: ['three'], access: ['token'] },
  async (t) => {
    const { cluster, proxwarden, step } = t;
    const [node] = t.nodes;
    const storage = (await cluster.get(`/nodes/${node}/storage?enabled=1`, z.array(Storage))).find(
      ({ type, content }) => ['lvmthin', 'zfspool'].includes(type) && content.includes('rootdir'),
    )?.storage;
    if (storage === undefined) return t.skip(`${node} has no storage with snapshots (LVM-thin or ZFS)`);
    const web = await t.createContainer('web', { node, storage });
    const path = `/nodes/${node}/lxc/${web.vmid}`;
    const snapshots = async (): Promise<string[]> =>
      (await cluster.get(`${path}/snapshot`, z.array(Snapshot))).map(({ name }) => name).toSorted();
    // The suite deletes leftover disks only on the storages in its config.
    t.defer(async () => {
      await cluster.untilOnline();
      await cluster.call('POST', `${path}/status/stop`);
      await cluster.call('DELETE', path);
    });
    await step('set up', () => proxwarden.setUp());

    await step('a power loss during a backup leaves its snapshot', async () => {
      await beginSlowBackup(t, web);
      await t.until('the snapshot is complete', async () => {
        return (await cluster.config({ node, vmid: web.vmid }))['parent'] === 'vzdump';
      });
      await cluster.crash(node);
      await cluster.powerOn(node);
      await cluster.untilOnline();
      await web.expect({ node, marker: 'web' });
      assert.deepEqual(await snapshots(), ['current', 'vzdump']);
    });

    await step('the next backup removes it', async () => {
      await proxwarden.run('backup web');
      assert.deepEqual(await snapshots(), ['current']);
    });
  },
);

/** Starts a backup that takes minutes, waits until it has locked the guest, and returns its task ID. */
async function beginSlowBackup(
  { cluster, site, nodes: [node], until }: Context,
  { vmid }: Guest,
): Promise<string> {
  const params = { vmid, storage: site.storage.backup, mode: 'snapshot', bwlimit: 10 };
  const upid = z.string().parse(await cluster.begin('POST', `/nodes/${node}/vzdump`, params));
  await until('the guest is locked', async () => (await cluster.config({ node, vmid }))['lock'] === 'backup');
  return upid;
}
