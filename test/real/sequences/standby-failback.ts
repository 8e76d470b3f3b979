/** A standby takes over, and the guest returns to its node and its vmid with the data that the standby wrote. */

import assert from 'node:assert/strict';
import { EXIT } from '../../../lib/util/errors.ts';
import { Sequence } from '../sequence.ts';

export const standbyFailback = new Sequence(
  'standby-failback',
  { topologies: ['three', 'two-qdevice'], access: ['token'], everyCombination: true },
  async ({ cluster, proxwarden, nodes: [home, other], createGuest, step }) => {
    const web = await createGuest('web', { node: home });
    const vmids = async (): Promise<number[]> => (await cluster.guests()).map(({ vmid }) => vmid);

    const standby = await step('set up a standby', async () => {
      await proxwarden.setUp();
      proxwarden.configure({ 'guests.web.standby': { node: other } });
      await proxwarden.run('standby refresh web');
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === EXIT.ok);
      const [vmid, further] = (await vmids()).filter((one) => one !== web.vmid);
      assert.ok(vmid !== undefined && further === undefined);
      return vmid;
    });

    await step('the standby takes over', async () => {
      await cluster.crash(home);
      await proxwarden.pollUntil('web responds', () => web.responding());
      await web.expect({ node: other, vmid: standby, marker: 'web' });
      assert.equal(cluster.plug(home), 'off');
    });

    await step('node return', async () => {
      await web.write('on the standby');
      await proxwarden.bringBack(home);
      await web.expect({ node: other, vmid: standby });
    });

    await step('failback', async () => {
      await proxwarden.run(`failback --node ${home} --yes`);
      await web.expect({ node: home, vmid: web.vmid, marker: 'on the standby' });
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === EXIT.ok);
    });
  },
);
