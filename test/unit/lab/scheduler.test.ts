/** Tests scheduled backup jobs in the lab, with their retention, the locks on snapshots and the shared chunks. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BackupJobSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { isScheduled, localTime } from '../../../lib/lab/storage/calendar.ts';
import { expired, parseRetention } from '../../../lib/lab/storage/retention.ts';
import { Bench, list, WORLD } from '../../support/lab/world.ts';

const MINUTE = 60_000;
const JOB: BackupJobSpec = { id: 'frequent', storage: 'pbs', schedule: '*/5', vmids: [101] };

/** The lab starts at 12:00:00, and a full backup takes 5 s. */
function bench(job: Partial<BackupJobSpec> = {}, world: Partial<WorldSpec> = {}): Bench {
  return new Bench({
    world: {
      ...WORLD,
      pve: 9,
      storages: [
        ...WORLD.storages,
        { id: 'pbs', type: 'pbs', path: '', content: ['backup'] },
        { id: 'thin', type: 'lvmthin', path: '', content: ['rootdir', 'images'] },
      ],
      containers: WORLD.containers.map((guest) => ({ ...guest, storage: 'thin' })),
      backups: [{ vmid: 101, storage: 'pbs', ageSeconds: 60 }],
      jobs: [{ ...JOB, ...job }],
      scheduler: true,
      ...world,
    },
  });
}

function times({ lab }: Bench): string[] {
  return lab.status().backups.map(({ volid }) => volid.slice(-9, -1));
}

function newest({ lab }: Bench): string {
  return lab.status().backups.at(-1)?.volid ?? '';
}

async function protect(b: Bench, volid: string): Promise<string> {
  const path = `/nodes/pve2/storage/pbs/content/${encodeURIComponent(volid)}`;
  return (await b.call('pve2', 'PUT', path, { protected: 1 })).statusText;
}

async function restore(b: Bench, vmid: number): Promise<string> {
  const form = { vmid, ostemplate: newest(b), restore: 1, storage: 'thin' };
  return (await b.task('pve2', 'POST', '/nodes/pve2/lxc', form)).exitstatus;
}

test('calendar events select minutes in local time', () => {
  const sunday = localTime(Date.UTC(2026, 10, 22, 20, 30), 'Europe/Berlin');
  for (const schedule of ['*/5', '*:0/15', '21:30', '2,21:30', 'sat..sun 8..22:30', '*-22 */3:30'])
    assert.ok(isScheduled(schedule, sunday), schedule);
  for (const schedule of ['*/4', '20:30', 'hourly', 'mon..fri 21:30', 'sun', '*-01 21:30'])
    assert.ok(!isScheduled(schedule, sunday), schedule);
});

test('each retention rule keeps the newest backup of periods that no earlier rule covers', () => {
  const now = Date.UTC(2026, 10, 22, 12, 10);
  const backups = Array.from({ length: 1000 }, (_, n) => ({ at: now - n * 5 * MINUTE }));
  const kept = (rules: string): string[] => {
    const gone = new Set(expired(backups, parseRetention(rules)));
    return backups.filter((one) => !gone.has(one)).map(({ at }) => new Date(at).toISOString().slice(8, 16));
  };
  assert.deepEqual(kept('keep-last=2'), ['22T12:10', '22T12:05']);
  assert.deepEqual(kept('keep-daily=2'), ['22T12:10', '21T23:55']);
  assert.deepEqual(kept('keep-last=1,keep-hourly=1,keep-daily=1'), ['22T12:10', '22T11:55', '21T23:55']);
  assert.deepEqual(kept('keep-weekly=2'), ['22T12:10']);
  assert.equal(kept('keep-all=1').length, 1000);
});

test('a job runs on schedule with its own retention, but not without the scheduler or on a failed node', async () => {
  const [running, listed] = [bench({ prune: { 'keep-last': 3 } }), bench({}, { scheduler: false })];
  for (const { clock } of [running, listed]) await clock.advance(21 * MINUTE);
  assert.deepEqual(times(listed), ['11:59:00']);
  running.lab.kill('pve1');
  await running.clock.advance(6 * MINUTE);
  running.lab.revive('pve1');
  await running.clock.advance(2 * MINUTE);
  assert.deepEqual(times(running), ['12:10:03', '12:15:03', '12:20:03']);
});

test('a job is not started while it runs, and only the first backup in metadata mode reads everything', async () => {
  const b = bench({ options: { 'pbs-change-detection-mode': 'metadata' } }, { throughputMiB: 1 });
  await b.clock.advance(21 * MINUTE);
  assert.deepEqual(times(b), ['11:59:00', '12:05:03', '12:14:03', '12:15:03', '12:20:03']);
});

test('the task list keeps 25 finished tasks of each node', async () => {
  const b = bench({ schedule: '*/1' });
  await b.clock.advance(30.5 * MINUTE);
  assert.equal(list(await b.data('pve2', 'GET', '/cluster/tasks')).length, 25);
});

test('a backup locks the previous snapshot, and after a power loss until the keepalive or the boot', async () => {
  for (const boots of [false, true]) {
    const b = bench();
    const previous = newest(b);
    await b.clock.advance(5 * MINUTE + 6_000);
    assert.equal(await protect(b, previous), '400 Bad Request');
    b.lab.kill('pve1');
    await b.clock.advance(11 * MINUTE);
    assert.equal(await protect(b, previous), '400 Bad Request');
    if (boots) b.lab.revive('pve1');
    await b.clock.advance((boots ? 1 : 2) * MINUTE);
    assert.equal(await protect(b, previous), 'OK');
    assert.deepEqual(times(b), ['11:59:00']);
  }
});

test('a restore locks its snapshot, and its bytes are counted', async () => {
  const b = bench();
  await b.data('pve2', 'POST', '/nodes/pve2/lxc', { vmid: 901, ostemplate: newest(b), restore: 1 });
  await b.clock.advance(2_000);
  assert.equal(await protect(b, newest(b)), '400 Bad Request');
  await b.clock.advance(MINUTE);
  assert.equal(await protect(b, newest(b)), 'OK');
  const written = b.lab.storages.restores.map((one) => [one.node, one.vmid, one.bytes() / 1_048_576]);
  assert.deepEqual(written, [['pve2', 901, 512]]);
});

test('new backups inherit a missing chunk until the newest one fails its verification', async () => {
  const b = bench();
  b.lab.storages.spoilChunk(newest(b), 'missing');
  await b.clock.advance(11 * MINUTE);
  assert.match(await restore(b, 901), /exit code 255$/);
  b.lab.verify(newest(b), 'failed');
  await b.clock.advance(5 * MINUTE);
  assert.equal(await restore(b, 902), 'OK');
});
