import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { fenceNode } from '../../../../lib/act/fence/fence.ts';
import { reconcileFindings } from '../../../../lib/act/run/reconcile.ts';
import type { FenceStatus } from '../../../../lib/model/cluster/fence-status.ts';
import { observe } from '../../../../lib/observe/observe.ts';
import { HOUR, MINUTE } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';
import { Plug, PLUG_CONFIG } from '../plug.ts';

async function bench(
  t: TestContext,
): Promise<{ bench: ActEnvironment; plug: Plug; fence: () => Promise<string> }> {
  const made = new ActEnvironment(t, {}, (w) => (w.fences['pve1'] = [PLUG_CONFIG]));
  const plug = new Plug(made);
  plug.onOff = () => {
    plug.power = 'off';
    made.pve.kill('pve1');
  };
  await made.look();
  return {
    bench: made,
    plug,
    fence: () => made.run(fenceNode(made.context, made.guest, { cluster: 'home', node: 'pve1' })),
  };
}

/** Cuts pve1 off, and waits until the others have noticed. */
async function cutOff(b: ActEnvironment): Promise<void> {
  b.pve.cut('pve1');
  await b.clock.advance(20_000);
}

test('fences an isolated node, and reads the result back from the plug', async (t) => {
  const { bench: b, plug, fence } = await bench(t);
  await cutOff(b);
  assert.match(await fence(), /pve1 is fenced \(http reports power=off\)/);
  assert.deepEqual(plug.orders, ['off']);
  assert.deepEqual(b.context.state.read().fenced['home/pve1']?.othersOnline, ['pve2', 'pve3']);
});

test('sends no command to a plug that already reports off', async (t) => {
  const { plug, fence } = await bench(t);
  plug.power = 'off';
  assert.match(await fence(), /already powered off/);
  assert.deepEqual(plug.orders, []);
});

test('never powers off an online node', async (t) => {
  const { plug, fence } = await bench(t);
  await assert.rejects(
    fence(),
    /BlockedError: refusing to fence pve1: no node with quorum reports pve1 as offline/,
  );
  assert.deepEqual(plug.orders, []);
});

test('is blocked after 30 s if the plug accepts the command but still reports on', async (t) => {
  const { bench: b, plug, fence } = await bench(t);
  await cutOff(b);
  plug.onOff = () => undefined;
  const begun = b.clock.now();
  await assert.rejects(
    fence(),
    /cannot fence pve1: http: power-off requested, and the power status is still on/,
  );
  assert.ok(b.clock.now() - begun >= 30_000);
  assert.equal(plug.orders.length, 1);
});

/** Starts another failover from the same node, in this process or another. */
function another(b: ActEnvironment): Promise<string> {
  return fenceNode(b.context, { ...b.guest, name: 'web' }, { cluster: 'home', node: 'pve1' });
}

test('failovers from the same node share one fence attempt', async (t) => {
  const { bench: b, plug } = await bench(t);
  await cutOff(b);
  plug.onOff = () => {
    void b.clock.sleep(5_000).then(() => (plug.power = 'off'));
    b.pve.kill('pve1');
  };
  const first = fenceNode(b.context, b.guest, { cluster: 'home', node: 'pve1' });
  const [ours, theirs] = await b.run(Promise.all([first, another(b)]));
  assert.match(ours, /pve1 is fenced \(http reports power=off\)/);
  assert.match(theirs, /pve1 is already powered off/);
  assert.deepEqual(plug.orders, ['off']);
  assert.equal(b.context.state.read().fenced['home/pve1']?.trying, undefined);
});

test('failovers that waited for a failed fence attempt do not repeat it at once', async (t) => {
  const { bench: b, plug } = await bench(t);
  await cutOff(b);
  plug.onOff = () => undefined;
  const first = assert.rejects(
    fenceNode(b.context, b.guest, { cluster: 'home', node: 'pve1' }),
    /cannot fence pve1/,
  );
  const second = assert.rejects(another(b), /the failover of dns has just failed to fence home\/pve1/);
  await b.run(Promise.all([first, second]));
  assert.equal(plug.orders.length, 1);
  await assert.rejects(b.run(another(b)), /cannot fence pve1/, 'a later attempt is allowed');
});

test('a failover stops waiting for the fence attempt of a process that has exited', async (t) => {
  const { bench: b, plug } = await bench(t);
  await cutOff(b);
  const record = { at: b.clock.now(), othersOnline: [], failed: 1 };
  const trying = { container: 'web', until: b.clock.now() + 60_000 };
  await b.run(b.context.state.update((s) => void (s.fenced['home/pve1'] = { ...record, trying })));
  const begun = b.clock.now();
  assert.match(
    await b.run(fenceNode(b.context, b.guest, { cluster: 'home', node: 'pve1' })),
    /pve1 is fenced/,
  );
  assert.ok(b.clock.now() - begun >= 60_000);
  assert.deepEqual(plug.orders, ['off']);
});

