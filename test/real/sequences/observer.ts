/** Tests the suite itself: the observer must notice a split-brain that root causes, without ProxWarden. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { pathOf } from '../cluster.ts';
import { Sequence } from '../sequence.ts';

export const observer = new Sequence('observer', { access: ['token'], everyCombination: true }, async (t) => {
  const { cluster, site } = t;
  const [home, other] = t.nodes;
  const web = await t.createGuest('web', { node: home });
  const { kind } = web;
  const twin = { node: other, vmid: web.vmid + 1_000_000, kind };
  const twice = [`web ran twice: ${twin.vmid} on ${other} and ${web.vmid} on ${home}`];
  const net = z.string().parse((await cluster.config({ node: home, vmid: web.vmid, kind }))['net0']);
  const power = (action: 'start' | 'stop'): Promise<void> =>
    cluster.call('POST', `${pathOf(twin)}/status/${action}`);
  const untilCopies = (count: number): Promise<boolean> =>
    t.until(`the observer sees ${count} copies`, () => web.copies().length === count);

  await t.step('a second copy is noticed', async () => {
    const { backup, local } = site.storage;
    await cluster.call('POST', `/nodes/${home}/vzdump`, {
      vmid: web.vmid,
      storage: backup,
      mode: 'snapshot',
    });
    const volids = await cluster.column(
      `/nodes/${other}/storage/${backup}/content?vmid=${web.vmid}`,
      'volid',
    );
    const archive = volids.find((volid) => volid.includes('backup/')) ?? '';
    const restore = { vmid: twin.vmid, storage: local, onboot: 0 };
    if (kind === 'vm') await cluster.call('POST', `/nodes/${other}/qemu`, { ...restore, archive });
    else await cluster.call('POST', `/nodes/${other}/lxc`, { ...restore, ostemplate: archive, restore: 1 });
    const overlaps = await t.allowTwoCopies('started on purpose', async () => {
      await power('start');
      await untilCopies(2);
      await power('stop');
      await untilCopies(1);
    });
    assert.deepEqual(overlaps, twice);
  });

  await t.step('a copy without a link does not count', async () => {
    await cluster.call('PUT', `${pathOf(twin)}/config`, { net0: `${net},link_down=1` });
    await power('start');
    await t.sleep(kind === 'vm' ? 60 : 3);
    assert.equal(web.copies().length, 1);
  });

  // The rest needs a node's kernel. The lab's observer reads the true state instead.
  if (!t.isReal || kind === 'vm') return;
  await t.step("a second interface on a disconnected node is noticed after the node's return", async () => {
    await power('stop');
    await cluster.call('PUT', `${pathOf(twin)}/config`, {
      net1: `name=eth1,bridge=${site.bridge},link_down=1`,
    });
    await power('start');
    const link = `ip link set veth${twin.vmid}i1`;
    const inside = `nsenter -n -t $(lxc-info -pHn ${twin.vmid}) ip link set eth1 up`;
    const later = `sleep 30; ${inside}; ${link} up master ${site.bridge}; sleep 5; ${link} down nomaster`;
    const overlaps = await t.allowTwoCopies('connected on purpose', async () => {
      await cluster.root(other, `systemd-run --collect sh -c '${later}'`, () => undefined);
      await cluster.disconnect(other);
      await t.sleep(40);
      await cluster.connect(other);
      // The observer's next attempt to connect may take ten seconds to begin.
      await t.sleep(20);
    });
    assert.deepEqual(overlaps, twice);
  });
});
