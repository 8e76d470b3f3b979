/** With backups every five minutes, a node failure at the worst moment loses at most six minutes, and the failback completes. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { FREQUENT_NAMESPACE, frequentStorageOf } from '../../../lib/model/cluster/frequent-storage.ts';
import { EXIT } from '../../../lib/util/errors.ts';
import type { InLab } from '../driver.ts';
import type { Guest } from '../guest.ts';
import { Sequence, type Context } from '../sequence.ts';

const PERIOD_SECONDS = 300;
const MAX_LOSS_SECONDS = 360;
const SNAPSHOT_TYPES = new Set(['lvmthin', 'zfspool', 'rbd', 'btrfs']);
/** vzdump logs this before it transfers the data. After a later line, a small guest's backup would end before the crash. */
const TRANSFER = 'creating Proxmox Backup Server archive';

const Printed = z.object({ commands: z.array(z.string()) });
const NodeTime = z.object({ time: z.number() });
const TaskLog = z.array(z.object({ t: z.string() }));

/** A value of the guest's counter, and when it was read. */
interface Reading {
  readonly count: number;
  readonly at: number;
}

export const fiveMinuteJob = new Sequence(
  'five-minute-job',
  { topologies: ['three', 'two-qdevice'], access: ['token'], everyCombination: true },
  async (t) => {
    const { cluster, proxwarden, step, now } = t;
    const [home, other] = t.nodes;
    const { local, backup } = t.site.storage;
    const types = await cluster.storageTypes();
    if (types.get(backup) !== 'pbs') return t.skip(`${backup} is no Proxmox Backup Server`);
    if (t.kind === 'container' && !SNAPSHOT_TYPES.has(types.get(local) ?? ''))
      return t.skip(`${local} has no snapshots`);
    const web = await t.createGuest('web', { node: home });
    await web.startCounter();

    await step('ProxWarden creates the job', async () => {
      await proxwarden.setUp();
      await createJob(t);
    });

    await step('the job makes a full backup', async () => {
      await pollUntilJob(t);
      await cluster.untilEnd(await untilTransfer(t, home));
    });

    const { readings, transferSeconds } = await step('the job makes an incremental backup', async () => {
      await pollUntilJob(t);
      const backUp = async (): Promise<number> => {
        const upid = await untilTransfer(t, home);
        const start = now();
        await cluster.untilEnd(upid);
        return (now() - start) / 1000;
      };
      const ended = backUp();
      const [seconds, read] = await Promise.all([ended, readCounterUntil(t, web, ended)]);
      return { readings: read, transferSeconds: seconds };
    });

    await step('the node fails just before the next backup would end', async () => {
      await pollUntilJob(t);
      await untilTransfer(t, home);
      await cluster.crash(home);
      const crashedAt = now();
      await proxwarden.pollUntil('web responds', () => web.responding(), { seconds: 600 });
      const downSeconds = (now() - crashedAt) / 1000;
      const restored = Number((await web.expect({ node: other })).marker);
      const lastKept = readings.findLast(({ count }) => count <= restored);
      assert.ok(lastKept !== undefined, `the copy has ${restored}, which is older than the previous backup`);
      const lostSeconds = (crashedAt - lastKept.at) / 1000;
      const newest = readings.at(-1)?.count ?? 0;
      assert.ok(
        restored < newest + PERIOD_SECONDS / 10,
        'the backup ended before the crash, so this proves nothing',
      );
      const worstSeconds = lostSeconds + transferSeconds;
      t.note(
        `data loss ${lostSeconds.toFixed(0)} s, or ${worstSeconds.toFixed(0)} s at the very end of the backup; ` +
          `downtime ${downSeconds.toFixed(0)} s with short grace periods`,
      );
      assert.ok(worstSeconds <= MAX_LOSS_SECONDS, `up to ${worstSeconds} s of data are lost`);
    });

    await step('the job backs up the copy, and its old node returns', async () => {
      const copy = await web.expect({ node: other });
      await proxwarden.bringBack(home);
      await pollUntilJob(t);
      await cluster.untilEnd(await untilTransfer(t, other, copy.vmid));
    });

    await step('a failback completes, although the job is about to start', async () => {
      await web.write('before the failback');
      await pollUntilJob(t);
      await proxwarden.run('failback web --yes');
      await web.expect({ node: home, vmid: web.vmid, marker: 'before the failback' });
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === EXIT.ok);
    });
  },
);

