/** Everything that a user does, from a fresh installation to `uninstall --cluster`. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { EXIT } from '../../../lib/util/errors.ts';
import type { Guest } from '../guest.ts';
import { CLUSTER } from '../proxwarden.ts';
import { Sequence, type Context } from '../sequence.ts';

const Diagnosis = z.object({ findings: z.array(z.object({ id: z.string(), level: z.string() })) });

export const lifecycle = new Sequence('lifecycle', { everyCombination: true }, async (t) => {
  const { cluster, proxwarden, step } = t;
  const [home, other] = t.nodes;
  const web = await t.createGuest('web', { node: home });
  const vmids = async (): Promise<number[]> => (await cluster.guests()).map(({ vmid }) => vmid);
  const untilOnlyOriginal = (): Promise<unknown> =>
    t.until('only the original is left', async () => (await vmids()).join() === `${web.vmid}`, {
      seconds: 30,
    });
  const accountsBefore = await accounts(t);

  await step('init', async () => {
    await proxwarden.setUp();
    assert.ok((await accounts(t)).includes('proxwarden@pve'));
  });

  await step('doctor', async () => {
    const { findings } = await proxwarden.json('doctor', Diagnosis, { exit: 'any' });
    const failures = findings.filter(({ level }) => level === 'fail').map(({ id }) => id);
    assert.deepEqual(failures, needsOperator(t) ? ['quorum-fragile'] : []);
  });

  await step('drill', async () => {
    await proxwarden.run('drill web');
    await untilOnlyOriginal();
    await web.expect({ node: home, vmid: web.vmid });
  });

  await step('rehearsal', async () => {
    const answers = [
      [/to start:/, home],
      [/Press Enter/, ''],
    ] as const;
    await proxwarden.run(`rehearse ${home}`, { answers, exit: needsOperator(t) ? EXIT.blocked : EXIT.ok });
    await cluster.untilOnline();
    await untilOnlyOriginal();
    await web.expect({ node: home, vmid: web.vmid, marker: 'web' });
    await untilHealthy(t);
  });

  await step('planned move', async () => {
    await web.write('before the move');
    await proxwarden.run(`failover web --planned --to ${other} --yes`);
    await web.expect({ node: other, marker: 'before the move' });
    await untilHealthy(t);
  });

  await step('failback', async () => {
    await web.write('before the failback');
    await proxwarden.run('failback web --yes');
    await web.expect({ node: home, vmid: web.vmid, marker: 'before the failback' });
    await untilHealthy(t);
  });

  await step('node failure', async () => {
    await web.write('backed up');
    await proxwarden.run('backup web');
    await web.write('not backed up');
    await failOver(t, web, home, other);
    await web.expect({ node: other, marker: 'backed up' });
    assert.ok(proxwarden.notifications.some(({ topic }) => topic === 'down'));
  });

  await step('node return', async () => {
    await web.write('on the copy');
    await proxwarden.bringBack(home);
    await web.expect({ node: other, marker: 'on the copy' });
    assert.equal((await cluster.config({ node: home, vmid: web.vmid, kind: web.kind }))['onboot'], 0);
  });

  await step('failback beside the original, which has data of its own', async () => {
    await proxwarden.run('failback web --keep-original --yes');
    assert.notEqual((await web.expect({ node: home, marker: 'on the copy' })).vmid, web.vmid);
    assert.ok((await vmids()).includes(web.vmid));
  });

  await step('standby', async () => {
    const before = await vmids();
    proxwarden.configure({ 'guests.web.standby': { node: other } });
    await proxwarden.run('standby refresh web');
    const [standby = 0] = (await vmids()).filter((vmid) => !before.includes(vmid));
    await untilHealthy(t);
    await failOver(t, web, home, other);
    await web.expect({ node: other, vmid: standby, marker: 'on the copy' });
    await proxwarden.bringBack(home);
    await web.expect({ node: other, vmid: standby });
  });

  await step('uninstall --cluster', async () => {
    const uninstall = ['uninstall', '--cluster', CLUSTER, '--yes', '--password-file', t.site.passwordFile];
    // The last backup before an outage is still protected, and only the token can release it.
    const { output } = await proxwarden.run(uninstall, { exit: EXIT.blocked });
    for (const [, command = ''] of output.matchAll(/`proxwarden ((?:ack|check-and-failover)[^`]*)`/g))
      await proxwarden.run(command);
    await proxwarden.run(uninstall);
    assert.deepEqual(await accounts(t), accountsBefore);
    await web.expect({ node: other, marker: 'on the copy' });
  });
});

/** Without a third vote or a root shell, only an operator can give the remaining node quorum. */
function needsOperator({ topology, access }: Context): boolean {
  return topology === 'two' && access === 'token';
}

function untilHealthy({ proxwarden }: Context): Promise<unknown> {
  return proxwarden.pollUntil('web is healthy', ({ code }) => code === EXIT.ok);
}

async function failOver(t: Context, web: Guest, failing: string, remaining: string): Promise<void> {
  const { cluster, proxwarden } = t;
  await cluster.crash(failing);
  if (needsOperator(t)) {
    await proxwarden.pollUntil('quorum is lost', ({ code }) => code === EXIT.inconclusive);
    assert.deepEqual(web.copies(), []);
    // The runbook's steps for two nodes.
    await cluster.powerOff(failing);
    await cluster.root(remaining, 'pvecm expected 1', (lab) => lab.expectOne(remaining));
  }
  await proxwarden.pollUntil('web responds', () => web.responding());
  assert.equal(cluster.plug(failing), 'off');
}

/** The names of all users, roles and pools. */
async function accounts({ cluster }: Context): Promise<string[]> {
  const lists = [
    await cluster.column('/access/users', 'userid'),
    await cluster.column('/access/roles', 'roleid'),
    await cluster.column('/pools', 'poolid'),
  ];
  return lists.flat().toSorted();
}
