/** Tests rules 1 and 2 (docs/dev/invariants.md). Each test fails when its rule is broken. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { removePartialVm } from '../../../lib/act/copy/remove.ts';
import { restoreCopy } from '../../../lib/act/copy/restore/restore.ts';
import type { Step } from '../../../lib/act/operation/steps.ts';
import { formatLineage, PROXWARDEN_TAG, type Lineage } from '../../../lib/model/copies/lineage.ts';
import type { Runtime } from '../../../lib/model/runtime.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { lineOf, MINUTE, probeOf } from '../../support/decide/parts.ts';
import { BACKUP, refusal } from '../act/cluster.ts';
import { ActEnvironment, SPEC } from '../act/environment.ts';
import { COPY, PLANNED, actionOf, restored, step, start, destroy, stoppedOriginal } from './stage.ts';

test('rule 1, no split-brain: the copy is started when every proof is present', async (t) => {
  const bench = stoppedOriginal(t);
  await step(bench, await restored(bench), start);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
});

const forbidden: readonly (readonly [string, (bench: ActEnvironment) => unknown])[] = [
  ['the original runs', (b) => b.run(b.pve.startByHand(101))],
  ['the original has onboot=1', (b) => b.pve.edit(101, { onboot: '1' })],
  ['the original’s node has failed without a proof', (b) => b.pve.kill('pve1')],
  ['something else responds at its address', (b) => b.network.forced.set('10.0.0.53:53', 'refused')],
  [
    'a failed attempt of an earlier operation still runs',
    async (b) => {
      const description = formatLineage(lineOf({ node: 'pve3', vmid: 2_000_101, epoch: 2, phase: 'live' }));
      await b.run(b.pve.restore('pve3', 2_000_101, { unique: true, tags: PROXWARDEN_TAG, description }));
      await b.run(b.pve.startByHand(2_000_101));
    },
  ],
  [
    'there is no quorum',
    (b) => {
      for (const node of ['pve2', 'pve3']) b.pve.link(node, false);
      return b.clock.advance(MINUTE);
    },
  ],
  [
    'the interfaces of its node cannot be read',
    (b) => {
      const api = b.context.apis.get('home');
      assert.ok(api !== undefined);
      api.netstat = () => Promise.reject(new PveError('403', { outcome: 'refused', status: 403 }));
    },
  ],
];
for (const [what, change] of forbidden)
  test(`rule 1, no split-brain: not started when ${what}`, async (t) => {
    const bench = stoppedOriginal(t);
    const context = await restored(bench);
    await change(bench);
    await assert.rejects(step(bench, context, start));
    assert.ok(!bench.pve.writes.some((w) => w.startsWith('vzstart')), bench.pve.writes.join());
    assert.deepEqual(bench.pve.violations, []);
  });

test('rule 1, no split-brain: an original on a failed node blocks the start until its autostart block is read back', async (t) => {
  for (const guarded of [false, true]) {
    const bench = stoppedOriginal(t, { failover: { proof: 'offline-accepted' } });
    const context = await restored(bench);
    bench.pve.kill('pve1');
    await bench.look();
    await bench.clock.advance(MINUTE);
    if (guarded) {
      const { pve } = bench;
      const group = 'pw-guard-pve1';
      await bench.run(pve.admin('POST', '/cluster/ha/groups', { group, nodes: 'pve1', restricted: '1' }));
      await bench.run(
        pve.admin('POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'disabled', group }),
      );
    }
    if (guarded) await step(bench, context, start);
    else await assert.rejects(step(bench, context, start), /autostart block .* is not in place/);
    assert.deepEqual(bench.pve.copies(), guarded ? ['pve2/1000101'] : []);
  }
});

test('rule 1, no split-brain: reads that are stale before the call are repeated', async (t) => {
  const bench = stoppedOriginal(t);
  const context = await restored(bench);
  // The process is suspended after its reads. Meanwhile an operator starts the original.
  let slept = false;
  bench.pve.onWrite = (call) => {
    if (!call.startsWith('config') || slept) return undefined;
    slept = true;
    const later = bench.clock.now() + MINUTE;
    Object.assign(bench.clock, { now: () => later });
    return bench.pve.startByHand(101);
  };
  await assert.rejects(step(bench, context, start), /CT 101 is running/);
  assert.ok(slept);
  assert.ok(!bench.pve.writes.some((w) => w.startsWith('vzstart')));
});

test('rule 1, no split-brain: not started if another host has taken over the operation before the call', async (t) => {
  const bench = stoppedOriginal(t);
  const context = await restored(bench);
  const { api } = bench;
  const plain = { ...api };
  // The process is suspended after its reads. While it reads again, another host considers it dead and resumes the
  // operation.
  let slept = false;
  bench.pve.onWrite = (call) => {
    if (!call.startsWith('config') || slept) return;
    slept = true;
    const later = bench.clock.now() + MINUTE;
    Object.assign(bench.clock, { now: () => later });
    api.resources = (options) => {
      const self = { host: 'elsewhere', pid: 7, started: null };
      const other = openOperations(bench.dir, { clock: bench.clock, self, liveness: () => 'dead' });
      assert.ok(other.claim(other.load(context.op.id)));
      api.resources = (again) => plain.resources(again);
      return plain.resources(options);
    };
  };
  await assert.rejects(step(bench, context, start), /was taken over by process 7 on elsewhere/);
  assert.ok(!bench.pve.writes.some((w) => w.startsWith('vzstart')));
});

test('rule 1, no split-brain: not started if a hanging disk makes the proof stale right before the call', async (t) => {
  const bench = stoppedOriginal(t);
  const context = await restored(bench);
  const operations = {
    ...context.operations,
    assertLease: () => {
      const later = bench.clock.now() + MINUTE;
      Object.assign(bench.clock, { now: () => later });
    },
  };
  await assert.rejects(
    step(bench, { ...context, operations }, start),
    /the proof .* expired before the start was requested/,
  );
  assert.ok(!bench.pve.writes.some((w) => w.startsWith('vzstart')));
});

test('rule 1, no split-brain: not started if another guest responds on the node that is reported offline', async (t) => {
  const label = 'tcp 10.0.0.102:5432';
  const db = { vmid: 102, node: 'pve1', hostname: 'db', running: true, ip: '10.0.0.102/24' };
  const bench = new ActEnvironment(
    t,
    { failover: { proof: 'offline-accepted', returnRisk: 'accepted' } },
    (w) =>
      w.has({
        name: 'db',
        vmid: 102,
        checks: [{ kind: 'tcp', host: '10.0.0.102', port: 5432, label, timeoutMs: 1000, attempts: 1 }],
      }),
    { containers: [...SPEC.containers, db] },
  );
  const context = await restored(bench);
  bench.pve.kill('pve1');
  await bench.look();
  await bench.clock.advance(MINUTE);
  const runtime: Runtime = {
    ...bench.context.runtime,
    probe: (spec, signal) =>
      spec.label === label
        ? Promise.resolve(probeOf('ok', label))
        : bench.context.runtime.probe(spec, signal),
  };
  await assert.rejects(step(bench, { ...context, runtime }, start), /its guest db responds/);
  await step(bench, context, start);
});

test('rule 1, no split-brain: a restore fails unless it leaves a stopped copy with onboot=0', async (t) => {
  const bench = stoppedOriginal(t);
  const context = bench.operation({ volid: BACKUP });
  const restore: Step['run'] = (c, record) => restoreCopy(c, record, COPY, actionOf());
  await step(bench, context, restore);
  assert.deepEqual([bench.pve.copies(), bench.pve.config(1_000_101).onboot], [[], false]);
  bench.pve.edit(1_000_101, { onboot: '1' });
  context.op.steps.length = 0;
  await assert.rejects(step(bench, context, restore), /onboot=1 after its restore/);
});

test('rule 1, no split-brain: an operation older than two hours is not resumed', async (t) => {
  const bench = new ActEnvironment(t);
  const { op } = bench.operation();
  op.action = actionOf();
  bench.context.operations.save(op);
  await bench.clock.advance(121 * MINUTE);
  const { executeOperation } = await import('../../../lib/act/failover/execute.ts');
  assert.equal((await bench.run(executeOperation(bench.context, op))).status, 'error');
  assert.deepEqual(bench.pve.writes, []);
});

test('rule 2, no deletion of unique data: a failover that fails at any write leaves the original running', async (t) => {
  for (let fault = 0, count = 1; count > fault; fault += 1) {
    const bench = new ActEnvironment(t);
    await bench.look();
    count = 0;
    bench.pve.onWrite = (call) => {
      if (/^vz(shutdown|start)/.test(call)) return undefined;
      count += 1;
      return count > fault ? refusal('it broke') : undefined;
    };
    await bench.act(PLANNED);
    assert.ok(bench.pve.vmids().includes(101), `fault ${fault}`);
    assert.equal(bench.pve.copies().length, 1, `fault ${fault}: ${bench.pve.copies().join()}`);
    assert.ok(!bench.pve.writes.includes('vzdestroy pve1/101'));
    assert.ok(bench.pve.status().backups.some((b) => b.volid === BACKUP));
    assert.deepEqual(bench.pve.violations, []);
  }
});

const theirs: readonly (readonly [string, Partial<Lineage> | null])[] = [
  ['another operation’s', { operation: 'op-20261122T100000-bbbbbb' }],
  ['another container’s', { container: 'web' }],
  ['of another cluster', { cluster: 'office' }],
  ['of another node', { node: 'pve3' }],
  ['of another vmid', { vmid: 555 }],
  ['whose start was already requested', { phase: 'live' }],
  ['without a lineage line', null],
];
for (const [what, line] of theirs)
  test(`rule 2, no deletion of unique data: not destroyed: ${what}`, async (t) => {
    const bench = stoppedOriginal(t);
    const context = await restored(bench, line ?? {});
    if (line === null) bench.pve.edit(1_000_101, { description: 'mine' });
    await step(bench, context, destroy).catch(() => undefined);
    assert.ok(bench.pve.vmids().includes(1_000_101));
    assert.deepEqual(bench.pve.writes, []);
  });

test('rule 2, no deletion of unique data: a complete guest is not taken for the leftover of a restore', async (t) => {
  const bench = stoppedOriginal(t);
  await step(bench, await restored(bench), (c, record) => removePartialVm(c, record, COPY));
  assert.ok(bench.pve.vmids().includes(1_000_101));
});

test('rule 2, no deletion of unique data: our own copy is deleted if it is stopped and was never started', async (t) => {
  const started = stoppedOriginal(t);
  const its = await restored(started);
  await started.run(started.pve.startByHand(1_000_101));
  await assert.rejects(step(started, its, destroy), /is kept because its status is running/);
  const bench = stoppedOriginal(t);
  await step(bench, await restored(bench), destroy);
  assert.ok(!bench.pve.vmids().includes(1_000_101));
});
