/** Two node failures, a failback and a cleanup leave the cluster as it was, and the original's last data in an archive. */

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import type { Cluster } from '../cluster.ts';
import { Sequence } from '../sequence.ts';

const Rows = z.array(z.record(z.string(), z.unknown()));
const Pools = z.array(z.object({ members: z.array(z.object({ vmid: z.number() })) }));
const Status = z.object({ keptArchives: z.array(z.object({ volid: z.string() })) });

const [POOL, USER, JOB] = ['suite-shop', 'suite-anna@pve', 'suite-weekly'];

export const originalVmid = new Sequence(
  'original-vmid',
  { topologies: ['three'], access: ['token'] },
  async ({
    cluster,
    proxwarden,
    site,
    nodes: [home, second, third = ''],
    createContainer,
    step,
    until,
    defer,
    now,
    sleep,
  }) => {
    const web = await createContainer('web', { node: home });
    const { vmid } = web;
    const keptArchives = async (): Promise<string[]> =>
      (await proxwarden.json('status', Status, { exit: 'any' })).keptArchives.map(({ volid }) => volid);

    const before = await step('set up', async () => {
      await cluster.call('POST', '/pools', { poolid: POOL });
      await cluster.call('PUT', '/pools', { poolid: POOL, vms: vmid });
      await cluster.call('POST', '/access/users', { userid: USER });
      await cluster.call('PUT', '/access/acl', { path: `/vms/${vmid}`, roles: 'PVEAuditor', users: USER });
      const job = { id: JOB, vmid, storage: site.storage.backup, schedule: 'sun 03:00', enabled: 0 };
      await cluster.call('POST', '/cluster/backup', job);
      defer(async () => {
        await cluster.untilOnline();
        await cluster.root(home, `pvesh delete /cluster/backup/${JOB}`, () => undefined);
        for (const member of await membersOf(cluster))
          await cluster.call('PUT', '/pools', { poolid: POOL, vms: member, delete: 1 });
        await cluster.call('DELETE', `/pools/${POOL}`);
        await cluster.call('DELETE', `/access/users/${USER}`);
      });
      await proxwarden.setUp();
      return inventoryOf(cluster);
    });

    let fencedBy = 0;
    const failOver = async (from: string, to: string): Promise<void> => {
      await cluster.crash(from);
      await proxwarden.pollUntil('web responds', () => web.responding());
      await web.expect({ node: to, marker: 'web' });
      fencedBy = now();
      await proxwarden.bringBack(from);
    };

    await step('first node failure', async () => {
      await web.write('just before the failure');
      await failOver(home, second);
      assert.ok(JSON.stringify(proxwarden.notifications).includes('proxwarden failback '));
    });

    await step('second node failure', async () => {
      // A node that fails within a minute of a fence casts doubt on the plugs.
      await sleep(Math.max(62 - (now() - fencedBy) / 1000, 0));
      await proxwarden.run('check-and-failover');
      await failOver(second, third);
    });

    const archive = await step('failback', async () => {
      await web.write('on the second copy');
      const { stdout } = await proxwarden.run(`failback --node ${home} --yes`);
      assert.match(stdout.replaceAll(/\s+/g, ' '), /proxwarden cleanup web --now/);
      await web.expect({ node: home, vmid, marker: 'on the second copy' });
      const [volid, other] = await keptArchives();
      assert.ok(volid !== undefined && other === undefined);
      assert.equal(await isProtected(cluster, home, volid), true);
      return volid;
    });

    await step('cleanup --now', async () => {
      await proxwarden.run('cleanup web --now --yes web');
      // The cluster's list of guests lags by some seconds.
      await until(
        'the lists are current',
        async () => isDeepStrictEqual((await inventoryOf(cluster)).guests, before.guests),
        {
          seconds: 60,
        },
      );
      assert.deepEqual(await inventoryOf(cluster), before);
      assert.deepEqual(await keptArchives(), []);
      assert.equal(await isProtected(cluster, home, archive), false);
    });

    await step('the kept archive has the file from just before the first failure', async () => {
      const inspected = vmid + 50;
      await proxwarden.run(`restore web --to ${second} --vmid ${inspected} --backup ${archive}`);
      await cluster.call('POST', `/nodes/${home}/lxc/${vmid}/status/stop`);
      await until('web has stopped', () => web.copies().length === 0);
      await cluster.call('POST', `/nodes/${second}/lxc/${inspected}/status/start`);
      await web.expect({ vmid: inspected, marker: 'just before the failure' });
    });
  },
);

/** Everything that refers to a guest. */
async function inventoryOf(cluster: Cluster): Promise<{ guests: string[] } & Record<string, unknown>> {
  const rows = async (path: string): Promise<string[]> =>
    (await cluster.get(path, Rows))
      .map((row) =>
        JSON.stringify(
          row,
          Object.keys(row)
            .filter((key) => key !== 'next-run' && key !== 'digest')
            .toSorted(),
        ),
      )
      .toSorted();
  const guests = (await cluster.guests()).map(
    ({ name, vmid, node, status }) => `${name} ${vmid} ${node} ${status}`,
  );
  return {
    guests: guests.toSorted(),
    members: await membersOf(cluster),
    pools: await rows('/pools'),
    permissions: await rows('/access/acl'),
    jobs: await rows('/cluster/backup'),
    haEntries: await rows('/cluster/ha/resources'),
    haRules: await rows('/cluster/ha/rules'),
  };
}

async function membersOf(cluster: Cluster): Promise<number[]> {
  return (await cluster.get(`/pools?poolid=${POOL}`, Pools)).flatMap(({ members }) =>
    members.map(({ vmid }) => vmid),
  );
}

async function isProtected(cluster: Cluster, node: string, volid: string): Promise<boolean> {
  const listed = await cluster.get(`/nodes/${node}/storage/${volid.split(':', 1).join()}/content`, Rows);
  const entry = listed.find((row) => row['volid'] === volid);
  assert.ok(entry !== undefined, `${volid} is gone`);
  return Boolean(entry['protected']);
}
