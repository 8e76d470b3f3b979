/** The five-minute job is planned only for guests for which it is cheap, and follows their copies. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobCommand } from '../../../lib/decide/backups/job-coverage.ts';
import {
  planFrequentBackups,
  type FrequentPlan,
} from '../../../lib/features/doctor/decide/backups/frequent-plan.ts';
import { buildDoctorContext } from '../../../lib/features/doctor/decide/context.ts';
import type { VmSpec } from '../../../lib/lab/spec.ts';
import { addStorage, onBackupServer, withFrequentJob } from './frequent.ts';
import { container, extra, storage, takenOver, yaml } from './inject.ts';
import { healthyInventory, healthyWorld, runDoctor, type DoctorSetup } from './run-doctor.ts';
import { twins } from './twins.ts';

function three(setup: DoctorSetup): void {
  setup.world = healthyWorld([1, 2, 3]);
  setup.files['home.yaml'] = healthyInventory([1, 2, 3]);
}

function withVm(setup: DoctorSetup, change: Partial<VmSpec> = {}): void {
  setup.world = {
    ...setup.world,
    vms: [{ vmid: 201, node: 'pve1', hostname: 'vm', running: true, ...change }],
  };
  extra(setup, 'vm', 'vmid: 201\n    nodes: [pve2]\n    checks: [runs: true]');
}

async function planned(plant: (setup: DoctorSetup) => void) {
  const plans: FrequentPlan[] = [];
  const { diagnosis } = await runDoctor(
    (setup) => {
      three(setup);
      plant(setup);
    },
    ({ inventory, facts }) => {
      plans.push(planFrequentBackups(buildDoctorContext(inventory, facts)));
      return Promise.resolve();
    },
  );
  const [plan] = plans;
  assert.ok(plan !== undefined);
  return {
    ...plan,
    findings: diagnosis.findings,
    jobs: plan.clusters.flatMap(({ jobs }) => jobs),
    why: Object.fromEntries(plan.leftOut.map(({ name, why }) => [name, why])),
  };
}

test('one job covers the cheap guests and their copies, and excludes everything else', async () => {
  const { jobs, why, findings, lists } = await planned((p) => {
    onBackupServer(p);
    withVm(p);
    addStorage(p, { id: 'plain', path: '/plain', content: ['rootdir'] });
    container(p, 102, { storage: 'plain' });
    yaml(p, /^ {2}ct3:\n(?: {4}.*\n)+/m, '');
  });
  assert.deepEqual(Object.keys(why), ['ct2']);
  const copiesOf102 = [1, 2, 3, 4, 5, 6, 7, 8, 9].map((step) => `${step}000102`).join();
  const testsAndStandbys = [0, 1, 2]
    .flatMap((turn) => [101, 102, 201].map((vmid) => `999${turn}00${vmid}`))
    .join();
  assert.deepEqual(jobs.map(jobCommand), [
    [
      `pvesh create /cluster/backup --id proxwarden-frequent --all 1 --exclude 102,103,${copiesOf102},${testsAndStandbys}`,
      "--storage nas-frequent --schedule '*/5' --mode snapshot --pbs-change-detection-mode metadata",
      '--fleecing enabled=1,storage=local --prune-backups keep-last=12,keep-hourly=24,keep-daily=7',
      '--notification-mode legacy-sendmail --mailnotification failure --mailto root',
      "--notes-template '{{guestname}}' --comment 'created by proxwarden init'",
    ].join(' '),
  ]);
  assert.deepEqual(lists[0]?.byCluster.get('home'), ['nas', 'nas-frequent']);
  const offer = findings.find(({ id }) => id === 'backup-five-minutes');
  assert.match(offer?.text ?? '', /^ct1 and vm can be backed up every 5 minutes/);
  assert.match(offer?.fix ?? '', /reads the VM's whole disk/);
});

