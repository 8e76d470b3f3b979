/** The suite's own safeguards. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Cluster } from '../../real/cluster.ts';
import { baseOf } from '../../real/combination.ts';
import { loadConfig, USAGE } from '../../real/config.ts';
import { LAB_SITE, LabDriver } from '../../real/lab-driver.ts';
import { summarize } from '../../real/report.ts';
import { claim, MARK } from '../../real/reset.ts';
import { loadVariants, play, selectVariants, Sequence } from '../../real/sequence.ts';

function openLab(t: TestContext): LabDriver {
  const driver = new LabDriver('three');
  t.after(() => driver.close());
  return driver;
}

test('split-brain fails a sequence, and deferred work still runs', async (t) => {
  const driver = openLab(t);
  let hasCleanedUp = false;
  const sequence = new Sequence('twins', {}, async ({ createContainer, defer }) => {
    defer(async () => (hasCleanedUp = true));
    for (const [index, node] of ['pve1', 'pve2'].entries()) {
      const net0 = `name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:01,ip=10.0.0.10${index + 1}/24`;
      await createContainer(`web${index}`, { node, params: { net0 } });
    }
  });
  const combination = baseOf(LAB_SITE);
  const played = play(
    { label: '', sequence, topology: 'three', access: 'token', combination },
    driver,
    () => undefined,
  );
  await assert.rejects(driver.clock.run(played), /split-brain: .*9101 on pve1 and 9102 on pve2/);
  assert.ok(hasCleanedUp);
});

test('a cluster with foreign guests is refused, even after an interrupted run', async (t) => {
  const driver = openLab(t);
  const { clock, site } = driver;
  const cluster = new Cluster(driver);
  const create = (vmid: number): Promise<void> =>
    clock.run(
      cluster.call('POST', '/nodes/pve1/lxc', { vmid, ostemplate: site.template, rootfs: 'local:1' }),
    );
  await create(9101);
  await assert.rejects(clock.run(claim(driver, cluster)), /did not create guest 9101 on pve1/);
  assert.deepEqual(await clock.run(cluster.column('/pools', 'poolid')), []);
  await clock.run(cluster.call('POST', '/pools', { poolid: MARK }));
  await clock.run(claim(driver, cluster));
  await create(100);
  await assert.rejects(clock.run(claim(driver, cluster)), /did not create guest 100 on pve1/);
});

test('a cluster with a node that the config lacks is refused', async (t) => {
  const driver = openLab(t);
  Object.assign(driver.site, { nodes: driver.site.nodes.slice(0, 2) });
  await assert.rejects(driver.clock.run(claim(driver, new Cluster(driver))), /10\.0\.0\.13, which is not in/);
});

test('the config in the usage text is valid, and all problems of another are listed', (t) => {
  const file = join(openLab(t).directory, 'config.yaml');
  const example = USAGE.slice(USAGE.indexOf('  topology:'));
  writeFileSync(file, example);
  assert.equal(loadConfig(file).nodes.length, 3);
  writeFileSync(file, example.replace('10.0.0.12', 'pve2').replace('webRoot', 'root'));
  assert.throws(() => loadConfig(file), /(?=.*nodes\.pve2)(?=.*webRoot)/s);
});

test('a config needs no combinations, but an image for a VM, and a known part for a stand-in', (t) => {
  const file = join(openLab(t).directory, 'config.yaml');
  const example = USAGE.slice(USAGE.indexOf('  topology:'));
  writeFileSync(file, example.replace(/ {2}combinations:.*(?= {2}diskGiB)/s, ''));
  assert.deepEqual(loadConfig(file).combinations, []);
  writeFileSync(
    file,
    example.replace(/ {2}vm: +#.*(?= {2}standIns)/s, '').replace('vm: no KVM', 'zfs: fuse'),
  );
  assert.throws(() => loadConfig(file), /(?=.*needs vm\.image)(?=.*local-zfs, pbs\n.*standIns\.zfs)/s);
});

test('a cluster without a storage of the config is refused', async (t) => {
  const driver = openLab(t);
  Object.assign(driver.site, LAB_SITE);
  await assert.rejects(
    driver.clock.run(claim(driver, new Cluster(driver))),
    /the storage pbs does not exist/,
  );
});

test('a label selects one variant, and a combination all that run on it', async () => {
  const all = (await loadVariants(LAB_SITE)).filter(({ topology }) => topology === 'three');
  const labels = (...words: string[]): string[] => selectVariants(all, words).map(({ label }) => label);
  for (const { label } of all) assert.deepEqual(labels(label), [label]);
  for (const name of ['lifecycle', 'standby-failback'])
    assert.ok(labels('@vm+local+nas').includes(`${name}@vm+local+nas/three/token`));
  assert.ok(!labels('/token').includes('benchmark/three/token'));
});

test('the report names the real parts, the stand-ins and the Node.js of each combination', () => {
  const [container, vm] = LAB_SITE.combinations;
  const outcomes = [
    {
      variant: { label: 'a', combination: container },
      hasPassed: true,
      skipped: 0,
      nodeJs: ['v22 on pi'],
      ms: 61_000,
    },
    { variant: { label: 'b', combination: vm }, hasPassed: false, skipped: 0, nodeJs: ['v22 on pi'], ms: 1 },
    {
      variant: { label: 'c', combination: container },
      hasPassed: true,
      skipped: 1,
      nodeJs: ['v20 on pve1', 'v20 on pve2'],
      ms: 1,
    },
  ];
  const types = new Map(Object.entries({ 'local-zfs': 'zfspool', 'local-lvm': 'lvmthin', pbs: 'pbs' }));
  assert.equal(
    summarize('today', outcomes, types, { 'local-zfs': 'zfs-fuse', vm: 'no KVM' }),
    `container+local-zfs+pbs
  real: nodes, container, pbs (pbs)
  stand-in for local-zfs (zfspool): zfs-fuse
  stand-in for smart plugs and notification targets: served by the suite
  with Node.js v22 on pi:
  ok    a (2 min)
  with Node.js v20 on pve1, v20 on pve2:
  skip  c (1 min)

vm+local-lvm+pbs
  real: nodes, local-lvm (lvmthin), pbs (pbs)
  stand-in for vm: no KVM
  stand-in for smart plugs and notification targets: served by the suite
  with Node.js v22 on pi:
  FAIL  b (1 min)

today: 1 passed, 1 failed, 1 with skipped steps`,
  );
});
