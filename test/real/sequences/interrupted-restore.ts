/** A node or the quorum is lost during a restore. The guest must run again, and ProxWarden must recognize the remains as its own. */

import assert from 'node:assert/strict';
import type { Guest } from '../guest.ts';
import { Sequence, type Context } from '../sequence.ts';
import { addBallast, slowDownRestores, untilRestoring } from '../slow-restores.ts';

const FIRST_COPY = 1_000_000;

/** Creates a guest on the first node, with enough data to interrupt its restore, and protects it. */
async function protectedGuest(t: Context): Promise<Guest> {
  const web = await t.createContainer('web', { node: t.nodes[0] });
  await addBallast(t, web);
  await t.step('set up', () => t.proxwarden.setUp());
  return web;
}

/** Polls until the leftovers are gone. With a token alone that takes the commands that ProxWarden names. */
async function clearRemains(
  { cluster, proxwarden, access }: Context,
  node: string,
  vmid: number,
): Promise<void> {
  if (access === 'token') {
    const advice = new RegExp(
      `left over from the interrupted restore.*\`(pct unlock ${vmid}) && (pct destroy ${vmid}[^\`]*)\``,
    );
    const { output } = await proxwarden.pollUntil('the leftovers are reported', (run) =>
      advice.test(run.output),
    );
    const [, unlock = '', destroy = ''] = advice.exec(output) ?? [];
    await cluster.root(node, unlock, (lab) => lab.unlockByHand(vmid));
    await proxwarden.run('check-and-failover', { exit: 4 });
    await cluster.root(node, destroy, () => cluster.call('DELETE', `/nodes/${node}/lxc/${vmid}`));
  }
  await proxwarden.pollUntil('the run is healthy', ({ code }) => code === 0);
  assert.ok((await cluster.guests()).every((guest) => guest.vmid !== vmid));
}

export const interruptedFailback = new Sequence(
  'interrupted-failback',
  { topologies: ['three'], access: ['token'] },
  async (t) => {
    const { cluster, proxwarden, step } = t;
    const [home, other] = t.nodes;
    const web = await protectedGuest(t);

    await step('the guest fails over, and its node returns', async () => {
      await cluster.crash(home);
      await proxwarden.pollUntil('web responds', () => web.responding());
      await web.write('on the copy');
      await cluster.powerOn(home);
      await cluster.untilOnline();
      await proxwarden.pollUntil('the original is retired', ({ code }) => code === 0);
    });

    await step('the source runs again after the target fails with the original on it', async () => {
      await slowDownRestores(t);
      const failback = proxwarden.start('failback web --keep-original');
      await untilRestoring(t, home);
      await cluster.crash(home);
      await failback.ended;
      await proxwarden.pollUntil('web responds', () => web.responding());
      await web.expect({ node: other, vmid: FIRST_COPY + web.vmid, marker: 'on the copy' });
      assert.equal(cluster.plug(home), 'off');
    });

    await step('the original stays stopped when the target returns', async () => {
      await cluster.powerOn(home);
      await cluster.untilOnline();
      await clearRemains(t, home, 2 * FIRST_COPY + web.vmid);
      await web.expect({ node: other, marker: 'on the copy' });
    });
  },
);

export const interruptedQuorum = new Sequence('interrupted-quorum', { topologies: ['three'] }, async (t) => {
  const { cluster, proxwarden, step } = t;
  const [home, target, third = ''] = t.nodes;
  const web = await protectedGuest(t);
  await web.write('after the backup');

  await step('the failover waits when a second node fails during its restore', async () => {
    await slowDownRestores(t);
    await cluster.crash(home);
    await Promise.all([
      proxwarden.pollUntil('it waits', ({ output }) => output.includes('is waiting for quorum')),
      untilRestoring(t, target).then(() => cluster.crash(third)),
    ]);
    assert.equal(cluster.plug(home), 'off');
  });

  await step('`fence on` cancels it, and the original runs again', async () => {
    await proxwarden.run(`fence on ${home} --yes ${home}`);
    await cluster.untilOnline(home, target);
    await proxwarden.pollUntil('web responds', () => web.responding());
    await web.expect({ node: home, vmid: web.vmid, marker: 'after the backup' });
  });

  await step('the leftovers are deleted', async () => {
    await cluster.powerOn(third);
    await cluster.untilOnline();
    await clearRemains(t, target, FIRST_COPY + web.vmid);
    assert.equal((await cluster.config({ node: home, vmid: web.vmid }))['onboot'], 1);
  });
});

export const interruptedReboot = new Sequence(
  'interrupted-reboot',
  { topologies: ['three'], access: ['shell'] },
  async (t) => {
    const { cluster, proxwarden, step } = t;
    const [home, target] = t.nodes;
    const web = await protectedGuest(t);

    await step('the source runs again after the target reboots', async () => {
      await slowDownRestores(t);
      const move = proxwarden.start(`failover web --planned --to ${target}`);
      await untilRestoring(t, target);
      await cluster.crash(target);
      await cluster.powerOn(target);
      assert.doesNotMatch((await move.ended).output, /another ProxWarden host/);
      await web.expect({ node: home, vmid: web.vmid, marker: 'web' });
    });

    await step('the leftovers are deleted', async () => {
      await cluster.untilOnline();
      await clearRemains(t, target, FIRST_COPY + web.vmid);
    });
  },
);

export const interruptedDelnode = new Sequence(
  'interrupted-delnode',
  { topologies: ['three'], access: ['token'], onlyByName: true, removesNode: true },
  async (t) => {
    const { cluster, proxwarden, step } = t;
    const [home, other, target = ''] = t.nodes;
    const web = await protectedGuest(t);
    const config = `/etc/pve/nodes/${target}/lxc/${FIRST_COPY + web.vmid}.conf`;

    await step('the source runs again after the target is removed', async () => {
      const lift = await slowDownRestores(t);
      const move = proxwarden.start(`failover web --planned --to ${target}`);
      await untilRestoring(t, target);
      await cluster.powerOff(target);
      await t.sleep(15);
      await cluster.root(home, `pvecm delnode ${target}`, (lab) => lab.removeNode(target));
      await move.ended;
      await lift();
      await web.expect({ node: home, vmid: web.vmid, marker: 'web' });
    });

    await step('the command that deletes the leftovers is named', async () => {
      await proxwarden.pollUntil('it is named', ({ output }) => output.includes(`rm ${config}`));
    });

    await step('the guest can be moved, since the plug proves the removed node off', async () => {
      await proxwarden.run(`failover web --planned --to ${other}`);
      await web.expect({ node: other, marker: 'web' });
    });
  },
);