const COSTLY: readonly (readonly [
  what: string,
  name: string,
  why: RegExp,
  plant: (p: DoctorSetup) => void,
])[] = [
  ['a stopped VM', 'vm', /not running/, (p) => withVm(p, { running: false })],
  [
    'a VM without thin storage for fleecing',
    'vm',
    /no thin-provisioned storage/,
    (p) => {
      withVm(p);
      p.world = storage(p, 'local', { type: 'zfspool' });
    },
  ],
  [
    'a VM that an hourly job backs up to another entry',
    'vm',
    /job hourly backs it up every 1 h/,
    (p) => {
      withVm(p);
      p.world = { ...p.world, jobs: [{ id: 'hourly', storage: 'nas', schedule: 'hourly' }] };
    },
  ],
  [
    'a container whose copy would have no snapshots',
    'ct1',
    /its copy would be on plain/,
    (p) => {
      addStorage(p, { id: 'plain', path: '/plain', content: ['rootdir'] });
      yaml(p, 'restoreStorage: local', 'restoreStorage: plain');
    },
  ],
  ['a container with FUSE', 'ct1', /FUSE/, (p) => container(p, 101, { config: { features: 'fuse=1' } })],
  [
    'a guest on the node of the backup server',
    'ct1',
    /would survive pve1/,
    (p) => void (p.world = storage(p, 'nas', { server: '10.0.0.11' })),
  ],
];

for (const [what, name, reason, plant] of COSTLY)
  test(`leaves out ${what}`, async () => {
    const { why, gaining } = await planned((p) => {
      onBackupServer(p);
      plant(p);
    });
    assert.match(why[name] ?? '', reason);
    assert.ok(gaining.every(({ guest }) => guest.name !== name));
  });

test("each of two stand-alone nodes gets a job to the other's server, and both entries", async () => {
  const { jobs, lists, clusters } = await planned((p) => {
    twins(p, undefined, 102);
    const servers = [1, 2].map((n) => ({
      id: `pbs${n}`,
      type: 'pbs',
      path: '/pbs',
      content: ['backup'],
      server: `10.0.0.1${n}`,
      export: `pbs${n}`,
    }));
    const [first, second] = [p.world, ...p.others].map((world) => ({
      ...world,
      storages: [
        ...world.storages.map((s) => (s.id === 'local' ? { ...s, type: 'lvmthin' } : s)),
        ...servers,
      ],
      tokens: world.tokens.map((token) => ({ ...token, privileges: { '/': ['*'] } })),
    }));
    assert.ok(first !== undefined && second !== undefined);
    [p.world, p.others[0]] = [first, second];
    for (const file of ['home.yaml', 'other.yaml'])
      p.files[file] = (p.files[file] ?? '').replace('storage: nas', 'storage: [pbs1, pbs2]');
  });
  assert.deepEqual(
    jobs.map(({ params }) => params['storage']),
    ['pbs2-frequent', 'pbs1-frequent'],
  );
  assert.deepEqual(
    clusters.map(({ bases }) => bases.length),
    [2, 2],
  );
  const all = ['pbs1', 'pbs2', 'pbs1-frequent', 'pbs2-frequent'];
  assert.deepEqual(
    lists.flatMap(({ byCluster }) => [...byCluster.values()]),
    [all, all, all, all],
  );
});

test('a standby that has taken over is reported with the command that includes it', async () => {
  const { findings, jobs } = await planned((p) => {
    withFrequentJob(p, { job: { exclude: [999_100_101, 999_200_101] } });
    takenOver(p);
  });
  const command = 'pvesh set /cluster/backup/proxwarden-frequent --exclude 999200101';
  assert.deepEqual(findings.find(({ id }) => id === 'backup-job-missing')?.commands, [command]);
  assert.deepEqual(jobs.map(jobCommand), [command]);
});

test('the five-minute job does not hide that the nightly job misses a copy', async () => {
  const { findings } = await planned((p) => {
    p.world = { ...p.world, jobs: [{ id: 'nightly', storage: 'nas', schedule: '21:00', vmids: [101] }] };
    withFrequentJob(p);
    takenOver(p);
  });
  assert.deepEqual(findings.find(({ id }) => id === 'backup-job-missing')?.commands, [
    'pvesh set /cluster/backup/nightly --vmid 101,999100101',
  ]);
});

test('a nightly keep-last on the storage of a frequent job is reported', async () => {
  const { findings, why } = await planned((p) => {
    onBackupServer(p);
    p.world = {
      ...p.world,
      jobs: [...(p.world.jobs ?? []), { id: 'often', storage: 'nas', schedule: '*/5' }],
    };
  });
  assert.match(why['ct1'] ?? '', /job often already/);
  assert.match(
    findings.find(({ id }) => id === 'backup-history-short')?.text ?? '',
    /cover 35 min because job often/,
  );
});
