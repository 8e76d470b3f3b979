import assert from 'node:assert/strict';
import { test } from 'node:test';
import { beginOperation, executeOperation } from '../../../../lib/act/failover/execute.ts';
import { createOperation } from '../../../../lib/act/operation/create.ts';
import { parseLineage, RETIRED_TAG } from '../../../../lib/model/copies/lineage.ts';
import { PveError } from '../../../../lib/util/errors.ts';
import { MAC, MINUTE } from '../../../support/decide/parts.ts';
import { BACKUP, refusal } from '../cluster.ts';
import { ActEnvironment, SPEC } from '../environment.ts';

const P1 = { failover: { proof: 'offline-accepted' } } as const;
const PLANNED = { mode: 'planned' } as const;
/** A restore takes longer than the boot of a node. */
const SLOWLY = { throughputMiB: 5 };

test('a failover from a failed node blocks autostart, then restores, starts, verifies and backs up the copy', async (t) => {
  const bench = new ActEnvironment(t, P1);
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  const { op, outcome } = await bench.act();
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
  assert.deepEqual(bench.pve.violations, []);
  assert.deepEqual(
    op.steps.map((s) => s.name),
    [
      'preflight',
      'hooks before',
      'prove',
      'protect backup',
      'retire',
      'restore',
      'start',
      'verify',
      'onboot',
      'hooks after',
      'backup copy',
      'lift protection',
    ],
  );
  const line = parseLineage(bench.pve.config(1_000_101).description);
  assert.deepEqual([line?.epoch, line?.phase, line?.operation], [1, 'live', op.id]);
  assert.equal(bench.pve.config(1_000_101).onboot, true);
  assert.equal(bench.context.state.read().containers['dns']?.current?.vmid, 1_000_101);
  assert.equal(bench.pve.status().backups.find((b) => b.vmid === 101)?.protected, false);
});

test("records the copy's MACs at once, because its node may fail before its config is read", async (t) => {
  const bench = new ActEnvironment(t, P1);
  await bench.look();
  const before = bench.context.state.read().containers['dns']?.identity;
  bench.pve.kill('pve1');
  await bench.fail();
  await bench.act();
  const after = bench.context.state.read().containers['dns']?.identity;
  assert.ok(before !== undefined && before !== null && before.macs.length > 0);
  assert.deepEqual([after?.vmid, after?.macs], [1_000_101, before.macs]);
  assert.equal(after?.readAt, 0, 'they are read again as soon as possible');
});

test('a successful move clears the error state', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  await bench.context.state.update((s) => {
    const dns = s.containers['dns'];
    if (dns !== undefined) dns.error = { at: 0, reason: 'the storage was full', operation: 'op-earlier' };
  });
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.equal(bench.context.state.read().containers['dns']?.error, null);
});

test('the autostart block keeps the original stopped when its node returns', async (t) => {
  const bench = new ActEnvironment(t, P1);
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  await bench.act();
  bench.pve.revive('pve1');
  await bench.clock.advance(MINUTE);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
});

test('a planned move stops the source, backs it up, and restores that backup', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  const { op, outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
  assert.equal(bench.pve.config(101).onboot, false);
  assert.notEqual(op.data.volid, BACKUP);
  assert.deepEqual(
    bench.pve.writes.filter((w) => w.startsWith('vz')),
    [
      'vzshutdown pve1/101',
      'vzdump pve1/101',
      'vzrestore pve2/1000101',
      'vzstart pve2/1000101',
      'vzdump pve2/1000101',
    ],
  );
});

/** Makes the target's disk full when a restore begins. */
function full({ pve }: ActEnvironment): void {
  pve.onWrite = (call) => void (call.startsWith('vzrestore') && pve.fill('local'));
}

