import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReconcileFinding } from '../../../../lib/act/original/finding.ts';
import { setGuard } from '../../../../lib/act/original/ha-guard.ts';
import { reconcileFindings, reconcile } from '../../../../lib/act/run/reconcile.ts';
import {
  formatLineage,
  RETIRED_TAG,
  PROXWARDEN_TAG,
  type Lineage,
} from '../../../../lib/model/copies/lineage.ts';
import { observe } from '../../../../lib/observe/observe.ts';
import { withNext } from '../../../../lib/util/advice.ts';
import { lineOf } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';

async function look(bench: ActEnvironment, busy = new Map<string, string>()): Promise<ReconcileFinding[]> {
  const { context } = bench;
  const { inventory, apis, runtime, state } = context;
  const observation = await bench.run(observe({ inventory, apis, runtime, state: state.read() }));
  return reconcileFindings(context, observation, busy);
}

/** Reads all settings of the HA manager. */
async function guards(bench: ActEnvironment, pve: 8 | 9 = 8): Promise<unknown[]> {
  const { api } = bench;
  return [
    ...(await bench.run<unknown[]>(api.haResources())),
    ...(await bench.run<unknown[]>(pve === 8 ? api.haGroups() : api.haRules())),
  ];
}

async function settle(bench: ActEnvironment): Promise<string[]> {
  const left = await bench.run(reconcile(bench.context, await look(bench)));
  return left.map(withNext);
}

/** `on`: the copy's present node, if that is not the one in its line. */
async function addCopy(
  bench: ActEnvironment,
  line: Partial<Lineage> = {},
  running = true,
  on?: string,
): Promise<void> {
  const { pve } = bench;
  const full = lineOf(line);
  const config = { tags: PROXWARDEN_TAG, description: formatLineage(full) };
  await bench.run(pve.restore(on ?? full.node, full.vmid, config));
  if (!running) return;
  pve.edit(full.vmid, { onboot: '1' });
  await bench.run(pve.startByHand(full.vmid));
}

/** The copy is live on pve2; the original is on pve1, as given. */
async function returned(
  t: ConstructorParameters<typeof ActEnvironment>[0],
  running: boolean,
  onboot: boolean,
  { pve = 8, line, on }: { pve?: 8 | 9; line?: Partial<Lineage>; on?: string } = {},
): Promise<ActEnvironment> {
  const bench = new ActEnvironment(t, {}, undefined, { pve });
  bench.pve.crash(101);
  bench.pve.edit(101, { onboot: onboot ? '1' : '0' });
  await addCopy(bench, line, true, on);
  if (running) await bench.run(bench.pve.startByHand(101));
  return bench;
}

test('finds nothing in a consistent cluster', async (t) =>
  assert.deepEqual(await look(new ActEnvironment(t)), []));

test('stops an original that runs beside its copy, and disables its onboot', async (t) => {
  const bench = await returned(t, true, true);
  assert.match(
    (await look(bench)).map((f) => f.text).join(),
    /CT 101 on pve1 is an old copy .*is running; planned action: stop it immediately, set onboot=0/,
  );
  assert.deepEqual(await settle(bench), []);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
  assert.equal(bench.pve.config(101).onboot, false);
  assert.equal(bench.pve.writes[0], 'vzstop pve1/101');
  assert.deepEqual(await look(bench), [], 'a second run finds nothing');
});

test('disables onboot and removes the autostart block before the stop, which the block would prevent', async (t) => {
  const bench = await returned(t, true, true);
  const { api } = bench;
  await bench.run(setGuard(bench.context, api, { node: 'pve1', vmid: 101 }, 'op-1'));
  bench.pve.writes.length = 0;
  await settle(bench);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
  assert.deepEqual(await guards(bench), []);
  assert.deepEqual(bench.pve.writes.slice(0, 4), [
    'config pve1/101 onboot',
    'delete ha ct:101',
    'delete group pw-guard-pve1',
    'vzstop pve1/101',
  ]);
});

