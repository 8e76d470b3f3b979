/** A node loses its network but keeps running its guest. */

import assert from 'node:assert/strict';
import { Sequence } from '../sequence.ts';

export const disconnectedNode = new Sequence(
  'disconnected-node',
  { topologies: ['three', 'two-qdevice'], access: ['token'] },
  async ({ cluster, proxwarden, nodes: [home, other], createContainer, step }) => {
    const web = await createContainer('web', { node: home });
    await step('set up', () => proxwarden.setUp());

    await step('the node is fenced before the copy starts', async () => {
      await cluster.disconnect(home);
      await proxwarden.pollUntil('web responds', () => web.responding());
      await web.expect({ node: other, marker: 'web' });
      assert.equal(cluster.plug(home), 'off');
    });

    await step('the original stays stopped when its node returns', async () => {
      await web.write('on the copy');
      await cluster.connect(home);
      await cluster.powerOn(home);
      await cluster.untilOnline();
      await web.expect({ node: other, marker: 'on the copy' });
    });
  },
);
