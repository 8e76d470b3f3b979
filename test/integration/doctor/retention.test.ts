/** Tests the advice that reduces data loss: a backup job that runs more often and keeps at least as much as before. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { retainingRules } from '../../../lib/decide/backups/prune.ts';
import { runsOfWeek } from '../../../lib/decide/backups/schedule.ts';
import {
  jobRetention,
  maxRetainedCount,
  retentionFor,
} from '../../../lib/features/doctor/decide/backups/retention.ts';
import type { DoctorFinding } from '../../../lib/features/doctor/decide/facts.ts';
import type { RetentionPolicy } from '../../../lib/model/inventory/inventory.ts';
import { parseBackupResults } from '../../../lib/observe/backups/backup-results.ts';
import { fc } from '../../seeded.ts';
import { saved, small, storage, yaml } from './inject.ts';
import { runDoctor, type DoctorSetup } from './run-doctor.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const NONE: RetentionPolicy = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };

/** The backups that a job has kept after each of its runs, pruned as Proxmox VE does it. */
function kept(
  before: readonly number[],
  runs: readonly number[],
  weeks: readonly number[],
  keep: RetentionPolicy,
): { readonly at: number; readonly all: readonly number[] }[] {
  let all = before;
  return weeks.flatMap((week) =>
    runs.map((minute) => {
      const at = 4 * DAY_MS + week * 7 * DAY_MS + minute * 60_000;
      const now = [at, ...all];
      const rules = retainingRules(now, keep);
      all = now.filter((_, index) => rules[index] !== null);
      return { at, all };
    }),
  );
}

test('the suggested retention keeps every day and week that the job covers today', () => {
  const few = fc.integer({ min: 0, max: 9 });
  const policy = fc.record({
    last: few,
    hourly: few,
    daily: few,
    weekly: fc.integer({ min: 0, max: 4 }),
    monthly: fc.integer({ min: 0, max: 2 }),
    yearly: fc.constant(0),
  });
  const schedule = fc.constantFrom(
    '21:00',
    'daily',
    'mon..fri 22:30',
    'sat 03:00',
    '2,14:00',
    '0/6:15',
    'sat,sun 5:00',
  );
  fc.assert(
    fc.property(policy, schedule, fc.constantFrom(1, 2, 4, 6), (keep, event, hours) => {
      fc.pre(maxRetainedCount(keep) > 0);
      const runs = runsOfWeek(event) ?? [];
      fc.pre(runs.every((minute) => (minute - (runs[0] ?? 0)) % (hours * 60) === 0));
      const then = retentionFor(keep, runs, hours * HOUR_MS);
      assert(then !== null);
      const first = (runs[0] ?? 0) % (hours * 60);
      const often = Array.from({ length: (7 * 24) / hours }, (_, index) => first + index * hours * 60);
      const weeks = Array.from({ length: 16 }, (_, week) => week);
      const past = kept([], runs, weeks, keep).at(-1)?.all ?? [];
      const later = weeks.slice(0, 12).map((week) => week + 16);
      const [old, now] = [kept(past, runs, later, keep), kept(past, often, later, then)];
      const span = runs.length === 1 ? 7 * DAY_MS : runs.length > 7 ? HOUR_MS * hours : DAY_MS;
      for (const { at, all } of old) {
        const here = now.find((one) => one.at === at)?.all;
        assert(here !== undefined, `the run of ${at} is missing from the new schedule`);
        const fine = all.slice(0, keep.last + keep.hourly);
        for (const one of all) {
          const most = span < DAY_MS && !fine.includes(one) ? DAY_MS : span;
          // The rules by week and by month take the newest backup of their period, however often the job runs.
          const near = keep.weekly + keep.monthly > 0 ? Math.max(most, 7 * DAY_MS) : most;
          assert(
            here.some((other) => Math.abs(other - one) <= near),
            `${event} ${JSON.stringify(keep)} → ${JSON.stringify(then)}: nothing near ${(at - one) / DAY_MS} days`,
          );
        }
      }
    }),
    { numRuns: 40 },
  );
});

test('a nightly job that keeps one week of backups still does so when it runs hourly', () => {
  const nightly = runsOfWeek('21:00') ?? [];
  const weekly = runsOfWeek('sat 03:00') ?? [];
  assert.deepEqual(retentionFor({ ...NONE, last: 7 }, nightly, HOUR_MS), { ...NONE, hourly: 24, daily: 7 });
  assert.deepEqual(retentionFor({ ...NONE, last: 4 }, weekly, 4 * HOUR_MS), {
    ...NONE,
    hourly: 6,
    weekly: 4,
  });
});

test('parses the mode, duration and size of each backup from the job log', () => {
  const log = `INFO: starting new backup job: vzdump --all 1 --storage nas --mode snapshot
INFO: Starting Backup of VM 103 (lxc)
INFO: status = running
INFO: mode failure - some volumes do not support snapshots
INFO: trying 'suspend' mode instead
INFO: backup mode: suspend
INFO: archive file size: 1.5GB
INFO: Finished Backup of VM 103 (00:01:05)
INFO: Starting Backup of VM 104 (qemu)
ERROR: Backup of VM 104 failed - VM is locked (backup)
INFO: Starting Backup of VM 105 (lxc)
INFO: status = stopped
INFO: backup mode: stop
INFO: Finished Backup of VM 105 (01:00:00)`;
  assert.deepEqual(parseBackupResults('pve1', log.split('\n')), [
    { vmid: 103, node: 'pve1', mode: 'suspend', ran: true, ms: 65_000, bytes: 1.5 * 2 ** 30 },
    { vmid: 105, node: 'pve1', mode: 'stop', ran: false, ms: HOUR_MS, bytes: null },
  ]);
});