test('trusts the plug’s status even if the command returned an error', async (t) => {
  const { bench: b, plug, fence } = await bench(t);
  await cutOff(b);
  plug.confused = true;
  assert.match(await fence(), /pve1 is fenced \(http reports power=off\)/);
});

test('fences an isolated node and fails over without split-brain', async (t) => {
  const { bench: b, plug } = await bench(t);
  await cutOff(b);
  await b.fail();
  const { op, outcome } = await b.act();
  assert.equal(outcome.status, 'done', outcome.text);
  assert.deepEqual(op.action?.fence, ['home/pve1']);
  assert.deepEqual(plug.orders, ['off']);
  assert.deepEqual(b.pve.violations, []);
  assert.deepEqual(b.pve.copies(), ['pve2/1000101']);
});

test('stops the failover if the plug powers off the wrong node', async (t) => {
  const { bench: b, plug } = await bench(t);
  await cutOff(b);
  plug.onOff = () => {
    plug.power = 'off';
    b.pve.kill('pve3');
  };
  await b.fail();
  const { outcome } = await b.act();
  assert.notEqual(outcome.status, 'done');
  assert.deepEqual(b.pve.copies(), ['pve1/101'], 'only the isolated original is running');
  assert.deepEqual(b.pve.violations, []);
  assert.deepEqual(reconcileFindings(b.context, await seen(b), new Map()), []);
});

function seen(b: ActEnvironment) {
  const { inventory, apis, runtime, state } = b.context;
  const focus = new Set(['dns']);
  return b.run(observe({ inventory, apis, runtime, state: state.read(), focus }));
}

/** Does the same as `fence confirm`. */
async function confirm(b: ActEnvironment): Promise<void> {
  const at = b.clock.now();
  await b.run(b.context.state.update((s) => void (s.fenceConfirmed['home/pve1'] = { at, by: 'me' })));
}

async function confirmations(b: ActEnvironment): Promise<FenceStatus[]> {
  return [...((await seen(b)).clusters['home']?.fences ?? [])];
}

function manual(t: TestContext): ActEnvironment {
  return new ActEnvironment(t, {}, (w) => (w.fences['pve1'] = [{ driver: 'manual', validMs: HOUR }]));
}

test('a confirmation expires after its validity period', async (t) => {
  const b = manual(t);
  await b.look();
  b.pve.kill('pve1');
  assert.deepEqual(await confirmations(b), []);
  await confirm(b);
  assert.deepEqual(
    (await confirmations(b)).map((f) => `${f.driver} ${f.power} ${f.detail}`),
    ['manual off confirmed by me'],
  );
  await b.clock.advance(HOUR - MINUTE);
  assert.equal((await confirmations(b)).length, 1);
  await b.clock.advance(MINUTE);
  assert.deepEqual(await confirmations(b), []);
});

test('a confirmation is void once the node has been seen online', async (t) => {
  const b = manual(t);
  await b.look();
  b.pve.kill('pve1');
  await b.look();
  await b.clock.advance(MINUTE);
  await confirm(b);
  await b.clock.advance(5 * MINUTE);
  b.pve.revive('pve1');
  await b.look();
  await b.clock.advance(MINUTE);
  await cutOff(b);
  assert.deepEqual(await confirmations(b), [], 'the node is isolated now, but running');
});

test('a confirmation is valid even if the cluster still lists the failed node as online', async (t) => {
  const b = manual(t);
  await b.look();
  await confirm(b);
  await b.clock.advance(5000);
  await b.look();
  b.pve.kill('pve1');
  assert.equal((await confirmations(b)).length, 1);
});

test('a confirmation with a future timestamp is void', async (t) => {
  const b = manual(t);
  await b.look();
  b.pve.kill('pve1');
  const at = b.clock.now() + HOUR;
  await b.run(b.context.state.update((s) => void (s.fenceConfirmed['home/pve1'] = { at, by: 'me' })));
  assert.deepEqual(await confirmations(b), []);
});

test('reads every guest in the vmid range of copies, even without the tag', async (t) => {
  const b = new ActEnvironment(t);
  await b.run(b.pve.restore('pve2', 1_000_101, { description: 'mine', unique: true }));
  const view = (await seen(b)).clusters['home'];
  assert.ok(view?.details.some((d) => d.vmid === 1_000_101));
});
