/** The suite's own safeguards. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Cluster } from './cluster.ts';
import { loadConfig, USAGE } from './config.ts';
import { LabDriver } from './lab-driver.ts';
import { Observer, type Copy } from './observer.ts';
import { claim, MARK } from './reset.ts';
import { play, Sequence } from './sequence.ts';

const original: Copy = { node: 'pve1', vmid: 101, name: 'web', mac: 'BC:24:11:00:00:01' };
const copy: Copy = { ...original, node: 'pve2', vmid: 1000101 };
const TWICE = 'web ran twice: 1000101 on pve2 and 101 on pve1';

function openLab(t: TestContext): LabDriver {
  const driver = new LabDriver('three');
  t.after(() => driver.close());
  return driver;
}

test('a late report is no split-brain until the node confirms it', () => {
  const observer = new Observer();
  observer.report('pve1', [original]);
  observer.report('pve2', [copy]);
  observer.report('pve2', [copy]);
  assert.deepEqual([...observer.violations], []);
  observer.report('pve1', [original]);
  assert.deepEqual([...observer.violations], [TWICE]);
});

test('the copies of a disconnected node count as running', () => {
  const observer = new Observer();
  observer.report('pve1', [original]);
  observer.setDisconnected('pve1', true);
  observer.report('pve2', [copy]);
  assert.deepEqual([...observer.violations], [TWICE]);
});

test('split-brain fails a sequence, and deferred work still runs', async (t) => {
  const driver = openLab(t);
  let hasCleanedUp = false;
  const sequence = new Sequence('twins', {}, async ({ createContainer, defer }) => {
    defer(async () => (hasCleanedUp = true));
    for (const [index, node] of ['pve1', 'pve2'].entries()) {
      const net0 = `name=eth0,bridge=vmbr0,hwaddr=${original.mac},ip=10.0.0.10${index + 1}/24`;
      await createContainer(`web${index}`, { node, params: { net0 } });
    }
  });
  const played = play({ label: '', sequence, topology: 'three', access: 'token' }, driver, () => undefined);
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
