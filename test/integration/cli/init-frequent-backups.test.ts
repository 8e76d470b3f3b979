/** `init --frequent-backups` creates the job only once its storage exists, and lists that storage in the inventory. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setUpFrequentBackups } from '../../../lib/features/setup/cli/init/backups/frequent-backups.ts';
import { writeStorageLists } from '../../../lib/features/setup/cli/init/backups/list-storages.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { uninstallFromCluster } from '../../../lib/features/setup/cli/uninstall-cluster.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { StorageSpec } from '../../../lib/lab/spec.ts';
import { BlockedError } from '../../../lib/util/errors.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { healthy } from '../doctor/run-doctor.ts';
import { twins } from '../doctor/twins.ts';
import { setting } from './init-person.ts';
import { rootStage } from './init-stage-root.ts';
import { ADDRESSES, guest, LOCAL, PASSWORDS, serverOn, twoNodes } from './init-two-nodes-stage.ts';

const PBS: StorageSpec = { id: 'pbs', type: 'pbs', path: '/y', content: ['backup'], server: '127.0.0.60' };
const ENTRY: StorageSpec = { ...PBS, id: 'pbs-frequent', namespace: 'frequent' };

/** A cluster after its first `init`. Adding to `storages` stands for `pvesm add`. */
async function stage(t: TestContext) {
  const storages: StorageSpec[] = [
    { id: 'local', type: 'lvmthin', path: '/x', content: ['rootdir', 'images'] },
    // An unreadable setting of another storage must not matter.
    { id: 'isos', type: 'dir', path: '/z', content: ['iso'], pruneBackups: 'keep-last=many' },
    PBS,
  ];
  const { root, initContext, passwordFile } = await rootStage(t, (world) => ({
    ...world,
    storages,
    containers: world.containers.slice(0, 2).map((spec) => ({ ...spec, services: [] })),
    jobs: [{ id: 'nightly', storage: 'pbs', schedule: '21:00' }],
  }));
  const context = initContext('first', { passwordFile, yes: true });
  context.invocation.runtime.probe = (spec) =>
    Promise.resolve({ probe: spec.label, ok: true, answered: true, latencyMs: 1, reason: 'ok', attempts: 1 });
  context.invocation.io.out = context.log;
  context.invocation.io.err = context.log;
  const { file } = await init(context);
  const jobs = async (): Promise<string[]> => (await root.inspect.backupJobs()).map(({ id }) => id);
  return { root, context, storages, file, jobs, passwordFile };
}

test('waits for the storage, then creates the job once, and uninstall names what it keeps', async (t) => {
  const { root, context, storages, file, jobs, passwordFile } = await stage(t);
  const before = readFileSync(file, 'utf8');
  const roles = await root.accounts.roles();
  await setUpFrequentBackups(context, true);
  await assert.rejects(setUpFrequentBackups(context, false), BlockedError);
  assert.match(
    context.told,
    /^pvesm add pbs pbs-frequent .* --namespace frequent --password < \S+\/pbs\.pw$/m,
  );
  storages.push({ ...PBS, id: ENTRY.id });
  await assert.rejects(setUpFrequentBackups(context, false), /is not a separate namespace/);
  assert.deepEqual([await jobs(), readFileSync(file, 'utf8')], [['nightly'], before]);

  storages.splice(-1, 1, ENTRY);
  await setUpFrequentBackups(context, false);
  await setUpFrequentBackups(context, false);
  assert.match(context.told, /already covers all suitable guests/);
  assert.deepEqual(await jobs(), ['nightly', 'proxwarden-frequent']);
  assert.deepEqual(await root.accounts.roles(), roles);
  assert.equal(
    readFileSync(file, 'utf8'),
    before.replace(/\bstorage: pbs\b/, 'storage: [ pbs, pbs-frequent ]'),
  );

  const inventory = loadInventory(context.dir, { env: {} });
  await uninstallFromCluster({ ...context, cluster: '', inventory, flags: { passwordFile, yes: true } });
  assert.match(
    context.told,
    /pvesh delete \/cluster\/backup\/proxwarden-frequent[^]*pvesm remove pbs-frequent/,
  );
  assert.deepEqual(await root.accounts.acl(), []);
});

