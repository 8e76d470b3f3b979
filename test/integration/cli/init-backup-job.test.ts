/** `init` creates or extends a backup job only if it fits the storage, suits the guests, and prunes nothing without confirmation. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import type { InitFlags } from '../../../lib/features/setup/cli/init/types.ts';
import { uninstallFromCluster } from '../../../lib/features/setup/cli/uninstall-cluster.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { BackupSpec, BackupJobSpec, StorageSpec, VmSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import type { HostRoute } from '../../../lib/model/runtime.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { InputError } from '../../../lib/util/errors.ts';
import { person } from './init-person.ts';
import { rootStage } from './init-stage-root.ts';

const DAY_S = 86_400;
const NIGHTLY: BackupJobSpec = {
  id: 'nightly',
  storage: 'nas',
  schedule: '21:00',
  vmids: [102, 103, 104, 108],
};
const VM: VmSpec = { vmid: 201, node: 'pve1', hostname: 'files', running: true, memoryMiB: 1, diskMiB: 1 };

function storages(nas: Partial<StorageSpec> = {}): StorageSpec[] {
  return [
    { id: 'local', path: '/x', content: ['rootdir', 'images'], sizeMiB: 4_000_000 },
    { id: 'nas', path: '/y', content: ['backup'], shared: true, type: 'nfs', ...nas },
  ];
}

/** One backup of each guest for each of the last days. */
function daily(days: number, ...vmids: number[]): BackupSpec[] {
  return vmids.flatMap((vmid) =>
    Array.from({ length: days }, (_, day) => ({ vmid, storage: 'nas', ageSeconds: (day + 1) * DAY_S })),
  );
}

/** The jobs of the cluster after an `init` with these flags, and its output and prompts. */
async function afterInit(
  t: TestContext,
  world: Partial<WorldSpec>,
  {
    flags = { yes: true },
    answers,
    route,
  }: { flags?: Partial<InitFlags>; answers?: string[]; route?: HostRoute } = {},
) {
  const { root, initContext, passwordFile } = await rootStage(t, (before) => ({ ...before, ...world }));
  const asker = answers === undefined ? null : person(...answers);
  const context = initContext('first', { passwordFile, ...flags }, asker);
  if (route !== undefined) context.invocation.runtime.route = () => Promise.resolve(route);
  await init(context);
  return {
    context,
    root,
    jobs: await root.inspect.backupJobs(),
    protections: async () =>
      (await root.backups('pve1', 'nas')).filter((one) => one.protected).map(({ vmid }) => vmid),
    asked: asker?.questions ?? [],
    passwordFile,
  };
}

test('creates a job for all guests if none exists, and uninstall --cluster keeps it', async (t) => {
  const { context, jobs, root, passwordFile } = await afterInit(t, { jobs: [] });
  const [job] = jobs;
  assert.deepEqual(
    { ...job, guests: [] },
    {
      id: 'proxwarden',
      comment: 'created by proxwarden init',
      enabled: true,
      storage: 'nas',
      schedule: '00:30',
      mode: 'snapshot',
      byVmid: false,
      vmids: [],
      excluded: [],
      pool: null,
      retention: { 'keep-daily': 7, 'keep-weekly': 4 },
      guests: [],
    },
  );
  assert.match(context.told, /^ {2}estimate {2}up to [\d.]+ .iB per run, [\d.]+ .iB in total$/m);
  assert.deepEqual(
    context.told
      .split('\n')
      .filter((line) => /^ {2}(?:job|guests|storage|keeps|estimate) /.test(line) && line.length > 80),
    [],
  );
  const inventory = loadInventory(context.dir, { env: {} });
  const removed = await uninstallFromCluster({
    ...context,
    cluster: '',
    inventory,
    flags: { passwordFile, yes: true },
  });
  assert.ok(removed.length > 0);
  assert.match(context.told, /The backup job proxwarden is kept, because it backs up your guests/);
  assert.equal((await root.inspect.backupJobs()).length, 1);
});

for (const [what, nas] of Object.entries({
  'a disk of each node': { type: 'dir', shared: false },
  'the system disk, although it is marked as shared': { type: 'dir', path: '/var/lib/vz' },
}))
  test(`no job is created or extended on ${what}`, async (t) => {
    const fresh = await afterInit(t, { jobs: [], storages: storages(nas) });
    assert.deepEqual(fresh.jobs, []);
    assert.match(fresh.context.told, /Add a NAS or a Proxmox Backup Server/);
    const { jobs } = await afterInit(t, { jobs: [NIGHTLY], storages: storages(nas) });
    assert.deepEqual(
      jobs.map(({ vmids }) => vmids),
      [NIGHTLY.vmids],
    );
  });

test('the guest that serves the backup storage is neither backed up into itself nor protected', async (t) => {
  const vault = { ...VM, hostname: 'vault', mac: 'BC:24:11:00:00:60' };
  const world = { jobs: [], vms: [vault], storages: storages({ server: 'nas.invalid' }) };
  for (const isServer of [true, false]) {
    const mac = isServer ? vault.mac : null;
    const route: HostRoute = { address: null, mac, nameServers: [], gateway: null };
    const { jobs, context } = await afterInit(t, world, { route });
    assert.deepEqual(
      jobs.map(({ excluded }) => excluded),
      [isServer ? [vault.vmid] : []],
    );
    assert.equal('vault' in loadInventory(context.dir, { env: {} }).guests, !isServer);
  }
});

