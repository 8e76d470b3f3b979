/** Tests `init` on nodes that are in no cluster. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { offerPairSetup, setUpPair } from '../../../lib/features/setup/cli/init/pair/pair.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { told } from '../../support/e2e/stage.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { cluster, TOKEN } from './init-cluster.ts';
import { person, setting } from './init-person.ts';
import { rootStage } from './init-stage-root.ts';

test('adding a second stand-alone node makes each node a target for the other’s guests', async (t) => {
  const dir = tempFolder(t);
  const alone = async (name: string) => {
    const { endpoint, pins } = await cluster(t, (world) => ({
      ...world,
      cluster: null,
      nodes: world.nodes.filter((node) => node.name === name),
      containers: world.containers.filter(({ node }) => node === name),
      vms: [
        {
          vmid: 201,
          node: name,
          hostname: `vm-${name}`,
          running: true,
          memoryMiB: 1,
          diskMiB: 1,
          storage: 'local',
        },
      ],
    }));
    return { endpoint: [endpoint(name)], fingerprint: pins[name] };
  };
  const first = await init(setting(dir, await alone('pve1')));
  const second = setting(dir, await alone('pve2'), person(''));
  await init(second);
  assert.match(
    second.told,
    /^There is no target node for web and vm-pve1 on pve1 yet\. pve2\/pve2 can be added /m,
  );
  const { guests } = loadInventory(dir, { env: {} });
  const places = (name: string) => guests[name]?.nodes.map(({ cluster: place, node }) => `${place}/${node}`);
  assert.deepEqual([guests['web']?.mode, places('web')], ['protect', ['pve2/pve2', 'pve1/pve1']]);
  assert.deepEqual([guests['db']?.mode, places('db')], ['protect', ['pve1/pve1', 'pve2/pve2']]);
  assert.deepEqual([places('vm-pve1'), places('vm-pve2')], [places('web'), places('db')]);
  assert.equal(guests['web']?.failover.autostart, 'pve');
  assert.equal(
    readFileSync(first.file, 'utf8'),
    first.text.replaceAll('mode: observe', 'nodes: [ pve2/pve2, pve1 ]'),
  );

  const autostarts = () =>
    ['web', 'db'].map((name) => loadInventory(dir, { env: {} }).guests[name]?.failover.autostart);
  const unasked = setting(dir, { yes: true }, person());
  await offerPairSetup(unasked);
  assert.match(unasked.told, /these guests do not start while the ProxWarden host or the other node is down/);
  await offerPairSetup(setting(dir, {}, person('')));
  assert.deepEqual(autostarts(), ['pve', 'pve'], 'neither --yes nor Enter turns onboot off');
  await assert.rejects(
    setUpPair('automatic', setting(dir, {})),
    /pve1 has no fence device that can switch its power/,
  );
  await offerPairSetup(setting(dir, {}, person('yes')));
  assert.deepEqual(autostarts(), ['proxwarden', 'proxwarden']);
  await offerPairSetup(setting(dir, {}, person()));
});

test('each stand-alone node restores the other’s guests to a storage that it has', async (t) => {
  const dir = tempFolder(t);
  for (const [name, storage] of Object.entries({ pve1: 'fast', pve2: 'tank' })) {
    const { endpoint, pins } = await cluster(t, (world) => ({
      ...world,
      cluster: null,
      nodes: world.nodes.filter((node) => node.name === name),
      storages: world.storages.map((spec) => (spec.id === 'local' ? { ...spec, id: storage } : spec)),
      containers: world.containers
        .filter(({ node }) => node === name)
        .map((guest) => ({ ...guest, storage })),
    }));
    await init(
      setting(
        dir,
        { endpoint: [endpoint(name)], fingerprint: pins[name] },
        name === 'pve1' ? undefined : person(''),
      ),
    );
  }
  const { web, db } = loadInventory(dir, { env: {} }).guests;
  assert.deepEqual([web?.failover.restoreStorage, web?.elsewhere['pve2']?.restoreStorage], ['fast', 'tank']);
  assert.deepEqual([db?.failover.restoreStorage, db?.elsewhere['pve1']?.restoreStorage], ['tank', 'fast']);
});

test('init reports that the containers and VMs of a single node have no target node', async (t) => {
  const { endpoint, pins } = await cluster(t, (world) => ({
    ...world,
    cluster: null,
    nodes: world.nodes.slice(0, 1),
    containers: world.containers.filter(({ vmid }) => vmid === 101),
    vms: [
      {
        vmid: 201,
        node: 'pve1',
        hostname: 'home',
        running: true,
        memoryMiB: 1,
        diskMiB: 1,
        storage: 'local',
      },
    ],
  }));
  const at = ['--endpoint', endpoint('pve1'), '--fingerprint', pins['pve1'] ?? '', '--token', 'env:TOKEN'];
  const cwd = tempFolder(t);
  const ran = await inProcess(['init', ...at, '--yes', '--skip-ports', '--inventory', 'inventory'], {
    cwd,
    env: { TOKEN },
  });
  assert.equal(ran.code, 0, told(ran));
  assert.match(
    ran.stdout,
    /^ {2}web and home: no target node; to add another stand-alone node, run `proxwarden init` again/m,
  );
});

for (const [directory, expected] of [
  ['/y', 0],
  ['/z', 1],
] as const)
  test(`a second stand-alone node with the same vmid gets ${expected === 0 ? 'no job in the same' : 'a job in another'} directory`, async (t) => {
    const alone = (name: string, path: string) =>
      rootStage(t, (world) => ({
        ...world,
        cluster: null,
        nodes: world.nodes.filter((node) => node.name === 'pve1'),
        storages: world.storages.map((storage) =>
          storage.id === 'nas' ? { ...storage, server: 'nas.invalid', path } : storage,
        ),
        containers: world.containers
          .filter(({ vmid }) => vmid === 101)
          .map((guest) => ({ ...guest, hostname: name })),
        jobs: [],
      }));
    const [first, second] = [await alone('web', '/y'), await alone('db', directory)];
    const { dir } = first.initContext('home', {});
    for (const [name, { initContext, passwordFile }] of Object.entries({ attic: first, cellar: second }))
      await init({ ...initContext('home', { cluster: name, passwordFile, yes: true }), dir });
    assert.equal((await first.root.inspect.backupJobs()).length, 1);
    assert.equal((await second.root.inspect.backupJobs()).length, expected);
  });