/** Runs the commands that `init` prints. For a VM it runs only those that `init` cannot, so that both ways are tested. */
async function createJob({ cluster, proxwarden, site, nodes: [node], kind }: Context): Promise<void> {
  const { backupServerPasswordFile: password, passwordFile } = site;
  const id = frequentStorageOf(site.storage.backup);
  const addStorage: InLab = (lab) =>
    lab.storages.add({ id, type: 'pbs', namespace: FREQUENT_NAMESPACE, path: '', content: ['backup'] });
  const { commands } = await proxwarden.json('init --frequent-backups --print', Printed);
  for (const command of commands)
    if (command.includes('proxmox-backup-client')) {
      // Without the password, the namespace must exist.
      if (password !== undefined)
        await cluster.root(node, `export PBS_PASSWORD_FD=0; ${command}`, () => undefined, password);
    } else if (command.startsWith('pvesm add')) await cluster.root(node, command, addStorage);
    else if (kind === 'container') await cluster.root(node, command, () => undefined);
  await proxwarden.run(['init', '--frequent-backups', '--yes', '--password-file', passwordFile]);
  assert.deepEqual(await cluster.column('/cluster/backup', 'schedule'), ['*/5']);
  assert.deepEqual(await cluster.column('/cluster/backup', 'storage'), [id]);
}

/** Runs `check-and-failover` every minute, and returns ten seconds before the job's next run. */
async function pollUntilJob({ cluster, proxwarden, nodes, now, sleep }: Context): Promise<void> {
  const { time } = await cluster.get(`/nodes/${nodes[1]}/time`, NodeTime);
  const end = now() / 1000 + PERIOD_SECONDS - (time % PERIOD_SECONDS) - 10;
  const secondsLeft = (): number => end - now() / 1000;
  while (secondsLeft() > 30) {
    await proxwarden.run('check-and-failover', { exit: 'any' });
    await sleep(Math.max(Math.min(secondsLeft(), 60), 0));
  }
  await sleep(Math.max(secondsLeft(), 0));
}

/** Waits until a backup on the node begins its transfer, and returns its task ID. */
async function untilTransfer({ cluster, until }: Context, node: string, vmid?: number): Promise<string> {
  const upid = await cluster.untilTask(node, 'vzdump', undefined, { everySeconds: 0.5 });
  const log = `/nodes/${node}/tasks/${encodeURIComponent(upid)}/log`;
  const isTransfer = ({ t: line }: { t: string }): boolean =>
    line.includes(TRANSFER) && (vmid === undefined || line.includes(`/${vmid}/`));
  await until('the transfer begins', async () => (await cluster.get(log, TaskLog)).some(isTransfer), {
    everySeconds: 0.2,
  });
  return upid;
}

/** Reads the counter every second until `end` settles. */
async function readCounterUntil(
  { now, sleep }: Context,
  guest: Guest,
  end: Promise<unknown>,
): Promise<Reading[]> {
  const readings: Reading[] = [];
  const ended = Promise.allSettled([end]).then(() => true);
  do {
    const at = now();
    const page = await guest.read();
    if (page !== null) readings.push({ count: Number(page), at });
  } while (!(await Promise.race([ended, sleep(1).then(() => false)])));
  const counts = readings.map(({ count }) => count);
  assert.ok(Math.max(...counts) > Math.min(...counts), 'the guest does not count');
  return readings;
}
