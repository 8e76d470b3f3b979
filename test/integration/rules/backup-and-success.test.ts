/** Tests rules 7 and 8 (docs/dev/invariants.md). Each test fails when its rule is broken. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { beginOperation, executeOperation } from '../../../lib/act/failover/execute.ts';
import { LabUnreachable } from '../../../lib/lab/types.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { archivedOf, backupOf, lineOf, MINUTE, NOW } from '../../support/decide/parts.ts';
import { dueWorld, world, type World } from '../../support/decide/world.ts';
import { refusal } from '../act/cluster.ts';
import { ActEnvironment } from '../act/environment.ts';

const PLANNED = { mode: 'planned' } as const;

test('rule 7, the right backup: an online source is restored from the backup made after its stop', async (t) => {
  const backups = [3600, 60].map((ageSeconds) => ({ vmid: 101, storage: 'nas', ageSeconds }));
  const bench = new ActEnvironment(t, {}, undefined, { backups });
  await bench.look();
  const { op, outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  const made = bench.pve.status().backups.find((b) => b.volid === op.data.volid);
  assert.ok(made !== undefined && made.at > NOW);
});

test('rule 7, the right backup: if the fresh backup fails, the original is restarted and no older backup is used', async (t) => {
  const bench = new ActEnvironment(t);
  bench.pve.onWrite = (call) => void (call.startsWith('vzdump') && bench.pve.fill('nas'));
  await bench.look();
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'cancelled');
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
  assert.ok(!bench.pve.writes.some((w) => w.startsWith('vzrestore')));
});

test('rule 7, the right backup: an older backup of an online source needs an operator, who is given the command', async (t) => {
  const bench = new ActEnvironment(t, { failover: { restart: 0 } });
  bench.pve.onWrite = (call) => void (call.startsWith('vzdump') && bench.pve.fill('nas'));
  await bench.look();
  bench.pve.breakService('dns');
  await bench.fail();
  const { outcome } = await bench.act();
  assert.equal(outcome.status, 'failed');
  assert.match(
    textOf(outcome.next ?? ''),
    /`proxwarden failover dns --backup nas:backup\S+ --accept-data-loss 2h`/,
  );
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
  assert.ok(!bench.pve.writes.some((w) => w.startsWith('vzrestore')));
});

test('rule 7, the right backup: a service that hangs is restarted in place once before it is moved', () => {
  const w = world().answers('dns', 'refused').failed();
  assert.equal(w.decides().kind, 'restart');
  assert.equal(w.record('dns', { restartedAt: NOW }).decides().kind, 'failover');
});

const unsound: readonly (readonly [string, (w: World) => unknown])[] = [
  ['of another guest, whatever its vmid', archive({ macs: ['AA'] })],
  ['of another copy', archive({ lineage: lineOf() })],
  ['in the future', (w) => (w.observation.backups = [backupOf({ minutes: -10 })])],
  [
    'one that failed its verification',
    (w) => (w.observation.backups = [backupOf({ verification: 'failed' })]),
  ],
  ['one whose config cannot be read', (w) => (w.observation.backups = [backupOf({ archived: null })])],
  ['older than the RPO allows', (w) => (w.observation.backups = [backupOf({ minutes: 1500 })])],
  [
    'made before this copy was the current one',
    (w) => {
      w.view.lineages.push({ node: 'pve1', vmid: 101, line: lineOf({ node: 'pve1', vmid: 101, at: NOW }) });
      w.observation.backups = [backupOf({ archived: archivedOf({ lineage: lineOf() }) })];
    },
  ],
];
function archive(patch: Parameters<typeof archivedOf>[0]): (w: World) => void {
  return (w) => (w.observation.backups = [backupOf({ archived: archivedOf(patch) })]);
}
for (const [what, change] of unsound)
  test(`rule 7, the right backup: blocked when the only one is ${what}`, () => {
    const w = dueWorld();
    change(w);
    const { kind, gates, action } = w.decides();
    assert.equal(kind, 'blocked');
    assert.equal(action, null);
    assert.equal(gates.find((g) => g.gate === 'backup')?.ok, false);
  });

test('rule 7, the right backup: the data loss is stated, with one command to accept it', () => {
  const w = dueWorld().but((x) => (x.observation.backups = [backupOf({ minutes: 1500 })]));
  const gate = w.decides().gates.find((g) => g.gate === 'backup');
  assert.match(gate?.evidence ?? '', /1 d 1 h old/);
  assert.match(textOf(gate?.flip ?? ''), /`proxwarden failover dns --backup \S+ --accept-data-loss 25h`/);
});

test('rule 8, success means passing checks: a copy that runs but does not respond is a failure', async (t) => {
  const bench = new ActEnvironment(t, { failover: { maxAttempts: 1 } });
  bench.pve.onWrite = (call) => void (call.startsWith('vzstart') && bench.pve.breakService('dns'));
  await bench.look();
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'error');
  assert.notEqual(bench.context.state.read().containers['dns']?.error, null);
});

test('rule 8, success means passing checks: PVE must also report the copy running', async (t) => {
  const bench = new ActEnvironment(t, { failover: { maxAttempts: 1 } });
  await bench.look();
  // The copy stops at once, and something else responds at its address.
  bench.pve.onChange(() => {
    if (!bench.pve.copies().includes('pve2/1000101')) return;
    bench.context.runtime.probe = () => Promise.resolve({ ...okProbe });
    bench.pve.crash(1_000_101);
  });
  const { outcome } = await bench.act(PLANNED);
  assert.notEqual(outcome.status, 'done');
});
const okProbe = { probe: 'tcp', ok: true, answered: true, latencyMs: 1, reason: 'answered', attempts: 1 };

test('rule 8, success means passing checks: nothing is rolled back once they pass', async (t) => {
  for (const call of ['config pve2/1000101 onboot', 'vzdump pve2/1000101']) {
    const bench = new ActEnvironment(t);
    await bench.look();
    bench.pve.onWrite = (write) => (write === call ? refusal('it broke') : undefined);
    const { outcome } = await bench.act(PLANNED);
    assert.equal(outcome.status, 'done', outcome.text);
    assert.match(outcome.text, /warning: .*it broke/);
    assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
  }
});

/** A planned move of dns that is interrupted when it requests `write`; returns what is needed to resume it. */
async function interruptedAt(t: TestContext, write: string) {
  const bench = new ActEnvironment(t, {
    hooks: { after: [{ path: '/etc/hooks/dns.sh', args: [], timeoutMs: 30_000 }] },
  });
  await bench.look();
  const decision = await bench.decide(PLANNED);
  const op = await bench.run(beginOperation(bench.context, { guest: bench.guest, decision }));
  const stop = new AbortController();
  bench.pve.onWrite = (one) => {
    if (one !== write) return;
    bench.pve.onWrite = () => undefined;
    stop.abort();
    throw new LabUnreachable('pve2', 'timeout');
  };
  await assert.rejects(
    bench.run(executeOperation({ ...bench.context, signal: stop.signal }, op)),
    /interrupted/,
  );
  return { bench, goOn: () => bench.run(executeOperation(bench.context, bench.journal(op.id))) };
}

test('rule 8, success means passing checks: a verified operation succeeds however late it is resumed', async (t) => {
  const { bench, goOn } = await interruptedAt(t, 'vzdump pve2/1000101');
  await bench.clock.advance(50 * 60 * MINUTE);
  const outcome = await goOn();
  assert.equal(outcome.status, 'done', outcome.text);
  assert.equal(bench.context.state.read().containers['dns']?.error, null);
  assert.equal(bench.execs.length, 1);
  assert.ok(bench.pve.writes.includes('vzdump pve2/1000101'));
  assert.equal(bench.pve.writes.filter((write) => write.startsWith('vzstart ')).length, 1);
});

test('rule 8, success means passing checks: a copy that another host has superseded since is left alone', async (t) => {
  const { bench, goOn } = await interruptedAt(t, 'config pve2/1000101 onboot');
  await bench.clock.advance(3 * 60 * MINUTE);
  bench.pve.edit(1_000_101, { tags: 'proxwarden;proxwarden-retired' });
  const { text } = await goOn();
  assert.match(text, /no longer the current copy, so onboot was not changed/);
  assert.match(text, /no longer the current copy, so the hooks were not run/);
  assert.deepEqual([bench.execs, bench.pve.config(1_000_101).onboot], [[], false]);
});
