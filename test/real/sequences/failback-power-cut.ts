/** The home node loses power while a failback overwrites the original. The service polls all the while. */

import assert from 'node:assert/strict';
import { commandIn, DEFAULT_SETUP, failOver, inbox, paste, PATIENT, setUp } from '../default-setup.ts';
import { run } from '../on-nodes.ts';
import { Sequence } from '../sequence.ts';
import { addBallast, slowDownRestores, untilRestoring } from '../slow-restores.ts';

const CONTINUE = { answers: [[/Continue\?/, 'yes']] } as const;

export const failbackPowerCut = new Sequence('failback-power-cut', DEFAULT_SETUP, async (t) => {
  const { cluster, nodes, site, step } = t;
  const [home, second, host = second] = nodes;
  const web = await t.createContainer('web', { node: home });
  await t.createContainer('db', { node: second });
  await addBallast(t, web);
  await setUp(t);
  const failback = await failOver(t, web);
  const { node, vmid } = await web.expect({ marker: 'on the copy' });
  const liftLimit = await slowDownRestores(t, home);

  await step(`${home} fails during the extraction, and the copy runs again without an operator`, async () => {
    const moving = run(t, host, failback, { ...CONTINUE, exit: 'any' });
    await untilRestoring(t, home);
    await t.until('the original is overwritten', async () => {
      const { lock, rootfs } = await cluster.config({ node: home, vmid: web.vmid });
      return lock === 'create' && rootfs === undefined;
    });
    // The service must have seen the half-restored container.
    await t.sleep(12);
    assert.equal((await cluster.config({ node: home, vmid: web.vmid }))['lock'], 'create');
    await cluster.crash(home);
    const since = t.now();
    await web.expect({ node, vmid, marker: 'on the copy' }, PATIENT);
    t.note(`the copy responded ${Math.round((t.now() - since) / 1000)} s after the power cut`);
    assert.notEqual((await moving).code, 0);
    await web.write('after the power cut');
  });

  await step(`${home} returns, and notifications name the lock and the leftover disk`, async () => {
    const received = inbox(t);
    await cluster.powerOn(home);
    await cluster.untilOnline();
    await liftLimit();
    await paste(t, home, await commandIn(t, received, 'pct unlock'));
    const volumes = `/nodes/${home}/storage/${site.storage.local}/content?vmid=${web.vmid}`;
    const [volume] = await cluster.column(volumes, 'volid');
    const disk = /\w+-\d+-disk-\d+/.exec(volume ?? '')?.[0];
    assert.ok(disk !== undefined, 'the restore has left no disk');
    await t.until(`a notification names ${disk}`, () => received().includes(disk));
    await paste(t, home, `pvesm free ${volume}`);
    await web.expect({ node, vmid, marker: 'after the power cut' });
  });

  await step('a later failback completes', async () => {
    await run(t, host, failback, CONTINUE);
    await web.expect({ node: home, vmid: web.vmid, marker: 'after the power cut' });
  });
});
