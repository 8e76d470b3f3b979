/** A copy's role follows from its lineage, not from its vmid or its node. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { DRILL_POOL, leavePoolStep } from '../../../lib/model/cluster/roles.ts';
import { commandOf } from '../../../lib/util/advice.ts';
import type { Cluster } from '../cluster.ts';
import { Sequence } from '../sequence.ts';

const Members = z.array(z.object({ members: z.array(z.object({ vmid: z.number().optional() })) }));
const Acl = z.array(z.object({ path: z.string(), roleid: z.string() }));
const Findings = z.object({ findings: z.array(z.object({ id: z.string(), commands: z.array(z.string()) })) });

async function membersOf(cluster: Cluster, pool: string): Promise<number[]> {
  const pools = await cluster.get(`/pools?poolid=${pool}`, Members);
  return pools.flatMap(({ members }) => members.flatMap(({ vmid }) => vmid ?? []));
}

export const migrationAfterFailback = new Sequence(
  'migration-after-failback',
  { topologies: ['three'], access: ['token'] },
  async ({ cluster, proxwarden, nodes: [home, other, third = ''], createContainer, step }) => {
    const web = await createContainer('web', { node: home });
    await step('set up', () => proxwarden.setUp());

    const away = await step('the guest moves away and fails back to its own vmid', async () => {
      await proxwarden.run(`failover web --planned --to ${other}`);
      const copy = await web.expect({ node: other });
      await web.write('while away');
      await proxwarden.run('failback web');
      await web.expect({ node: home, vmid: web.vmid, marker: 'while away' });
      return copy;
    });

    await step('after a migration it keeps running, and starts with its node', async () => {
      await cluster.call('POST', `/nodes/${home}/lxc/${web.vmid}/migrate`, { target: third, restart: 1 });
      await web.expect({ node: third, vmid: web.vmid });
      await web.write('migrated');
      for (let poll = 0; poll < 3; poll += 1) await proxwarden.run('check-and-failover');
      const live = await web.expect({ node: third, vmid: web.vmid, marker: 'migrated' });
      assert.equal(Number((await cluster.config(live))['onboot']), 1);
    });

    await step('a migrated old copy does not block the next failover', async () => {
      await cluster.call('POST', `/nodes/${other}/lxc/${away.vmid}/migrate`, { target: home });
      await proxwarden.run('backup web');
      await proxwarden.run('check-and-failover');
      await cluster.crash(third);
      await proxwarden.pollUntil('web responds', () => web.responding());
      await web.expect({ node: other, marker: 'migrated' });
    });
  },
);

export const standbyInService = new Sequence(
  'standby-in-service',
  { topologies: ['three'] },
  async ({ cluster, proxwarden, access, nodes: [home, other], createContainer, step, until }) => {
    const web = await createContainer('web', { node: home });
    await step('set up', async () => {
      await proxwarden.setUp({ 'guests.web.standby': { node: other } });
      // The first poll has started the refresh; until that ends, the command exits with 75.
      await until(
        'the standby is ready',
        async () => (await proxwarden.run('standby refresh web', { exit: [0, 75] })).code === 0,
        { seconds: 300, everySeconds: 5 },
      );
    });

    const { vmid } = await step('the standby takes over', async () => {
      const waiting = await membersOf(cluster, DRILL_POOL);
      await cluster.crash(home);
      await proxwarden.pollUntil('web responds', () => web.responding());
      const live = await web.expect({ node: other, marker: 'web' });
      assert.ok(waiting.includes(live.vmid));
      await cluster.powerOn(home);
      await cluster.untilOnline();
      await proxwarden.pollUntil('the original is retired', ({ code }) => code === 0);
      return live;
    });

    await step('it has left the test pool, or doctor names the command', async () => {
      const { findings } = await proxwarden.json('doctor', Findings, { exit: 'any' });
      const commands = findings
        .filter(({ id }) => id === 'standby-in-pool')
        .flatMap((finding) => finding.commands);
      assert.deepEqual(commands, access === 'shell' ? [] : [commandOf(leavePoolStep(vmid))]);
      for (const command of commands)
        await cluster.root(other, command, (lab) => lab.shell(other, { kind: 'leave-pool', vmid }));
      assert.ok(!(await membersOf(cluster, DRILL_POOL)).includes(vmid));
    });

    await step('its backups are still listed after a failback', async () => {
      await proxwarden.run('failback web');
      await web.expect({ node: home });
      assert.match((await proxwarden.run('backup list web --json')).stdout, new RegExp(`-${vmid}-`));
    });
  },
);

export const failbackBreaksOff = new Sequence(
  'failback-breaks-off',
  { topologies: ['three'], access: ['token'] },
  async ({ cluster, proxwarden, nodes: [home, other], createContainer, step, until, defer }) => {
    const [pool, user] = ['suite-shop', 'suite-anna@pve'];
    await cluster.call('POST', '/pools', { poolid: pool });
    const web = await createContainer('web', { node: home });
    const { vmid } = web;
    const path = `/vms/${vmid}`;
    await cluster.call('PUT', '/pools', { poolid: pool, vms: vmid });
    await cluster.call('POST', '/access/users', { userid: user });
    await cluster.call('PUT', '/access/acl', { path, roles: 'PVEAuditor', users: user });
    defer(async () => {
      await cluster.untilOnline();
      for (const member of await membersOf(cluster, pool))
        await cluster.call('PUT', '/pools', { poolid: pool, vms: member, delete: 1 });
      await cluster.call('DELETE', `/pools/${pool}`);
      await cluster.call('DELETE', `/access/users/${user}`);
    });
    await step('set up', async () => {
      await proxwarden.setUp();
      await proxwarden.run(`failover web --planned --to ${other}`);
      await web.write('while away');
    });

    await step('the home node fails during the restore, and the guest runs again where it was', async () => {
      const failback = proxwarden.start('failback web');
      let hasEnded = false;
      const ended = failback.ended.finally(() => (hasEnded = true));
      // Without a root disk in the config, the restore has deleted the original's disk.
      const isEmpty = async (): Promise<boolean> =>
        !('rootfs' in (await cluster.config({ node: home, vmid })));
      await until('the original is overwritten', () => hasEnded || isEmpty(), {
        seconds: 300,
        everySeconds: 0.05,
      });
      if (hasEnded) assert.fail(`the failback ended before its node could fail:\n${(await ended).output}`);
      await cluster.crash(home);
      assert.notEqual((await ended).code, 0);
      await proxwarden.pollUntil('web responds', () => web.responding());
      await web.expect({ node: other, marker: 'while away' });
    });

    await step('the leftovers only have to be unlocked', async () => {
      await cluster.powerOn(home);
      await cluster.untilOnline();
      const { output } = await proxwarden.run('check-and-failover', { exit: 'any' });
      assert.match(output, new RegExp(`pct unlock ${vmid}`));
      assert.doesNotMatch(output, /pct destroy/);
      await cluster.root(home, `pct unlock ${vmid}`, (lab) => lab.unlockByHand(vmid));
      await proxwarden.pollUntil('nothing is left to do', ({ code }) => code === 0, { seconds: 60 });
    });

    await step('the next failback finds the permission and the pool of its vmid', async () => {
      await proxwarden.run('failback web');
      await web.expect({ node: home, vmid, marker: 'while away' });
      assert.deepEqual(await membersOf(cluster, pool), [vmid]);
      assert.ok((await cluster.get('/access/acl', Acl)).some((one) => one.path === path));
    });
  },
);