test('edits the entries of the guests if one has its own storage', async (t) => {
  const { context, storages, file } = await stage(t);
  storages.push(ENTRY);
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace(/^( +)vmid: 102\b.*$/m, '$&\n$1backup: { storage: pbs, mode: stop }'),
  );
  await setUpFrequentBackups(context, false);
  const { guests } = loadInventory(context.dir, { env: {} });
  assert.deepEqual(
    Object.fromEntries(Object.values(guests).map(({ vmid, backup }) => [vmid, backup.storages])),
    {
      101: ['pbs', 'pbs-frequent'],
      102: undefined,
    },
  );
});

test("the guided setup of two nodes creates a job on each, to the other node's server", async (t) => {
  const storages = [
    { ...LOCAL, type: 'lvmthin', content: ['rootdir', 'images'] },
    serverOn('pve1'),
    serverOn('pve2'),
  ];
  const { run, labs, folder, inventory, contentOf } = twoNodes(
    t,
    {
      pve1: { storages, containers: [guest('pve1', 100, 'web', 'http 10.0.0.21:80')] },
      pve2: { storages, containers: [guest('pve2', 100, 'db', 'tcp 10.0.0.22:5432')] },
    },
    'pve1',
  );
  const [passwords, nodes] = [Object.values(PASSWORDS), [...labs.all]];
  const addEntries = (): string => {
    const defined = nodes.shift()?.spec.storages ?? assert.fail('asked a third time');
    const entries = defined
      .filter(({ type }) => type === 'pbs')
      .map((base) => ({
        ...base,
        id: `${base.id}-frequent`,
        namespace: 'frequent',
        export: `${base.id}/frequent`,
      }));
    Object.assign(defined, [...defined, ...entries]);
    return 'yes';
  };
  await run(`init --token-file ${folder}/pve1.token`, [
    [/Address of one node/, ADDRESSES.pve1],
    [/Address of the second node/, ADDRESSES.pve2],
    [/fingerprint match|five-minute job/, 'yes'],
    [/Password of root/, () => passwords.shift() ?? assert.fail('a third password')],
    [/Have you run them/, addEntries],
    [/Install the service/, 'no'],
  ]);
  assert.deepEqual((await contentOf('pve1')).jobs, ['pbs-pve2', 'pbs-pve2-frequent']);
  assert.deepEqual((await contentOf('pve2')).jobs, ['pbs-pve1', 'pbs-pve1-frequent']);
  assert.deepEqual(inventory().guests['db']?.backup.storages, [
    'pbs-pve1',
    'pbs-pve2',
    'pbs-pve1-frequent',
    'pbs-pve2-frequent',
  ]);
  assert.doesNotMatch((await run('doctor --verbose')).output, /every 5 minutes|frequent.*(?:missing|not)/);
});

test('storages with other IDs in the second cluster are listed there too, and an invalid result is reverted', (t) => {
  const dir = tempFolder(t);
  const setup = healthy(0);
  twins(setup);
  for (const [name, text] of Object.entries(setup.files)) writeFileSync(join(dir, name), text);
  const ct1 = () => loadInventory(dir, { env: {} }).guests['ct1'] ?? assert.fail('ct1 is missing');
  const write = (there: readonly string[]): string[] => {
    const byCluster = new Map(Object.entries({ pve1: ['nas', 'nas-frequent'], pve2: there }));
    return writeStorageLists(
      [{ guest: ct1(), byCluster }],
      loadInventory(dir, { env: {} }),
      setting(dir, {}),
    );
  };
  assert.throws(() => write(['far']), /the inventory was not changed/);
  assert.equal(readFileSync(join(dir, 'home.yaml'), 'utf8'), setup.files['home.yaml']);
  write(['far', 'far-frequent']);
  assert.deepEqual(ct1().elsewhere['pve2']?.backupStorages, ['far', 'far-frequent']);
});