test("a VM's data is what its backup has transferred, without the zeros", () => {
  const log = `INFO: Starting Backup of VM 201 (qemu)
INFO: creating vzdump archive '/mnt/nas/dump/vzdump-qemu-201.vma.zst'
INFO: backup is sparse: 3.00 GiB (75%) total zero data
INFO: transferred 4.00 GiB in 23 seconds (178.1 MiB/s)
INFO: archive file size: 512MB
INFO: Finished Backup of VM 201 (00:00:24)`;
  const [{ bytes, unpacked } = {}] = parseBackupResults('pve1', log.split('\n'));
  assert.deepEqual([bytes, unpacked?.bytes], [2 ** 29, 2 ** 30]);
});

test("an incremental backup to a backup server says nothing about a VM's data", () => {
  const sizeAfter = (line: string): number | undefined =>
    parseBackupResults('pve1', [
      'INFO: Starting Backup of VM 201 (qemu)',
      "INFO: creating Proxmox Backup Server archive 'vm/201/2026-11-22T12:00:00Z'",
      line,
      'INFO: transferred 1.00 GiB in 23 seconds (44.5 MiB/s)',
      'INFO: Finished Backup of VM 201 (00:00:24)',
    ])[0]?.unpacked?.bytes;
  const incremental = 'INFO: using fast incremental mode (dirty-bitmap), 1.0 GiB dirty of 32.0 GiB total';
  assert.deepEqual(['', incremental].map(sizeAfter), [2 ** 30, undefined]);
});

async function steps(plant: (setup: DoctorSetup) => void): Promise<DoctorFinding[]> {
  const { diagnosis } = await runDoctor(plant);
  return diagnosis.findings.filter(({ id }) => id === 'backup-more-often');
}

/** Test restores, which the job would otherwise back up every hour. */
const EXCLUDE = '--exclude 999000101,999000102,999000103,999000104,999000105,999000106,999000107';

test('suggests one command that runs the job more often, and states the cost', async () => {
  const [step, ...more] = await steps((p) => saved(p));
  assert.deepEqual(more, []);
  assert.deepEqual(step?.commands, [
    `pvesh set /cluster/backup/nightly --schedule '*:00' --prune-backups keep-hourly=24,keep-daily=7 ${EXCLUDE}`,
  ]);
  assert.equal(
    step.text,
    'job nightly leaves up to 1 d between backups of ct1, ct2, ct3, ct4, ct5 and 2 more, so a node failure could lose that much data',
  );
  assert.equal(
    step.fix,
    'back up every hour and keep the current daily backups (4 s per run, up to 16.4 GiB more on nas, which has 98.9 GiB free). The command excludes standbys and test copies',
  );
});

test('for a backup server, mentions deduplication and advises checking its prune jobs first', async () => {
  // Without that mode, these guests would be offered the five-minute job.
  const onServer = (p: DoctorSetup): void => {
    saved(p, { server: true });
    yaml(p, 'storage: nas', 'storage: nas, mode: suspend');
  };
  const [step] = await steps(onServer);
  const advice =
    "back up every hour; this is cheap because a backup server stores only changes (at most 4 s per run). ProxWarden cannot see the server's prune jobs, so first check that they keep 24 hourly backups (keep-hourly)";
  assert.equal(step?.fix, `${advice}. The command excludes standbys and test copies`);
  assert.deepEqual(step.commands, [
    `pvesh set /cluster/backup/nightly --schedule '*:00' --prune-backups keep-hourly=24,keep-daily=7 --pbs-change-detection-mode metadata ${EXCLUDE}`,
  ]);
  const [alone] = await steps((p) => {
    onServer(p);
    p.world = { ...p.world, jobs: [{ id: 'nightly', storage: 'nas', schedule: '21:00' }] };
  });
  assert.equal(alone?.fix, `${advice}, then set the job's schedule to \`*:00\` (Datacenter → Backup)`);
  assert.deepEqual(alone.commands, []);
});

test('does not suggest more frequent backups in stop mode', async () => {
  assert.deepEqual(await steps((p) => saved(p, { mode: 'stop' })), []);
});

test('suggests no change if the job does not prune, or if another job prunes the same backups', async () => {
  for (const jobs of [
    [{ id: 'nightly', storage: 'nas', schedule: '21:00' }],
    [
      { id: 'nightly', storage: 'nas', schedule: '21:00', prune: { 'keep-last': 7 } },
      { id: 'weekly', storage: 'nas', schedule: 'sun 03:00', prune: { 'keep-last': 4 }, vmids: [103] },
    ],
  ])
    assert.deepEqual(
      (
        await steps((p) => {
          saved(p);
          p.world = { ...p.world, jobs };
        })
      ).map(({ commands }) => commands),
      [],
    );
});

test("an unreadable retention is reported, counts as no default, and hides none of the storages' other settings", async () => {
  const { facts, diagnosis } = await runDoctor((setup) => {
    small(setup);
    setup.world = storage(setup, 'nas', { pruneBackups: 'keep-last=many' });
  });
  const nas = facts.clusters['home']?.storages?.find((each) => each.storage === 'nas') ?? assert.fail();
  assert.deepEqual([nas.shared, nas.location === undefined, nas.retention], [true, false, undefined]);
  const [job = assert.fail()] = facts.clusters['home']?.jobs ?? [];
  assert.equal(jobRetention({ ...job, storage: 'nas', retention: null }, [nas]), undefined);
  assert.ok(diagnosis.findings.some(({ text }) => text.includes('prune-backups of nas')));
});
