/** The manual as root follows it, from `apt install` to `apt remove`. */

import assert from 'node:assert/strict';
import { pathOf } from '../cluster.ts';
import { DEFAULT_SETUP, failOver, hostsOf, paste, setUp } from '../default-setup.ts';
import type { Guest } from '../guest.ts';
import { run } from '../on-nodes.ts';
import { Sequence, type Context } from '../sequence.ts';

export const debianPackage = new Sequence('debian-package', DEFAULT_SETUP, async (t) => {
  const { cluster, nodes, step } = t;
  const [home, second, survivor = second] = nodes;
  const web = await t.createContainer('web', { node: home });
  const db = await t.createContainer('db', { node: second });

  await setUp(t);

  await step('audit predicts a recovery', async () => {
    assert.match((await run(t, survivor, 'audit', { exit: 'any' })).output, /web would wait for you/);
  });

  const failback = await failOver(t, web);

  await step('the service stops an original that another tool starts', async () => {
    await startOriginal(t, web, home);
    await web.expect({ marker: 'on the copy' });
  });

  await step('the command in the notification moves web back', async () => {
    await run(t, survivor, failback, { answers: [[/Continue\?/, 'yes']] });
    await web.expect({ node: home, vmid: web.vmid, marker: 'on the copy' });
  });

  await step('apt remove', async () => {
    for (const host of hostsOf(t)) {
      await paste(t, host, 'apt-get remove -y proxwarden');
      assert.equal(
        await paste(
          t,
          host,
          "find /etc/systemd/system /usr/bin -name 'proxwarden*' ! -path '*/pve-guests.*'",
        ),
        '',
      );
    }
  });

  await step('the guests start at the next boot, and the old copy does not', async () => {
    await Promise.all(nodes.map((node) => cluster.crash(node)));
    await Promise.all(nodes.map((node) => cluster.powerOn(node)));
    await cluster.untilOnline();
    await web.expect({ node: home, vmid: web.vmid, marker: 'on the copy' });
    await db.expect({ node: second, vmid: db.vmid, marker: 'db' });
  });
});

/** Does what Terraform does after a failover, and waits until the service has undone it. */
async function startOriginal(t: Context, guest: Guest, node: string): Promise<void> {
  const original = { node, vmid: guest.vmid };
  await t.allowTwoCopies('another tool starts the original', async () => {
    await t.cluster.call('PUT', `${pathOf(original)}/config`, { onboot: 1 });
    await t.cluster.begin('POST', `${pathOf(original)}/status/start`);
    await t.until('the original runs', () => guest.copies().length === 2, { everySeconds: 0.2 });
    const since = t.now();
    await t.until('the original is stopped', () => guest.copies().length === 1);
    t.note(`the original ran for ${Math.round((t.now() - since) / 1000)} s`);
  });
  await t.until('onboot is off', async () => (await t.cluster.config(original))['onboot'] !== 1);
}