test('a rollback restarts the source, and restores its onboot, tags and notes', async (t) => {
  const bench = new ActEnvironment(t, { failover: { maxAttempts: 1 } });
  full(bench);
  await bench.look();
  const { op, outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'cancelled', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
  const { onboot, tags, description } = bench.pve.config(101);
  assert.equal(onboot, true);
  assert.deepEqual(tags, []);
  assert.doesNotMatch(description, /must not be started/);
  assert.match(outcome.text, /local had only 0 B free.*CT 101 is running on pve1 again/);
  const record = bench.context.state.read().containers['dns'];
  assert.equal(record?.error, null, 'no action is required');
  assert.equal(record.undone?.times, 1);
  assert.deepEqual(bench.pve.vmids(), [101]);
  assert.equal(op.data.weProtected, false);
});

test('a rollback leaves a crashed source stopped, and keeps its onboot', async (t) => {
  const bench = new ActEnvironment(t, { failover: { restart: 0 } });
  await bench.look();
  bench.pve.crash(101);
  full(bench);
  await bench.fail();
  const { outcome } = await bench.act();
  assert.equal(outcome.status, 'cancelled', outcome.text);
  assert.equal(bench.pve.config(101).onboot, true);
  assert.deepEqual(bench.pve.copies(), [], 'ProxWarden did not stop the source');
});

test('tries the next target node if the first fails, and leaves nothing behind', async (t) => {
  const bench = new ActEnvironment(t);
  bench.pve.storages.misread('pve2', true);
  await bench.look();
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve3/1000101']);
});

test('rechecks the next target node, because a guest of the same keepApart group may have moved there', async (t) => {
  const bench = new ActEnvironment(t, {}, (w) => {
    w.has({ name: 'web', vmid: 102 }, null);
    w.keepApart['pair'] = ['dns', 'web'];
  });
  const decision = await bench.decide(PLANNED);
  const { action } = decision;
  assert.deepEqual(action?.alternatives, [{ cluster: 'home', node: 'pve3' }]);
  bench.pve.storages.misread('pve2', true);
  bench.pve.onWrite = (call) => {
    if (!call.startsWith('vzrestore')) return;
    const target = { cluster: 'home', node: 'pve3' };
    const theirs = { ...action, container: 'web', target, vmid: 1_000_102 };
    createOperation(bench.context, bench.world.container('web'), {
      kind: 'failover',
      reason: 'another run',
      action: theirs,
    });
  };
  await bench.look();
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'cancelled');
  assert.match(
    outcome.text,
    /pve3 is no longer a suitable target: web is moving to this node, and the guests must be kept apart/,
  );
  assert.deepEqual(bench.pve.copies(), ['pve1/101'], 'the source is started again');
});

test('stops and keeps a copy that fails its checks, and gives the next copy the next generation', async (t) => {
  const bench = new ActEnvironment(t);
  bench.pve.onWrite = (call) => {
    if (call === 'vzstart pve2/1000101') bench.pve.breakService('dns');
    if (call === 'vzstart pve3/2000101') bench.pve.mendService('dns');
  };
  await bench.look();
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve3/2000101']);
  assert.deepEqual(bench.pve.vmids(), [101, 1_000_101, 2_000_101]);
  assert.equal(bench.context.state.read().containers['dns']?.current?.epoch, 2);
  assert.deepEqual(bench.pve.violations, []);
});

test('a resumed failover tries the next target node, and does not repeat a finished attempt', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  const decision = await bench.decide(PLANNED);
  const op = await bench.run(beginOperation(bench.context, { guest: bench.guest, decision }));
  bench.pve.onWrite = (call) => {
    const net0 = `name=eth0,bridge=vmbr9,hwaddr=${MAC},type=veth`;
    if (call === 'vzstart pve2/1000101') bench.pve.edit(1_000_101, { net0 });
  };
  // The process is killed in the second write after it has stopped the copy of the first attempt.
  const { operations } = bench.context;
  let left = 2;
  const save: typeof operations.save = (one) => {
    const stopped = one.steps.find(({ name }) => name === 'stop copy #1');
    if (stopped?.status === 'done' && (left -= 1) < 0) throw new Error('killed');
    operations.save(one);
  };
  const killed = { ...bench.context, operations: { ...operations, save } };
  await assert.rejects(bench.run(executeOperation(killed, op)), /killed/);
  const outcome = await bench.run(executeOperation(bench.context, bench.journal(op.id)));
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(
    bench.pve.writes.filter((write) => write.startsWith('vzstart')),
    ['vzstart pve2/1000101', 'vzstart pve3/2000101'],
  );
  assert.equal(parseLineage(bench.pve.config(1_000_101).description)?.epoch, 1);
});

