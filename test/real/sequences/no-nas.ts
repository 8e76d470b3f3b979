/** Two nodes with only `local` keep each other's backups. Each node fails in turn, also in the middle of a copy. */

import assert from 'node:assert/strict';
import { DEFAULT_SETUP, inbox, initAnswers, notifiedCommand, paste, PATIENT } from '../default-setup.ts';
import type { Guest } from '../guest.ts';
import { exposeDevices, installDeb, PURGE, run } from '../on-nodes.ts';
import { Sequence } from '../sequence.ts';

const FILES = '/etc/pve/priv/proxwarden/inventory/*.yaml';
const directoryOn = (node: string): string => `/var/lib/vz/proxwarden-${node}`;

export const noNas = new Sequence('no-nas', { ...DEFAULT_SETUP, topologies: ['two'] }, async (t) => {
  const { cluster, nodes, step } = t;
  const [first, second] = nodes;
  const web = await t.createContainer('web', { node: first });
  const db = await t.createContainer('db', { node: second });
  const received = inbox(t);
  const quietly = (node: string, command: string): Promise<string> =>
    cluster.root(node, command, () => undefined);

  /** Runs an owner's job on `local`, as "Run now" does. */
  const runJob = (node: string): Promise<string> =>
    paste(
      t,
      node,
      'vzdump --all 1 --storage local --mode snapshot --compress zstd --prune-backups keep-last=2 --quiet 1',
    );
  const newest = (node: string, directory: string, vmid: number): Promise<string> =>
    quietly(node, `cd ${directory}/dump && ls vzdump-*-${vmid}-*.zst | tail -n 1 | xargs -r sha256sum; true`);
  const untilCopied = async (vmid: number, from: string, to: string): Promise<void> => {
    const wanted = await newest(from, '/var/lib/vz', vmid);
    assert.notEqual(wanted.trim(), '');
    await t.until(
      `${to} has the archive of ${vmid}`,
      async () => (await newest(to, directoryOn(to), vmid)) === wanted,
      PATIENT,
    );
  };
  const hasPartial = async (node: string, { vmid }: Guest): Promise<boolean> =>
    (
      await quietly(node, `find ${directoryOn(node)}/dump/.proxwarden -name '*-${vmid}-*' -size +2M`)
    ).trim() !== '';
  const failOver = async (guest: Guest, failed: string, survivor: string, marker: string): Promise<void> => {
    await guest.write('not backed up');
    const command = await notifiedCommand(t, 'failover', () => cluster.crash(failed));
    await run(t, survivor, command, { answers: [[/powered off\?/, 'yes']] });
    await guest.expect({ node: survivor, marker });
  };

  await step('apt install and init', async () => {
    t.defer(async () => {
      for (const node of nodes)
        await paste(t, node, `pvesm remove proxwarden-${node}; rm -rf ${directoryOn(node)}`);
    });
    await installDeb(t, [first]);
    t.defer(async () => void (await paste(t, second, PURGE)));
    const { output } = await run(t, first, 'init', { answers: initAnswers(t, await exposeDevices(t)) });
    assert.match(output, /2 of 2 guests (are ready|may recover)/);
    assert.match(await paste(t, first, `cat ${FILES}`), /nightly: true/);
  });

  await step('one run of the job is copied, and doctor has no backup finding', async () => {
    for (const guest of [web, db]) await guest.write(`${guest.name} at night`);
    for (const node of nodes) await runJob(node);
    await untilCopied(web.vmid, first, second);
    await untilCopied(db.vmid, second, first);
    const { output } = await run(t, second, 'doctor', { exit: 'any' });
    assert.doesNotMatch(output, /^(fail|warn)\S* +(backup|storage)-/m);
  });

  await step(`${first} fails, and one confirmation recovers web`, async () => {
    await failOver(web, first, second, 'web at night');
    await web.write('on the copy');
  });

  const failback = await step(`${first} returns, and receives the backup of the copy`, async () => {
    const command = await notifiedCommand(t, 'failback', () => cluster.powerOn(first));
    await cluster.untilOnline();
    const copy = web.copies()[0]?.vmid ?? 0;
    await t.until(
      'the backup arrives',
      async () => (await newest(first, directoryOn(first), copy)).trim() !== '',
      PATIENT,
    );
    return command;
  });

  await step('the failback loses nothing', async () => {
    await run(t, first, failback, { answers: [[/Continue\?/, 'yes']] });
    await web.expect({ node: first, vmid: web.vmid, marker: 'on the copy' });
  });

  await step(`${second} fails while its newest archive is being copied`, async () => {
    await paste(
      t,
      first,
      String.raw`f=$(grep -l 'from: local' ${FILES}) && t=$(sed -E 's/^( *)from: local/&\n\1bandwidth: 1MiB/; s/\{ from: local/&, bandwidth: 1MiB/' $f) && echo "$t" >$f && grep -B4 bandwidth $f`,
    );
    await db.write('being copied');
    await paste(t, second, `pct exec ${db.vmid} -- dd if=/dev/urandom of=/ballast bs=1M count=40`);
    await runJob(second);
    await t.until('the copy has begun', () => hasPartial(first, db), PATIENT);
    await failOver(db, second, first, 'db at night');
    await web.expect({ node: first, marker: 'on the copy' });
    assert.equal(await hasPartial(first, db), false);
    await cluster.powerOn(second);
    await cluster.untilOnline();
  });

  for (const [role, node] of [
    ['keeper', second],
    ['source', first],
  ] as const)
    await step(`the ${role} loses power in mid-copy, and the copy is repeated`, async () => {
      await paste(t, first, `pct exec ${web.vmid} -- dd if=/dev/urandom of=/ballast bs=1M count=40`);
      await runJob(first);
      await t.until('the copy has begun', () => hasPartial(second, web), PATIENT);
      await cluster.crash(node);
      await cluster.powerOn(node);
      await cluster.untilOnline();
      await untilCopied(web.vmid, first, second);
      assert.equal(await hasPartial(second, web), false);
      await web.expect({ node: first, marker: 'on the copy' }, PATIENT);
      await db.expect({ node: first, marker: 'db at night' }, PATIENT);
      assert.doesNotMatch(received(), /not copied/);
    });
});
