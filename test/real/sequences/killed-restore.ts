/** The `tar` of a restore is killed, and Proxmox VE reports success. The copy must be restored again. */

import assert from 'node:assert/strict';
import { standbyVmids } from '../../../lib/model/copies/standby.ts';
import { Sequence, type Context } from '../sequence.ts';

const FIRST_COPY = 1_000_000;
const FILES = 3000;

/** Runs a command, and kills the `tar` that extracts that container. */
async function withKilledTar(
  { cluster, proxwarden }: Context,
  node: string,
  vmid: number,
  command: string,
): Promise<void> {
  const find = `pgrep -o -f "^tar xpf .*/lxc/${vmid}/rootfs"`;
  const kill = `timeout 150 sh -c 'until pid=$(${find}); do sleep 0.05; done; kill -KILL $pid'`;
  const [, { output }] = await Promise.all([
    cluster.root(node, kill, (lab) => lab.storages.killTar(node)),
    proxwarden.run(command),
  ]);
  assert.match(output, /its tar was killed.*restoring again/);
}

export const killedRestore = new Sequence(
  'killed-restore',
  { topologies: ['three'], access: ['token'] },
  async (t) => {
    const { cluster, proxwarden, step } = t;
    const [home, target] = t.nodes;
    // Only root can set these, and a token's restore keeps them.
    const web = await t.createContainer('web', {
      node: home,
      params: { features: 'keyctl=1,nesting=1', protection: 1 },
    });
    t.defer(async () => {
      for (const { node, vmid } of await cluster.guests())
        await cluster.call('PUT', `/nodes/${node}/lxc/${vmid}/config`, { protection: 0 });
    });
    // Enough files for the extraction to last.
    const fill = `mkdir /ballast; i=0; while [ $i -lt ${FILES} ]; do echo $i >/ballast/$i; i=$((i+1)); done`;
    await cluster.root(home, `pct exec ${web.vmid} -- sh -c '${fill}'`, () => undefined);
    await step('set up', () => proxwarden.setUp());
    const copy = { node: target, vmid: FIRST_COPY + web.vmid };

    await step('a move restores again, and the copy has all files and its features', async () => {
      await withKilledTar(t, target, copy.vmid, `failover web --planned --to ${target}`);
      await web.expect({ ...copy, marker: 'web' });
      const files = await cluster.root(target, `pct exec ${copy.vmid} -- ls /ballast | wc -l`, () =>
        String(FILES),
      );
      assert.equal(Number(files), FILES);
      assert.equal((await cluster.config(copy))['features'], 'keyctl=1,nesting=1');
    });

    await step('a standby is restored again, and passes its test', async () => {
      proxwarden.configure({ 'guests.web.standby': { node: home } });
      const [vmid = 0] = standbyVmids(web.vmid);
      await withKilledTar(t, home, vmid, 'standby refresh web');
      await proxwarden.run('drill web');
    });
  },
);