test('the next run starts a returned original if the rollback was killed after removing the autostart block', async (t) => {
  const bench = new ActEnvironment(t, P1, undefined, SLOWLY);
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  const decision = await bench.decide();
  const op = await bench.run(beginOperation(bench.context, { guest: bench.guest, decision }));
  bench.pve.onWrite = (call) => void (call.startsWith('vzrestore') && bench.pve.revive('pve1'));
  const { operations } = bench.context;
  const save: typeof operations.save = (one) => {
    if (one.steps.some(({ name, task }) => name === 'undo: guard' && task !== null))
      throw new Error('killed');
    operations.save(one);
  };
  const killed = { ...bench.context, operations: { ...operations, save } };
  await assert.rejects(bench.run(executeOperation(killed, op)), /killed/);
  assert.deepEqual([await bench.run(bench.api.haResources()), bench.pve.copies()], [[], []]);
  const outcome = await bench.run(executeOperation(bench.context, bench.journal(op.id)));
  assert.equal(outcome.status, 'cancelled', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
});

test('a failover that was killed before its restore and is no longer needed does not count toward the limits', async (t) => {
  const bench = new ActEnvironment(t, P1);
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  const decision = await bench.decide();
  const op = await bench.run(beginOperation(bench.context, { guest: bench.guest, decision }));
  const { operations, state } = bench.context;
  let isKilled = false;
  const save: typeof operations.save = (one) => {
    isKilled ||= one.steps.some(({ name }) => name === 'restore');
    if (isKilled) throw new Error('killed');
    operations.save(one);
  };
  const update: typeof state.update = (...args) =>
    isKilled ? Promise.reject(new Error('killed')) : state.update(...args);
  const killed = { ...bench.context, operations: { ...operations, save }, state: { ...state, update } };
  await assert.rejects(bench.run(executeOperation(killed, op)), /killed/);
  assert.deepEqual(state.read().failovers, [op.createdAt]);
  bench.pve.revive('pve1');
  await bench.clock.advance(MINUTE);
  const outcome = await bench.run(executeOperation(bench.context, bench.journal(op.id)));
  assert.equal(outcome.status, 'cancelled', outcome.text);
  assert.deepEqual([state.read().failovers, state.read().containers['dns']?.autoFailovers], [[], []]);
});

test('does not stop or move a guest that recovers during its first backup', async (t) => {
  const storages = SPEC.storages.map((storage) =>
    storage.id === 'nas' ? { ...storage, type: 'pbs' } : storage,
  );
  const bench = new ActEnvironment(t, { failover: { restart: 0 } }, undefined, { storages, backups: [] });
  await bench.look();
  bench.pve.breakService('dns');
  await bench.fail(5);
  bench.pve.onWrite = (call) => void (call.startsWith('vzdump') && bench.pve.mendService('dns'));
  const { outcome } = await bench.act();
  assert.equal(outcome.status, 'cancelled', outcome.text);
  assert.deepEqual(
    bench.pve.writes.filter((write) => write.startsWith('vz')),
    ['vzdump pve1/101'],
  );
});

test('a retired copy keeps its lineage line, and is still recognized as a copy', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  await bench.act(PLANNED);
  await bench.look();
  const { outcome } = await bench.act({ ...PLANNED, to: { cluster: 'home', node: 'pve3' } });
  assert.equal(outcome.status, 'done', outcome.text);
  const { description, tags } = bench.pve.config(1_000_101);
  assert.equal(parseLineage(description)?.epoch, 1);
  assert.ok(tags.includes(RETIRED_TAG));
  const decision = await bench.decide(PLANNED);
  assert.equal(decision.action?.epoch, 3);
  await bench.run(bench.pve.startByHand(1_000_101));
  const blocked = await bench.decide(PLANNED);
  assert.match(blocked.why, /CT 1000101 on pve2 is not proven to be off.*CT 1000101 is running/);
});

/** `dns` was moved to pve2 and its original was retired. Now pve1 has failed, and there is no autostart block. */
async function deadAgain(
  t: ConstructorParameters<typeof ActEnvironment>[0],
  failover: { proof?: 'stopped' } = {},
): Promise<ActEnvironment> {
  const bench = new ActEnvironment(t, { failover: { ...P1.failover, cooldownMs: 0, ...failover } });
  await bench.look();
  await bench.act(PLANNED);
  await bench.look();
  bench.pve.kill('pve1');
  await bench.clock.advance(20_000);
  await bench.look();
  await bench.clock.advance(MINUTE);
  bench.pve.writes.length = 0;
  return bench;
}

test('blocks the autostart of a superseded original on a failed node before anything is stopped', async (t) => {
  const bench = await deadAgain(t);
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(bench.pve.copies(), ['pve3/2000101']);
  assert.deepEqual(bench.pve.writes.slice(0, 3), [
    'create group pw-guard-pve1',
    'create ha ct:101',
    'vzshutdown pve2/1000101',
  ]);
});

test('a hanging copy is restarted after the autostart of its offline original is blocked', async (t) => {
  const bench = await deadAgain(t);
  bench.pve.breakService('dns');
  await bench.fail();
  bench.pve.onWrite = (call) => void (call.startsWith('vzstart') && bench.pve.mendService('dns'));
  const { op, outcome } = await bench.act();
  assert.deepEqual([op.kind, outcome.status], ['restart', 'done'], outcome.text);
  assert.deepEqual(bench.pve.writes.slice(0, 2), ['create group pw-guard-pve1', 'create ha ct:101']);
  assert.deepEqual([bench.pve.copies(), bench.pve.violations], [['pve2/1000101'], []]);
});

