import assert from 'node:assert/strict';
import { access, constants, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import * as z from 'zod';
import { exampleInventory } from '../../../lib/lab/control/example-inventory.ts';
import { examplePorts, exampleWorld } from '../../../lib/lab/control/example.ts';
import { InputError } from '../../../lib/util/errors.ts';

const world = exampleWorld({ portBase: 18_000, secret: '0' });

test('the committed inventory is the one for port base 18000', async () => {
  assert.equal(await readFile('inventory/example/home.yaml', 'utf8'), exampleInventory(18_000));
});

test('another port base changes only the ports of the inventory', () => {
  const moved = exampleInventory(23_000);
  assert.ok(!moved.includes('127.0.0.1:18'));
  assert.equal(moved.replaceAll('127.0.0.1:23', '127.0.0.1:18'), exampleInventory(18_000));
});

test('all ports differ, and lie within 100 of the base', () => {
  const { api, ...others } = examplePorts(18_000);
  assert.deepEqual(api, { pve1: 18_006, pve2: 18_016, pve3: 18_026 });
  const ports = [...Object.values(api), ...Object.values(others)];
  assert.equal(new Set(ports).size, ports.length);
  for (const port of ports) assert.ok(port > 18_000 && port < 18_100, String(port));
});

test('a port base with too few ports above it is refused', () => {
  for (const base of [80, 65_500, 18_000.5, Number.NaN]) assert.throws(() => examplePorts(base), InputError);
});

const Inventory = z.object({
  cluster: z.string(),
  nodes: z.record(z.string(), z.object({ fence: z.array(z.unknown()).min(1) })),
  guests: z.record(
    z.string(),
    z.object({
      vmid: z.number(),
      nodes: z.array(z.string()),
      checks: z.array(z.unknown()).min(1),
      hooks: z.object({ after: z.array(z.string()) }).optional(),
    }),
  ),
});

test('the inventory matches the world’s cluster, nodes and containers, with the other nodes as targets', () => {
  const inventory = Inventory.parse(parse(exampleInventory(18_000)));
  assert.equal(inventory.cluster, world.cluster);
  const guests = [...world.containers, ...(world.vms ?? [])];
  const nodes = world.nodes.map(({ name }) => name);
  assert.deepEqual(Object.keys(inventory.nodes), nodes);
  assert.deepEqual(
    Object.entries(inventory.guests)
      .map(([name, { vmid }]) => `${vmid} ${name}`)
      .toSorted(),
    guests.map(({ vmid, hostname }) => `${vmid} ${hostname}`),
  );
  for (const { vmid, nodes: targets } of Object.values(inventory.guests)) {
    const home = guests.find((container) => container.vmid === vmid)?.node;
    for (const target of targets)
      assert.ok(nodes.includes(target) && target !== home, `${vmid} to ${target}`);
  }
});

test('every service of the world has a check at its address', () => {
  const text = exampleInventory(18_000);
  for (const { hostname, services } of world.containers) {
    for (const { host, port } of services ?? [])
      if (host === '127.0.0.1') assert.ok(text.includes(`${host}:${port}`), `${hostname} ${port}`);
  }
});

test('every address that the lab reports is local, because `init` connects to all of them', () => {
  const told = [
    ...world.nodes.map(({ ip }) => ip),
    ...world.containers.flatMap(({ ip = '', services = [] }) => [ip, ...services.map(({ host }) => host)]),
  ];
  assert.deepEqual(
    told.filter((address) => address !== '' && !address.startsWith('127.')),
    [],
  );
});

test('the hook that the inventory names can be executed', async () => {
  const { guests } = Inventory.parse(parse(exampleInventory(18_000)));
  const hooks = Object.values(guests).flatMap((container) => container.hooks?.after ?? []);
  assert.equal(hooks.length, 1);
  for (const hook of hooks) await access(`inventory/example/${hook}`, constants.X_OK);
});

test('the token has exactly the documented minimal privileges', () => {
  const storage = ['Datastore.Audit', 'Datastore.AllocateSpace'];
  assert.deepEqual(
    world.tokens.map(({ privileges }) => privileges),
    [
      {
        '/': ['Sys.Audit', 'Sys.Console'],
        '/vms': [
          'VM.Audit',
          'VM.Backup',
          'VM.PowerMgmt',
          'VM.Config.Options',
          'VM.Allocate',
          'VM.GuestAgent.Audit',
          'VM.Config.CDROM',
          'VM.Config.HWType',
        ],
        '/storage/local': storage,
        '/storage/nas': storage,
        '/sdn/zones/localnetwork': ['SDN.Use'],
        '/mapping': ['Mapping.Use'],
        // These are for test restores only.
        '/pool/proxwarden-drill': ['VM.Config.Network', 'VM.Config.Disk', 'VM.GuestAgent.Unrestricted'],
      },
    ],
  );
});

test('every container has backups that are 4 and 28 hours old, and restores in 2 to 4 seconds', () => {
  for (const { vmid, diskMiB = 0 } of world.containers) {
    const ages = (world.backups ?? [])
      .filter((backup) => backup.vmid === vmid)
      .map(({ ageSeconds }) => ageSeconds / 3600);
    assert.deepEqual(new Set(ages), new Set([4, 28]));
    assert.equal(ages.length, 2);
    const seconds = diskMiB / (world.throughputMiB ?? 100);
    assert.ok(seconds >= 1.5 && seconds <= 4, `${vmid}: ${seconds} s`);
  }
});