test('removes a leftover HA group on 8.x, and a leftover HA rule on 9.x', async (t) => {
  for (const pve of [8, 9] as const) {
    const bench = await returned(t, false, false, { pve });
    await settle(bench);
    assert.deepEqual(await look(bench), []);
    const admin = (...call: Parameters<typeof bench.pve.admin>) => bench.run(bench.pve.admin(...call));
    if (pve === 8)
      await admin('POST', '/cluster/ha/groups', { group: 'pw-guard-pve1', nodes: 'pve1', restricted: '1' });
    else {
      await admin('POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'ignored' });
      const rule = { rule: 'pw-guard-pve1-101', type: 'node-affinity', nodes: 'pve1', resources: 'ct:101' };
      await admin('POST', '/cluster/ha/rules', { ...rule, strict: '1' });
      await admin('DELETE', '/cluster/ha/resources/ct:101', { purge: '0' });
    }
    assert.equal((await guards(bench, pve)).length, 1);
    await settle(bench);
    assert.deepEqual(await guards(bench, pve), []);
    assert.deepEqual(await look(bench), []);
  }
});

test('sets onboot=0 on a stopped original before removing its autostart block', async (t) => {
  const bench = await returned(t, false, true);
  const { api } = bench;
  await bench.run(setGuard(bench.context, api, { node: 'pve1', vmid: 101 }, 'op-1'));
  bench.pve.writes.length = 0;
  await settle(bench);
  assert.deepEqual(bench.pve.writes, [
    'config pve1/101 description,onboot',
    'config pve1/101 tags',
    'delete ha ct:101',
    'delete group pw-guard-pve1',
  ]);
});

test('tags a stopped original as retired once', async (t) => {
  const bench = await returned(t, false, false);
  await settle(bench);
  assert.ok(bench.pve.config(101).tags.includes(RETIRED_TAG));
  assert.deepEqual(await look(bench), []);
});

test('postpones an original whose node does not respond', async (t) => {
  const bench = await returned(t, true, true);
  bench.pve.kill('pve1');
  assert.deepEqual(await look(bench), []);
});

test('never stops the copy with the higher generation', async (t) => {
  const bench = await returned(t, true, true);
  await settle(bench);
  assert.ok(!bench.pve.writes.some((w) => w.includes('1000101')));
});

test('reports two copies of the same generation, and touches neither', async (t) => {
  const bench = new ActEnvironment(t);
  bench.pve.crash(101);
  await bench.run(bench.pve.task('DELETE', '/nodes/pve1/lxc/101'));
  await addCopy(bench, { supersedes: 'pve1/101@0' });
  await addCopy(bench, { node: 'pve3', vmid: 2_000_101, supersedes: 'pve1/101@0' });
  const left = await settle(bench);
  assert.match(left.join(), /two copies of dns are both generation 1/);
  assert.deepEqual(bench.pve.writes, []);
});

test('does not touch another guest whose vmid was put in the inventory after a failover', async (t) => {
  const bench = new ActEnvironment(t, { vmid: 150 });
  bench.pve.crash(101);
  await addCopy(bench);
  await bench.run(bench.pve.restore('pve3', 150, { unique: true }));
  await bench.run(bench.pve.startByHand(150));
  const left = await settle(bench);
  assert.match(left.join(), /the inventory lists dns as CT 150/);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101', 'pve3/150']);
  assert.deepEqual(bench.pve.writes, []);
});

test('reports and keeps an unstarted copy of an unknown operation', async (t) => {
  const bench = new ActEnvironment(t);
  await addCopy(bench, { phase: 'restored' }, false);
  assert.match(
    (await settle(bench)).join(),
    /unfinished copy from operation op-20261122T100000-aaaaaa, which is unknown to this ProxWarden host/,
  );
  assert.deepEqual(bench.pve.writes, []);
});

test('deletes an unstarted copy that an ended operation left behind', async (t) => {
  const bench = new ActEnvironment(t);
  const { op } = bench.operation();
  Object.assign(op, { status: 'failed', endedAt: 1 });
  bench.context.operations.save(op);
  await addCopy(bench, { phase: 'restored', operation: op.id }, false);
  assert.deepEqual(await settle(bench), []);
  assert.deepEqual(bench.pve.vmids(), [101]);
});

test('does not delete a leftover copy that an operator has started', async (t) => {
  const bench = new ActEnvironment(t);
  const { op } = bench.operation();
  Object.assign(op, { status: 'failed', endedAt: 1 });
  bench.context.operations.save(op);
  bench.pve.crash(101);
  await addCopy(bench, { phase: 'restored', operation: op.id }, true);
  await settle(bench);
  assert.deepEqual(bench.pve.vmids(), [101, 1_000_101]);
});

test('does not delete a leftover copy that an operator used after the poll', async (t) => {
  const bench = new ActEnvironment(t);
  const { op } = bench.operation();
  Object.assign(op, { status: 'failed', endedAt: 1 });
  bench.context.operations.save(op);
  await addCopy(bench, { phase: 'restored', operation: op.id }, false);
  const found = await look(bench);
  assert.notEqual(found[0]?.act, null);
  // An operator starts and stops the copy. Its lineage line still marks it as never started.
  await bench.run(bench.pve.startByHand(1_000_101));
  await bench.run(bench.pve.stopByHand(1_000_101));
  await bench.run(reconcile(bench.context, found));
  assert.deepEqual(bench.pve.vmids(), [101, 1_000_101]);
});

test('reports a container that runs without a config', async (t) => {
  const bench = new ActEnvironment(t);
  const { api } = bench;
  const netstat: typeof api.netstat = (node, options) => plain.netstat(node, options);
  const plain = { ...api };
  api.netstat = async (node, options) => [
    ...(await netstat(node, options)),
    ...(node === 'pve3' ? [101, 777] : []),
  ];
  assert.deepEqual(await settle(bench), [
    'CT 101 is running on pve3 without a config (seen in netstat), in addition to CT 101 on pve1; run `lxc-stop -k -n 101` on pve3',
  ]);
});

test('skips a guest with a running operation, and only reports a guest in observe mode', async (t) => {
  assert.deepEqual(await look(await returned(t, true, true), new Map([['dns', 'op-1']])), []);
  const observed = new ActEnvironment(t, { mode: 'observe' });
  await addCopy(observed);
  const [told, ...more] = await look(observed);
  assert.deepEqual([told?.act, more], [null, []]);
  assert.match(
    withNext(told ?? assert.fail()),
    /^CT 101 on pve1 is an old copy .*; no action taken because the guest has mode: observe; run `pct set 101 --onboot 0 && pct stop 101` on pve1$/,
  );
});

test('recognizes a copy that lost its tag', async (t) => {
  const bench = await returned(t, true, true);
  bench.pve.edit(1_000_101, { tags: null });
  await settle(bench);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
});

/** An operator has migrated the live copy from pve2, where it was created, to pve3. */
async function migrated(
  t: ConstructorParameters<typeof ActEnvironment>[0],
  line: Partial<Lineage> = {},
): Promise<ActEnvironment> {
  const bench = await returned(t, false, false, { line, on: 'pve3' });
  bench.pve.edit(101, { tags: `${PROXWARDEN_TAG};${RETIRED_TAG}` });
  return bench;
}

test('updates the lineage of a migrated copy', async (t) => {
  const bench = await migrated(t);
  assert.match(
    (await look(bench)).map((f) => f.text).join(),
    /was migrated from pve2 to pve3; planned action: update its lineage/,
  );
  assert.deepEqual(await settle(bench), []);
  assert.deepEqual(bench.pve.writes, ['config pve3/1000101 description']);
  assert.deepEqual(await look(bench), []);
  await bench.look();
  const current = bench.context.state.read().containers['dns']?.current;
  assert.deepEqual([current?.node, current?.epoch], ['pve3', 1]);
  const { outcome } = await bench.act({ mode: 'planned', to: { cluster: 'home', node: 'pve2' } });
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve2/2000101']);
  assert.deepEqual(bench.pve.violations, []);
});

test('does not follow a config moved from an isolated node, where the copy may still run', async (t) => {
  const bench = await migrated(t);
  bench.pve.cut('pve2');
  const left = await settle(bench);
  assert.match(left.join(), /may still run on pve2, which does not respond/);
  assert.deepEqual(bench.pve.writes, []);
});

test('does not follow a migration while the source node still shows the copy’s interface', async (t) => {
  const bench = await migrated(t);
  const { api } = bench;
  const plain = { ...api };
  api.netstat = async (node) => (node === 'pve2' ? [1_000_101] : plain.netstat(node));
  assert.match((await settle(bench)).join(), /pve2 still shows its network interface/);
  assert.deepEqual(bench.pve.writes, []);
});

test('neither follows nor deletes an unstarted copy on another node', async (t) => {
  const bench = await migrated(t, { phase: 'restored' });
  assert.match((await settle(bench)).join(), /before its first start/);
  assert.deepEqual(bench.pve.writes, []);
});

test('stops a migrated older copy on its new node', async (t) => {
  const bench = await migrated(t);
  await addCopy(bench, { epoch: 2, vmid: 2_000_101, node: 'pve2', supersedes: 'pve2/1000101@1' });
  assert.deepEqual(await settle(bench), []);
  assert.deepEqual(bench.pve.copies(), ['pve2/2000101']);
  assert.deepEqual(await look(bench), []);
});
