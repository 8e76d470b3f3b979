import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import { scratchFolder } from '../../scratch.ts';
import { Bench, WORLD } from '../../support/lab/world.ts';

const MINUTE_MS = 60_000;
const WITH_QDEVICE: WorldSpec = {
  ...WORLD,
  nodes: WORLD.nodes.slice(0, 2),
  containers: WORLD.containers.slice(0, 1),
  backups: [{ vmid: 101, storage: 'nas', ageSeconds: 3600 }],
  qdevice: { host: '10.88.0.9' },
};

/** pve1 fails, its CT 101 gets an HA entry and a copy on pve2, and five minutes later all nodes lose power. */
async function afterFailoverAndPowerCut(
  options: { world?: WorldSpec; configDir?: string } = {},
): Promise<Bench> {
  const bench = new Bench(options);
  const { lab, clock } = bench;
  lab.kill('pve1');
  await clock.advance(MINUTE_MS);
  await bench.data('pve2', 'POST', '/cluster/ha/groups', { group: 'only', nodes: 'pve1', restricted: 1 });
  await bench.data('pve2', 'POST', '/cluster/ha/resources', {
    sid: 'ct:101',
    state: 'disabled',
    group: 'only',
  });
  const ostemplate = lab.status().backups.find(({ vmid }) => vmid === 101)?.volid ?? '';
  await bench.task('pve2', 'POST', '/nodes/pve2/lxc', {
    vmid: 201,
    ostemplate,
    restore: 1,
    storage: 'local',
  });
  await bench.task('pve2', 'POST', '/nodes/pve2/lxc/201/status/start');
  await clock.advance(5 * MINUTE_MS);
  for (const { name } of lab.nodeStatus()) lab.kill(name);
  await clock.advance(MINUTE_MS);
  return bench;
}

/** Powers the groups of nodes on, one after the other. */
async function boot({ lab, clock }: Bench, leadMs: number, ...groups: readonly string[][]): Promise<void> {
  for (const [index, nodes] of groups.entries()) {
    for (const node of nodes) lab.revive(node);
    await clock.advance(index === groups.length - 1 ? 2 * MINUTE_MS : leadMs);
  }
}

function copiesOf({ lab }: Bench): string[] {
  const copies = lab.running().filter(({ hostname }) => hostname === 'dns');
  return copies.map(({ node, vmid }) => `${node}/${vmid}`).toSorted();
}

function configsOf({ lab }: Bench): number[] {
  return lab.status().containers.map(({ vmid }) => vmid);
}

test('a node that missed a failover and waits for quorum starts the original before it gets the new configs', async () => {
  const bench = await afterFailoverAndPowerCut();
  await boot(bench, 3 * MINUTE_MS, ['pve1'], ['pve2', 'pve3']);
  assert.deepEqual(copiesOf(bench), ['pve1/101', 'pve2/201']);
  assert.deepEqual(
    bench.lab.violations.map((violation) => violation.outdatedBoot),
    [true],
  );
  assert.deepEqual(bench.lab.missingConfigs(), []);
});

test('the same node starts nothing if it boots with or after the others', async () => {
  for (const groups of [[['pve1', 'pve2', 'pve3']], [['pve2', 'pve3'], ['pve1']]]) {
    const bench = await afterFailoverAndPowerCut();
    await boot(bench, 3 * MINUTE_MS, ...groups);
    assert.deepEqual(copiesOf(bench), ['pve2/201']);
  }
});

test('the boot hold keeps the original stopped, and other guests start after 15 s of quorum', async () => {
  const bench = await afterFailoverAndPowerCut();
  for (const node of ['pve1', 'pve2']) bench.lab.setBootHold(node, true);
  await boot(bench, 3 * MINUTE_MS, ['pve1'], ['pve2', 'pve3']);
  assert.deepEqual(copiesOf(bench), ['pve2/201']);
  const at = (text: string): number =>
    bench.lab.events.findLast((event) => event.text.includes(text))?.at ?? NaN;
  assert.ok(at('CT 102 (web) started') - at('quorum regained') >= 15_000);
});

test('a manual start beside the outdated original does not count as the known risk', async () => {
  const bench = await afterFailoverAndPowerCut();
  await boot(bench, 3 * MINUTE_MS, ['pve1'], ['pve2', 'pve3']);
  await bench.clock.run(bench.lab.stopByHand(201));
  await bench.clock.run(bench.lab.startByHand(201));
  assert.deepEqual(
    bench.lab.violations.map((violation) => violation.outdatedBoot),
    [true, false],
  );
});

test('with a QDevice the outdated node gets quorum alone, and an unanswered boot hold only delays its old guests', async () => {
  const bench = await afterFailoverAndPowerCut({ world: WITH_QDEVICE });
  bench.lab.setBootHold('pve1', true);
  await boot(bench, 0, ['pve1']);
  assert.deepEqual(copiesOf(bench), []);
  await bench.clock.advance(3 * MINUTE_MS);
  assert.deepEqual(copiesOf(bench), ['pve1/101']);
  assert.deepEqual(configsOf(bench), [101]);
  assert.deepEqual(await bench.data('pve1', 'GET', '/cluster/ha/resources'), []);
});

for (const [minutes, configs] of [
  [2, [101, 201]],
  [7, [101]],
] as const)
  for (const place of ['memory', 'a directory'])
    test(`after ${minutes} minutes alone, the database with more writes replaces the other (in ${place})`, async () => {
      const configDir = place === 'memory' ? {} : { configDir: scratchFolder('databases') };
      const bench = await afterFailoverAndPowerCut({ world: WITH_QDEVICE, ...configDir });
      await boot(bench, minutes * MINUTE_MS, ['pve1'], ['pve2']);
      assert.deepEqual(configsOf(bench), configs);
      assert.equal(bench.lab.volumes('pve2', 201).length, 1, 'the disk stays');
    });
