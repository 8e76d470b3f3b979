/** Tests the suite itself: the observer must notice a split-brain that root causes, without ProxWarden. */
import assert from 'node:assert/strict';
import { Sequence } from '../sequence.ts';

export const observer = new Sequence('observer', { access: ['token'] }, async (t) => {
  const { cluster, site } = t;
  const [home, other] = t.nodes;
  const web = await t.createContainer('web', { node: home });
  const vmid = web.vmid + 1_000_000;

  await t.step('a second copy is noticed', async () => {
    const { backup, local } = site.storage;
    await cluster.call('POST', `/nodes/${home}/vzdump`, { vmid: web.vmid, storage: backup, mode: 'suspend' });
    const volids = await cluster.column(
      `/nodes/${other}/storage/${backup}/content?vmid=${web.vmid}`,
      'volid',
    );
    const ostemplate = volids.find((volid) => volid.includes('backup/')) ?? '';
    await cluster.call('POST', `/nodes/${other}/lxc`, {
      vmid,
      ostemplate,
      restore: 1,
      storage: local,
      onboot: 0,
    });
    const overlaps = await t.allowTwoCopies('started on purpose', async () => {
      await cluster.call('POST', `/nodes/${other}/lxc/${vmid}/status/start`);
      await t.sleep(3);
      await cluster.call('POST', `/nodes/${other}/lxc/${vmid}/status/stop`);
      await t.until('one copy is left', () => web.copies().length === 1);
    });
    assert.deepEqual(overlaps, [`web ran twice: ${vmid} on ${other} and ${web.vmid} on ${home}`]);
  });
});