test('a job keeps only as many backups as fit, and excludes a guest if two of its backups do not fit', async (t) => {
  const world = (sizeMiB: number) => ({
    jobs: [],
    storages: storages({ sizeMiB }),
    vms: [{ ...VM, diskMiB: 100_000 }],
  });
  const [small] = (await afterInit(t, world(550_000))).jobs;
  assert.deepEqual([small?.retention, small?.excluded], [{ 'keep-daily': 3 }, []]);
  const [tiny] = (await afterInit(t, world(150_000))).jobs;
  assert.deepEqual([tiny?.retention, tiny?.excluded], [{ 'keep-daily': 7, 'keep-weekly': 4 }, [201]]);
  assert.deepEqual((await afterInit(t, world(1))).jobs, []);
});

test('neither the storage’s retention nor an existing job’s is used where it does not fit', async (t) => {
  const nas = { sizeMiB: 2_000_000, pruneBackups: 'keep-daily=60' };
  const { jobs } = await afterInit(t, {
    jobs: [{ ...NIGHTLY, vmids: [101, 102, 103, 104, 108] }],
    storages: storages(nas),
    vms: [{ ...VM, diskMiB: 100_000 }],
  });
  assert.deepEqual(
    jobs.map(({ id, vmids, retention }) => [id, vmids.includes(201), retention]),
    [
      ['nightly', false, null],
      ['proxwarden', true, { 'keep-daily': 7, 'keep-weekly': 4 }],
    ],
  );
});

test('a VM is left out while its backups would contain a passed-through disk, even if it is stopped', async (t) => {
  const disk = '/dev/disk/by-id/ata-A,serial=A,size=3726G';
  const vms = [
    { ...VM, config: { scsi1: disk } },
    { ...VM, vmid: 202, hostname: 'stopped', running: false, config: { scsi1: disk } },
    { ...VM, vmid: 203, hostname: 'excluded', config: { scsi1: `${disk},backup=0` } },
  ];
  const { jobs, context } = await afterInit(t, { jobs: [], storages: storages(), vms });
  assert.deepEqual(jobs[0]?.excluded, [201, 202]);
  assert.match(context.told, /qm set 201 --scsi1 \/dev\/disk\/by-id\/ata-A,serial=A,backup=0/);
});

test('a few existing backups are protected, but only those that the job would prune', async (t) => {
  const stranger = {
    vmid: 555,
    storage: 'nas',
    ageSeconds: DAY_S,
    foreign: { hostname: 'x', mac: 'BC:24:11:99:99:99' },
  };
  const { jobs, protections } = await afterInit(t, { jobs: [], backups: [...daily(2, 101, 105), stranger] });
  assert.deepEqual(jobs[0]?.retention, { 'keep-daily': 7, 'keep-weekly': 4 });
  assert.deepEqual(
    (await protections()).toSorted((a, b) => a - b),
    [101, 101, 105, 105],
  );
});

test('backups that cannot be protected are listed, and a job may prune them only after confirmation', async (t) => {
  const world = { jobs: [], backups: daily(7, 101) };
  const unasked = await afterInit(t, world);
  assert.deepEqual([unasked.jobs, await unasked.protections()], [[], []]);
  for (const { volid } of await unasked.root.backups('pve1', 'nas'))
    assert.ok(unasked.context.told.includes(volid));
  assert.deepEqual((await afterInit(t, world, { flags: {}, answers: ['', ''] })).jobs, []);
  const agreed = await afterInit(t, world, { flags: {}, answers: ['', 'yes'] });
  assert.deepEqual([agreed.jobs.length, await agreed.protections()], [1, []]);
  const roomy = await afterInit(t, { ...world, storages: storages({ maxProtected: 10 }) });
  assert.deepEqual([roomy.jobs.length, (await roomy.protections()).length], [1, 7]);
});

test('a job on a backup server prunes only if its storage sets a retention, and then existing backups count', async (t) => {
  const world = (nas: Partial<StorageSpec>) => ({
    jobs: [],
    backups: daily(7, 101),
    storages: storages({ type: 'pbs', server: 'pbs.invalid', ...nas }),
  });
  assert.deepEqual((await afterInit(t, world({}))).jobs[0]?.retention, { 'keep-all': 1 });
  assert.deepEqual((await afterInit(t, world({ pruneBackups: 'keep-last=3' }))).jobs, []);
});

test('no job is created where another machine backs up a guest under the same vmid', async (t) => {
  const foreign = { hostname: 'other', mac: 'BC:24:11:99:99:99' };
  const backups = [...daily(1, 101), { vmid: 101, storage: 'nas', ageSeconds: 2 * DAY_S, foreign }];
  const { jobs, protections } = await afterInit(t, { jobs: [], backups });
  assert.deepEqual([jobs, await protections()], [[], []]);
});

