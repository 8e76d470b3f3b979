/** With a QDevice, a node that missed a failover gets quorum alone and starts the original (PROXMOX.md, “Outdated config database”). */

import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import * as z from 'zod';
import { WRITEBACK_SECONDS } from '../boot-hold.ts';
import type { Guest } from '../guest.ts';
import { Sequence, type Context } from '../sequence.ts';

const Status = z.object({
  containers: z.array(z.object({ container: z.string(), verdict: z.string().nullable() })),
});

/** Fails `web` over, writes to the copy and backs it up. Then the copy's node fails, and the first node boots alone. */
async function bootOutdated(t: Context): Promise<Guest> {
  const { cluster, proxwarden, nodes, step } = t;
  const [home, other] = nodes;
  const web = await t.createContainer('web', { node: home });
  await step('set up', () => proxwarden.setUp());
  await t.sleep(WRITEBACK_SECONDS);

  await step('the guest fails over, and its copy is backed up', async () => {
    await cluster.crash(home);
    await proxwarden.pollUntil('web responds', () => web.responding());
    await web.expect({ node: other, marker: 'web' });
    // A node that fails within a minute of a fence casts doubt on the plugs.
    await t.sleep(65);
    await web.write('in the backup');
    await proxwarden.run('backup web');
    await web.write('after the backup');
    await proxwarden.run('check-and-failover');
  });

  await step('fence on refuses the outdated node, unless forced', async () => {
    await t.sleep(WRITEBACK_SECONDS);
    await cluster.crash(other);
    await proxwarden.run(`fence on ${home} --yes ${home}`, { exit: 4 });
    assert.equal(cluster.plug(home), 'off');
    await proxwarden.run(`fence on ${home} --yes ${home} --force`);
    await cluster.powerOn(home);
    await cluster.untilOnline(home);
    await web.expect({ node: home, vmid: web.vmid, marker: 'web' }, { seconds: 120 });
  });

  await step('the first poll alerts, and no poll stops the only running copy', async () => {
    const sent = proxwarden.notifications.length;
    const config = await cluster.config({ node: home, vmid: web.vmid });
    const { output } = await proxwarden.run('check-and-failover', { exit: 4 });
    assert.match(JSON.stringify(proxwarden.notifications.slice(sent)), /proxwarden failover web/);
    assert.doesNotMatch(output, /forget-copy/);
    for (let poll = 0; poll < 3; poll += 1) {
      await t.sleep(5);
      await proxwarden.run('check-and-failover', { exit: 4 });
    }
    const { containers } = await proxwarden.json('status', Status, { exit: 3 });
    assert.deepEqual(containers, [{ container: 'web', verdict: 'unhealthy' }]);
    assert.deepEqual(await cluster.config({ node: home, vmid: web.vmid }), config);
    await web.expect({ node: home, vmid: web.vmid });
  });
  return web;
}

export const outdatedRecovery = new Sequence(
  'outdated-recovery',
  { topologies: ['two-qdevice'] },
  async (t) => {
    const web = await bootOutdated(t);
    await t.step("the advised command restores the copy's newest backup", async () => {
      await t.proxwarden.run('failover web');
      await web.expect({ node: t.nodes[0], marker: 'in the backup' });
      await t.proxwarden.pollUntil('web is healthy', ({ code }) => code === 0);
    });
    // The other node's database has never heard of the recovery, so the clean-up must not start with it.
    t.defer(() => t.cluster.untilOnline());
  },
);

export const outdatedLostConfig = new Sequence(
  'outdated-lost-config',
  { topologies: ['two-qdevice'], access: ['token'] },
  async (t) => {
    const { cluster, proxwarden, step } = t;
    const [home, other] = t.nodes;
    const web = await bootOutdated(t);

    await step('the outdated database gets more writes, and replaces the newer one', async () => {
      await cluster.root(
        home,
        'for n in $(seq 1000); do echo $n > /etc/pve/suite-writes; done; rm /etc/pve/suite-writes',
        () => t.sleep(1800),
      );
      await cluster.powerOn(other);
      await cluster.untilOnline();
      assert.deepEqual(
        (await cluster.guests()).map(({ vmid }) => vmid),
        [web.vmid],
      );
    });

    await step('the saved config brings the copy back with all its data', async () => {
      const { output } = await proxwarden.run('check-and-failover', { exit: 4 });
      assert.doesNotMatch(output, /forget-copy/);
      await web.expect({ node: home, vmid: web.vmid });
      const [, path = '', file = ''] =
        /'cat > \/etc\/pve\/(\S+)' < '?([^\s'`]+)/.exec(output.replaceAll(/\s+/g, ' ')) ??
        assert.fail(output);
      assert.equal(statSync(file).mode & 0o777, 0o600);
      const text = readFileSync(file, 'utf8');
      const write = `echo ${Buffer.from(text).toString('base64')} | base64 -d | cat > /etc/pve/${path}`;
      await cluster.root(other, write, (lab) => lab.writeConfig(path, text));
      const copy = { node: other, vmid: Number(/(\d+)\.conf$/.exec(path)?.[1]) };
      assert.equal((await cluster.config(copy))['onboot'], 0);
      await proxwarden.pollUntil(
        'the copy starts with its node again',
        async () => (await cluster.config(copy))['onboot'] === 1,
      );
      await web.expect({ ...copy, marker: 'after the backup' });
    });
  },
);

export const outdatedNewerWins = new Sequence(
  'outdated-newer-wins',
  { topologies: ['two-qdevice'], access: ['token'] },
  async (t) => {
    const { cluster, proxwarden } = t;
    const [home, other] = t.nodes;
    const web = await bootOutdated(t);
    await t.step('the advised order of boots brings the copy back with all its data', async () => {
      await cluster.powerOff(home);
      await cluster.powerOn(other);
      await cluster.untilOnline(other);
      await web.expect({ node: other, marker: 'after the backup' });
      await proxwarden.run(`fence on ${home} --yes ${home}`);
      await cluster.powerOn(home);
      await cluster.untilOnline();
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === 0);
      await web.expect({ node: other, marker: 'after the backup' });
    });
  },
);