test('a hanging copy is not stopped for a restart if it could not be started again', async (t) => {
  const bench = await deadAgain(t, { proof: 'stopped' });
  bench.pve.breakService('dns');
  await bench.fail();
  const { op, outcome } = await bench.act();
  assert.deepEqual([op.kind, outcome.status], ['restart', 'cancelled'], outcome.text);
  assert.deepEqual([bench.pve.copies(), bench.pve.writes], [['pve2/1000101'], []]);
});

test('a restart in place stops, starts and verifies the guest', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  bench.pve.breakService('dns');
  bench.pve.onWrite = (call) => void (call.startsWith('vzstart') && bench.pve.mendService('dns'));
  await bench.fail();
  const { op, outcome } = await bench.act();
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(bench.pve.writes, ['vzshutdown pve1/101', 'vzstart pve1/101']);
  assert.equal(op.kind, 'restart');
});

test('does not start the copy if the original responds again after the restore', async (t) => {
  const bench = new ActEnvironment(t, P1, undefined, SLOWLY);
  // With a root shell, the restore would be stopped before its end.
  Object.assign(bench.context.inventory.clusters['home'] ?? {}, { shell: null });
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  // Between the decision and the start, an operator powers the node on and removes the autostart block.
  const decision = await bench.decide();
  assert.equal(decision.kind, 'failover');
  bench.pve.onWrite = async (call) => {
    if (!call.startsWith('vzrestore')) return;
    await bench.pve.admin('DELETE', '/cluster/ha/resources/ct:101');
    bench.pve.revive('pve1');
  };
  const { outcome } = await bench.act();
  assert.notEqual(outcome.status, 'done');
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
  assert.deepEqual(bench.pve.vmids(), [101, 1_000_101], 'the original wins, and the copy waits');
  assert.equal(parseLineage(bench.pve.config(1_000_101).description ?? '')?.kept, 'yes');
  assert.deepEqual(bench.pve.violations, []);
});

test('leaves another guest that took the vmid untouched, and restarts the source', async (t) => {
  const bench = new ActEnvironment(t, { nodes: [{ cluster: 'home', node: 'pve2' }] });
  await bench.look();
  bench.pve.onWrite = (call) =>
    call.startsWith('vzdump') ? bench.pve.restore('pve3', 1_000_101, { unique: true }) : undefined;
  const { outcome } = await bench.act(PLANNED);
  assert.notEqual(outcome.status, 'done');
  assert.deepEqual([bench.pve.copies(), bench.pve.vmids()], [['pve1/101'], [101, 1_000_101]]);
});

test('a failing hook cancels the failover before anything is changed', async (t) => {
  const hook = { path: '/hooks/notify', args: [], timeoutMs: 1000 };
  const bench = new ActEnvironment(t, { hooks: { before: [hook] } });
  bench.execResult = { exitCode: 3, stdout: '', stderr: 'not now\n' };
  await bench.look();
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'cancelled');
  assert.match(outcome.text, /hook \/hooks\/notify exited with code 3: not now/);
  assert.deepEqual(bench.pve.writes, []);
});

test('cancels a failover without changes if its plan is no longer valid', async (t) => {
  const backups = [3600, 7200].map((ageSeconds) => ({ vmid: 101, storage: 'nas', ageSeconds }));
  const bench = new ActEnvironment(t, P1, undefined, { backups });
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  const first = await bench.decide();
  assert.equal(first.action?.volid, BACKUP);
  const op = await bench.run(beginOperation(bench.context, { guest: bench.guest, decision: first }));
  await bench.run(bench.pve.task('DELETE', `/nodes/pve2/storage/nas/content/${BACKUP}`));
  const outcome = await bench.run(executeOperation(bench.context, op));
  assert.equal(outcome.status, 'cancelled');
  assert.match(outcome.text, /the plan is out of date/);
  assert.deepEqual(bench.pve.writes, []);
});

test('reverts the live mark and keeps the generation if the original starts just before the copy would', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  const { api } = bench;
  const plain = { ...api };
  api.setConfig = async (node, vmid, changes, options) => {
    await plain.setConfig(node, vmid, changes, options);
    if (vmid !== 1_000_101 || parseLineage(changes.description ?? '')?.phase !== 'live') return;
    // This write is slow, and meanwhile an operator starts the original.
    await bench.clock.sleep(11_000);
    await bench.pve.startByHand(101);
  };
  const { op, outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'cancelled', outcome.text);
  assert.match(outcome.text, /refusing to start CT 1000101 on pve2/);
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
  assert.deepEqual(bench.pve.violations, []);
  assert.equal(bench.pve.vmids().includes(1_000_101), false, 'the unstarted copy is deleted');
  assert.deepEqual([op.data.startAsked, op.data.live], [false, null]);
  await bench.look();
  assert.equal(bench.context.state.read().containers['dns']?.current?.epoch, 0);
});