for (const [what, params] of Object.entries({
  'runs weekly': { schedule: 'sun 01:00' },
  'has a schedule that is not understood': { schedule: '*-*-01 01:00' },
  'stops its guests': { mode: 'stop' },
  'runs on one node': { node: 'pve2', vmid: '101,102,108' },
}))
  test(`a job that ${what} is not extended`, async (t) => {
    const { root, initContext, passwordFile } = await rootStage(t, (before) => ({
      ...before,
      jobs: [NIGHTLY],
    }));
    await root.accounts.setBackupJob({ id: 'nightly', isNew: false, params });
    const [before] = await root.inspect.backupJobs();
    await init(initContext('first', { passwordFile, yes: true }));
    const [after, added] = await root.inspect.backupJobs();
    assert.deepEqual(after, before);
    assert.deepEqual(
      [added?.schedule, added?.mode, added?.guests.includes(101)],
      ['00:30', 'snapshot', true],
    );
  });

test('extends a job with the guests that it does not cover', async (t) => {
  const nightly: BackupJobSpec = { id: 'nightly', storage: 'nas', schedule: '21:00', vmids: [101, 300] };
  const { jobs, asked } = await afterInit(t, { jobs: [nightly] }, { flags: {}, answers: ['', ''] });
  assert.deepEqual(asked, ['Apply these changes?', 'Extend the job?']);
  assert.deepEqual(
    jobs.map(({ id, vmids }) => [id, vmids]),
    [['nightly', [101, 300, 102, 103, 104, 108]]],
  );
});

test('--yes does not override an exclusion or a disabled job', async (t) => {
  const all: BackupJobSpec = { id: 'nightly', storage: 'nas', schedule: '21:00' };
  const excepted = await afterInit(t, { jobs: [{ ...all, exclude: [101, 105] }] });
  assert.deepEqual(excepted.jobs[0]?.excluded, [101, 105]);
  assert.match(
    excepted.context.told,
    /excludes web, perhaps[^]*pvesh set \/cluster\/backup\/nightly --exclude 105\b/,
  );
  const weekly = await afterInit(t, { jobs: [{ ...all, schedule: 'sun 01:00', exclude: [101] }] });
  assert.equal(weekly.jobs.length, 1);
  const off = await afterInit(t, { jobs: [{ ...all, enabled: false }] });
  assert.deepEqual(
    off.jobs.map(({ enabled }) => enabled),
    [false],
  );
  assert.doesNotMatch(off.context.told, /backup job/);
});

test('adding guests to a job that keeps one backup protects their older backups', async (t) => {
  const strict = { ...NIGHTLY, prune: { 'keep-last': 1 } };
  const backups = [{ vmid: 101, storage: 'nas', ageSeconds: DAY_S }];
  const { jobs, root } = await afterInit(t, { jobs: [strict], backups });
  assert.deepEqual(jobs[0]?.vmids, [102, 103, 104, 108, 101]);
  assert.equal((await root.backups('pve1', 'nas'))[0]?.protected, true);
});

test('a job for one node is unchanged, and a second job covers the other guests', async (t) => {
  const pve2: BackupJobSpec = { id: 'proxwarden', storage: 'nas', schedule: '21:00', node: 'pve2' };
  const { jobs } = await afterInit(t, { jobs: [pve2] });
  assert.deepEqual(
    jobs.map(({ id, node, vmids }) => [id, node, vmids]),
    [
      ['proxwarden', 'pve2', []],
      ['proxwarden-2', undefined, [101, 103, 104]],
    ],
  );
});

test('prints the command instead of creating the job without --yes and in a dry run', async (t) => {
  const command = /pvesh create \/cluster\/backup --id proxwarden --all 1 --storage nas /;
  for (const flags of [{}, { yes: true, dryRun: true }]) {
    const { jobs, context } = await afterInit(t, { jobs: [] }, { flags });
    assert.deepEqual(jobs, []);
    assert.match(context.told, command);
  }
});

test('a second init offers the job that the first did not create, even without new guests', async (t) => {
  const { root, initContext, passwordFile } = await rootStage(t, (before) => ({
    ...before,
    jobs: [],
    backups: [{ vmid: 101, storage: 'nas', ageSeconds: DAY_S }],
  }));
  await init(initContext('home', { passwordFile }));
  assert.deepEqual(await root.inspect.backupJobs(), []);
  const again = initContext('home', { passwordFile, yes: true });
  await init(again);
  assert.match(again.told, /No backup job covers web, db, /);
  assert.deepEqual(
    (await root.inspect.backupJobs()).map(({ id }) => id),
    ['proxwarden'],
  );
  assert.equal((await root.backups('pve1', 'nas'))[0]?.protected, true);
  // Only the service remains to be installed.
  await assert.rejects(
    init(initContext('home', { passwordFile, yes: true })),
    (error) =>
      error instanceof InputError &&
      /^this host does not monitor the guests yet; .*`proxwarden install`/.test(textOf(error.hint ?? '')),
  );
});
