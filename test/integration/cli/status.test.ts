import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { writeObservation } from '../../../lib/state/polls/observation.ts';
import { openState } from '../../../lib/state/store.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { world } from '../../support/decide/world.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { draftOperation } from '../../support/state/fixtures.ts';

test('status warns and exits with 5 if the last run was minutes ago', async (t) => {
  const state = tempFolder(t);
  const inventory = resolve('inventory/example');
  const status = async (minutes: number) => {
    await openState(state, { clock: systemClock }).update(
      (s) => void (s.lastRunAt = systemClock.now() - minutes * 60_000),
    );
    return inProcess(['status', '--state', state, '--inventory', inventory]);
  };
  const fresh = await status(1);
  assert.deepEqual([fresh.code, fresh.stderr], [0, '']);
  // `check` has just polled, which does not show that the runs take place.
  writeObservation(state, { ...world().observation, at: systemClock.now() });
  const stale = await status(12);
  assert.equal(stale.code, 5);
  assert.match(
    stale.stderr,
    /warning: .* the last run was 12 min ago \(.*`proxwarden check --count` to poll now/,
  );
});

test('without a record of any run, status exits with 5, and advises no second controller', async (t) => {
  const args = ['--state', tempFolder(t), '--inventory', resolve('inventory/example')];
  const { code, stdout } = await inProcess(['status', ...args]);
  assert.equal(code, 5);
  assert.match(stdout, /^This account has no record of any run\n\nIf another account or host runs/);
  assert.doesNotMatch(stdout, /cannot be read|`proxwarden (install|check-and-failover)/);
});

test('the error state requires action until an operation is running for that guest', async (t) => {
  const state = tempFolder(t);
  const args = ['status', '--state', state, '--inventory', resolve('inventory/example')];
  const now = systemClock.now();
  await openState(state, { clock: systemClock }).update((s) => {
    s.lastRunAt = now;
    s.containers['dns'] = {
      ...emptyGuestState(),
      error: { at: now, reason: 'all targets failed', operation: 'op-1' },
    };
  });
  assert.equal((await inProcess(args)).code, 4);
  const operations = openOperations(state, { clock: systemClock });
  operations.create(draftOperation('op-20261122T120000-000001', 'web', now));
  assert.equal((await inProcess(args)).code, 4);
  operations.create(draftOperation('op-20261122T120000-000002', 'dns', now));
  assert.equal((await inProcess(args)).code, 0);
});

test('status does not warn about the timer if the inventory has no guests', async (t) => {
  const [state, inventory] = [tempFolder(t), tempFolder(t)];
  const api = "api: { endpoints: ['https://127.0.0.1:1'], token: env:TOKEN, tls: { insecure: true } }";
  writeFileSync(join(inventory, 'home.yaml'), `cluster: home\n${api}\ncontainers: {}\n`);
  await openState(state, { clock: systemClock }).update(
    (s) => void (s.lastRunAt = systemClock.now() - 60_000),
  );
  const { code, stdout, stderr } = await inProcess(['status', '--state', state, '--inventory', inventory]);
  assert.deepEqual([code, stderr], [0, '']);
  assert.match(stdout, /^last run: 1 min/m);
});