test('treats the start as requested if the live mark cannot be reverted', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  bench.pve.onWrite = (call) => {
    if (call !== 'config pve2/1000101 description') return undefined;
    bench.pve.onWrite = (next) => (next === call ? refusal('no') : undefined);
    return bench.pve.startByHand(101);
  };
  const { api } = bench;
  const plain = { ...api };
  api.setConfig = async (...given) => {
    await plain.setConfig(...given);
    await bench.clock.sleep(11_000);
  };
  const { op, outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'failed', outcome.text);
  assert.ok(bench.pve.vmids().includes(1_000_101), 'nothing is destroyed');
  assert.equal(op.data.startAsked, true);
  const { current, error } = bench.context.state.read().containers['dns'] ?? {};
  assert.equal(current?.epoch, 1, 'later runs treat the copy as current');
  assert.equal(error, null);
  assert.deepEqual(bench.pve.violations, []);
});

test('leaves alone the restore of another host with the same token, found after a lost response', async (t) => {
  const bench = new ActEnvironment(t, P1);
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  const { api } = bench;
  const plain = { ...api };
  api.restore = async (node, request, options) => {
    await plain.restore(
      node,
      {
        ...request,
        description: request.description.replace(/operation=op-[^ ]+/, 'operation=op-of-another'),
      },
      options,
    );
    throw new PveError('connection lost', { outcome: 'unknown' });
  };
  const { outcome } = await bench.act();
  assert.equal(outcome.status, 'cancelled', outcome.text);
  assert.match(outcome.text, /another ProxWarden host has already created CT 1000101 .*op-of-another/);
  assert.equal(parseLineage(bench.pve.config(1_000_101).description)?.operation, 'op-of-another');
  assert.deepEqual(bench.pve.violations, []);
});

test('a planned move of a stopped guest restores a stopped copy, which becomes the current one', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.run(bench.pve.stopByHand(101));
  await bench.look();
  const { op, outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.match(outcome.text, /^dns is on pve2 as CT 1000101, stopped as before$/);
  assert.deepEqual(
    bench.pve.writes.filter((w) => /^vz(start|stop|shutdown)/.test(w)),
    [],
  );
  const line = parseLineage(bench.pve.config(1_000_101).description);
  assert.deepEqual([line?.phase, line?.stopped, line?.epoch], ['live', 'by-hand', 1]);
  assert.deepEqual([bench.pve.config(101).onboot, bench.pve.config(1_000_101).onboot], [false, true]);
  assert.equal(op.data.weStopped, false);
  await bench.fail(4);
  const record = bench.context.state.read().containers['dns'];
  assert.deepEqual(
    [record?.verdict?.kind, record?.failures, record?.current?.epoch],
    ['stopped-by-hand', 0, 1],
  );
});

test('a planned move of a stopped guest is rolled back if the original is started meanwhile', async (t) => {
  const bench = new ActEnvironment(t);
  bench.pve.crash(101);
  await bench.look();
  bench.pve.onWrite = (call) => (call.startsWith('vzrestore') ? bench.pve.startByHand(101) : undefined);
  const { outcome } = await bench.act(PLANNED);
  assert.notEqual(outcome.status, 'done');
  assert.match(outcome.text, /refusing to start CT 1000101 on pve2: .*CT 101 is running;/);
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
  assert.equal(bench.pve.vmids().includes(1_000_101), false);
  assert.equal(bench.pve.config(101).onboot, true, 'onboot is unchanged');
});

test('tries no other node after two lost responses to a start, which may still arrive', async (t) => {
  const bench = new ActEnvironment(t, P1);
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  const { api } = bench;
  let asked = 0;
  api.start = () => {
    asked += 1;
    return Promise.reject(new PveError('connection lost', { outcome: 'unknown' }));
  };
  const { op, outcome } = await bench.act();
  assert.equal(outcome.status, 'failed', outcome.text);
  assert.match(outcome.text, /no other node is tried/);
  assert.equal(asked, 2);
  assert.equal(op.action?.alternatives.length, 1, 'another target node is available');
  assert.deepEqual(bench.pve.vmids(), [101, 1_000_101]);
});
