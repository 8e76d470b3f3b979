/** Two stand-alone nodes with a plug each, from `init` to `uninstall --cluster`. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { EXIT } from '../../../lib/util/errors.ts';
import { WRITEBACK_SECONDS } from '../boot-hold.ts';
import { IMPATIENT, type Settings } from '../proxwarden.ts';
import { Sequence, type Context } from '../sequence.ts';

const NodeConfig = z.object({ 'startall-onboot-delay': z.coerce.number().optional() });
const Audit = z.object({
  nodes: z.array(z.object({ containers: z.array(z.object({ container: z.string(), outcome: z.string() })) })),
});

export const pair = new Sequence('pair', { topologies: ['standalone'] }, async (t) => {
  const { cluster, proxwarden, site, step } = t;
  const [home, other] = t.nodes;
  const web = await t.createContainer('web', { node: home });
  const original = { node: home, vmid: web.vmid };
  const onboot = async (copy: typeof original): Promise<unknown> => (await cluster.config(copy))['onboot'];
  const delays = (): Promise<(number | undefined)[]> =>
    Promise.all(
      t.nodes.map(
        async (node) => (await cluster.get(`/nodes/${node}/config`, NodeConfig))['startall-onboot-delay'],
      ),
    );
  const untilHealthy = (): Promise<unknown> =>
    proxwarden.pollUntil('web is healthy', ({ code }) => code === EXIT.ok);

  await step('init', async () => {
    await proxwarden.initStandalone();
    await equip(t);
    await proxwarden.run(['init', '--pair', 'automatic', '--password-file', site.passwordFile], {
      answers: [[/Do both plugs/, 'yes']],
    });
    assert.deepEqual(await delays(), [120, 120]);
    for (const node of t.nodes)
      await proxwarden.run([
        'init',
        '--rights',
        '--cluster',
        node,
        '--yes',
        '--password-file',
        site.passwordFile,
      ]);
    await proxwarden.run('backup');
    await untilHealthy();
    assert.equal(await onboot(original), 1);
  });

  await step('rehearsal', async () => {
    const since = t.now();
    const answers = [
      [/to start:/, home],
      [/Press Enter/, ''],
    ] as const;
    await proxwarden.run(`rehearse ${home}`, { answers });
    await untilBooted(t, home, since);
    await web.expect({ ...original, marker: 'web' });
    await untilHealthy();
    const audited = (await proxwarden.json('audit', Audit, { exit: 'any' })).nodes.flatMap(
      ({ containers }) => containers,
    );
    assert.deepEqual(audited, [{ container: 'web', outcome: 'automatic' }]);
  });

  await step('power failure and automatic failover', async () => {
    await web.write('backed up');
    await proxwarden.run('backup web');
    await web.write('not backed up');
    // As if the node failed during a backup.
    await cluster.root(home, `pct set ${web.vmid} --lock backup`, (lab) =>
      lab.editConfig(web.vmid, (text) => `${text}lock: backup\n`),
    );
    await t.sleep(WRITEBACK_SECONDS);
    await cluster.crash(home);
    await proxwarden.pollUntil('web responds', () => web.responding());
    assert.equal(cluster.plug(home), 'off');
    assert.equal(await onboot(await web.expect({ node: other, marker: 'backed up' })), 1);
  });

  await step('fence on', async () => {
    const since = t.now();
    await web.write('on the copy');
    const fenceOn = `fence on ${home} --yes ${home}`;
    if (t.access === 'shell') await proxwarden.run(fenceOn);
    else {
      await proxwarden.run(fenceOn, { exit: EXIT.blocked });
      assert.equal(cluster.plug(home), 'off');
      const repair = proxwarden.start(`${fenceOn} --keep-power`);
      await t.until('the lock is reported', () => repair.output().includes(`pct unlock ${web.vmid}`));
      await cluster.root(home, `pct unlock ${web.vmid}`, (lab) => lab.unlockByHand(web.vmid));
      assert.equal((await repair.ended).code, EXIT.ok);
    }
    assert.equal(await onboot(original), 0);
    await untilBooted(t, home, since);
    await web.expect({ node: other, marker: 'on the copy' });
    await untilHealthy();
  });

  await step('failback', async () => {
    await proxwarden.run('failback web --yes');
    assert.equal(await onboot(await web.expect({ ...original, marker: 'on the copy' })), 1);
    await untilHealthy();
    await proxwarden.run('cleanup web --now --yes web');
  });

  await step('uninstall --cluster', async () => {
    // This releases the last backup from before the outage.
    await proxwarden.run('ack web');
    await untilHealthy();
    for (const node of t.nodes)
      await proxwarden.run(['uninstall', '--cluster', node, '--yes', '--password-file', site.passwordFile]);
    assert.deepEqual(await delays(), [undefined, undefined]);
    for (const part of cluster.parts())
      assert.ok(!(await part.column('/access/users', 'userid')).includes('proxwarden@pve'));
    await web.expect({ node: home, marker: 'on the copy' });
  });
});

/** Waits for the end of the start delay, and of the `startall` after it. */
async function untilBooted({ cluster, until }: Context, node: string, since: number): Promise<void> {
  const Tasks = z.array(z.object({ starttime: z.number(), endtime: z.number().optional() }));
  await until(`${node} has started its guests`, async () =>
    (await cluster.get(`/nodes/${node}/tasks?typefilter=startall`, Tasks)).some(
      ({ starttime, endtime }) => starttime * 1000 > since && endtime !== undefined,
    ),
  );
  await cluster.untilOnline();
}

/** Adds plugs, notifications and the root shell. Each node's file gets its own plug, and only the first the global settings. */
export async function equip({ proxwarden, nodes }: Context): Promise<void> {
  const [home, other] = nodes;
  const all = Object.entries({ ...(await proxwarden.equipment()), ...IMPATIENT });
  const only = (pattern: RegExp): Settings => Object.fromEntries(all.filter(([key]) => pattern.test(key)));
  for (const node of nodes)
    proxwarden.configure(only(new RegExp(`^(nodes\\.${node}\\.|defaults|canaries|shell)`)), node);
  proxwarden.configure({ limits: undefined }, other);
  const targets = { 'guests.web.mode': undefined, 'guests.web.nodes': [`${other}/${other}`, home] };
  proxwarden.configure({ ...only(/^(notify|limits)/), ...targets }, home);
}
