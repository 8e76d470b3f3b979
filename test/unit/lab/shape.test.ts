/** Tests the cluster topologies that a lab can simulate, and their inventories. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { exampleWorlds } from '../../../lib/lab/control/example.ts';
import { labSettingsFor, writeExample } from '../../../lib/lab/control/inventory.ts';
import {
  topologyFlags,
  describeTopology,
  topologyIn,
  topologyFromFlags,
  DEFAULT_TOPOLOGY,
  type Topology,
} from '../../../lib/lab/control/topology.ts';
import { openLabs } from '../../../lib/lab/multi-lab.ts';
import { guestsOf } from '../../../lib/lab/spec.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { InputError } from '../../../lib/util/errors.ts';
import { temporaryFolder } from '../../support/lab/sockets.ts';
import { countingHex } from '../../support/lab/world.ts';

const typed = (given: Partial<Topology>): Topology | null =>
  topologyFromFlags({
    nodes: undefined,
    standalone: undefined,
    qdevice: undefined,
    pbs: undefined,
    ...given,
  });

const MUTUAL: Topology = { nodes: 2, pbs: true, standalone: true, qdevice: false, mutual: true };
const SHAPES: readonly Topology[] = [2, 3, 4, 8]
  .flatMap((nodes): Topology[] =>
    [false, true].flatMap((pbs) => [
      { nodes, pbs, standalone: false, qdevice: false },
      { nodes, pbs, standalone: true, qdevice: false },
      ...(nodes % 2 === 0 ? [{ nodes, pbs, standalone: false, qdevice: true }] : []),
    ]),
  )
  .concat(MUTUAL);

test('flags select the topology; a QDevice and stand-alone nodes imply two nodes', () => {
  assert.equal(typed({}), null);
  assert.deepEqual(typed({ qdevice: true }), { ...DEFAULT_TOPOLOGY, nodes: 2, qdevice: true });
  assert.deepEqual(typed({ standalone: true, nodes: 3 }), { ...DEFAULT_TOPOLOGY, standalone: true });
  assert.equal(describeTopology({ ...DEFAULT_TOPOLOGY, nodes: 2, qdevice: true }), 'two nodes and a QDevice');
  for (const wrong of [{ nodes: 1 }, { nodes: 9 }, { nodes: 2.5 }, { nodes: 3, qdevice: true }])
    assert.throws(() => typed(wrong), InputError);
  assert.throws(() => typed({ standalone: true, qdevice: true }), /stand-alone nodes cannot have a QDevice/);
});

test('each topology has a valid inventory that matches its worlds and records its flags', async (t) => {
  const folder = await temporaryFolder(t);
  for (const shape of SHAPES) {
    const name = `example${topologyFlags(shape)}`;
    const dir = join(folder, name);
    writeExample({ dir, portBase: 18_000, shape }, '.');
    const inventory = loadInventory(dir, { env: {} });
    assert.deepEqual(inventory.warnings, [], name);
    const worlds = exampleWorlds({ portBase: 18_000, secret: '0', shape });
    assert.deepEqual(
      Object.keys(inventory.clusters).toSorted(),
      worlds.map(({ cluster, nodes }) => cluster ?? nodes[0]?.name ?? '').toSorted(),
    );
    assert.deepEqual(
      Object.values(inventory.guests)
        .map((guest) => `${guest.vmid} ${guest.name}`)
        .toSorted(),
      worlds.flatMap((world) => guestsOf(world).map((guest) => `${guest.vmid} ${guest.hostname}`)).toSorted(),
    );
    assert.equal(worlds.flatMap(({ nodes }) => nodes).length, shape.nodes);
    for (const { name: container, nodes } of Object.values(inventory.guests))
      assert.ok(nodes.length > 0, `${name}: ${container} has no target node`);
    assert.deepEqual(labSettingsFor(dir, { portBase: undefined, shape: null, fixed: true }, '.'), {
      dir,
      portBase: 18_000,
      shape,
    });
  }
});

test('another topology gets an inventory beside the existing one, unless a directory is given', async (t) => {
  const dir = join(await temporaryFolder(t), 'example');
  const ground = (shape: Topology | null, fixed = false) =>
    labSettingsFor(dir, { portBase: undefined, shape, fixed }, '.');
  const two = { ...DEFAULT_TOPOLOGY, nodes: 2 };
  assert.deepEqual(ground(null).shape, DEFAULT_TOPOLOGY);
  assert.throws(() => ground(two, true), /was created by `proxwarden lab up`$/);
  const beside = ground(two);
  assert.deepEqual([beside.dir, beside.shape], [`${dir}-nodes-2`, two]);
  assert.deepEqual(ground(two), beside);
  assert.ok(existsSync(join(beside.dir, 'home.yaml')));
  assert.deepEqual(readdirSync(dir).toSorted(), ['home.yaml', 'hooks']);
  // This is a user's own inventory, derived from the example. It no longer has the line that names the command.
  await writeFile(join(dir, 'home.yaml'), 'token: file:.lab/token\n');
  assert.deepEqual([ground(null).shape, topologyIn('')], [DEFAULT_TOPOLOGY, DEFAULT_TOPOLOGY]);
});

test('stand-alone nodes are separate labs with shared storages, and two running copies are detected across them', async (t) => {
  const clock = new VirtualClock();
  const worlds = exampleWorlds({
    portBase: 18_000,
    secret: '0',
    shape: { ...DEFAULT_TOPOLOGY, nodes: 2, standalone: true },
  });
  const lab = openLabs(worlds, { clock, randomHex: countingHex(), speed: 1 });
  t.after(() => lab.close());
  const runs = (): string[] => lab.running().map(({ node, vmid }) => `${node}/${vmid}`);
  assert.deepEqual(runs(), ['pve1/101', 'pve1/102', 'pve1/105', 'pve2/101', 'pve2/102']);
  assert.equal(lab.status().backups.length, 10);
  lab.kill('pve1');
  assert.deepEqual(runs(), ['pve2/101', 'pve2/102']);
  assert.deepEqual(
    lab.nodeStatus().map(({ name, power, quorate }) => [name, power, quorate]),
    [
      ['pve1', 'off', false],
      ['pve2', 'on', true],
    ],
  );
  const archive =
    lab.status().backups.find(({ vmid, volid }) => vmid === 101 && volid.startsWith('nas-pve1:'))?.volid ??
    '';
  const { output } = await clock.run(lab.pct('pve2', ['restore', '111', archive, '--storage', 'local']));
  assert.match(output, /restoring/);
  await clock.run(lab.startByHand(111, 'pve2'));
  assert.equal(lab.violations.length, 0);
  lab.revive('pve1');
  await clock.advance(20_000);
  await clock.run(lab.startByHand(101, 'pve1'));
  assert.match(lab.violations[0]?.text ?? '', /two copies of dns .*: CT 101 on pve1 and CT 111 on pve2/);
});
