/** Tests that a dry run cannot be mistaken for a real one, and that a failback is recorded as one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openState } from '../../lib/state/store.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { openInside } from '../support/e2e/in-process.ts';

test('a dry run announces itself and says what it would do', async (t) => {
  const stage = await openInside(t);
  await stage.run('check');
  for (const line of [
    'decide',
    'reconcile --dry-run',
    'check-and-failover --dry-run',
    'backup create web --dry-run',
  ]) {
    assert.match((await stage.run(...line.split(' '))).stderr, /^Dry run: nothing is changed\.$/m, line);
    assert.doesNotMatch((await stage.run(...line.split(' '), '--json')).stderr, /Dry run/, line);
  }
  assert.match(
    (await stage.run('failover', 'web', '--planned', '--dry-run')).stdout,
    /^web: failover: would /,
  );
});

test('history shows a failback as one', async (t) => {
  const stage = await openInside(t);
  assert.equal((await stage.run('failover', 'web', '--planned')).code, 0);
  assert.match((await stage.run('failback', 'web', '--dry-run')).stdout, /^web: failback: would /);
  assert.equal((await stage.run('failback', 'web')).code, 0);
  const { stdout } = await stage.run('history');
  assert.deepEqual(stdout.match(/fail(?:over|back)/g), ['failback', 'failover']);
});

test('status does not advise a failback that has happened since the last poll', async (t) => {
  const stage = await openInside(t);
  await stage.run('failover', 'web', '--planned');
  await stage.run('check-and-failover');
  const advice = /`proxwarden failback web`/;
  assert.match((await stage.run('status')).stdout, advice);
  await openState(stage.state, { clock: systemClock }).update(({ containers }) => {
    const current = containers['web']?.current ?? assert.fail();
    Object.assign(current, { node: 'pve1', vmid: 2_000_102, epoch: 2 });
  });
  assert.doesNotMatch((await stage.run('status')).stdout, advice);
});

test('the summary of a dry run is from its own poll', async (t) => {
  const stage = await openInside(t);
  assert.match((await stage.run('check-and-failover')).stdout, /^(\d) of \1 guests healthy$/m);
  stage.lab.breakService('web');
  const { stdout } = await stage.run('check-and-failover', '--dry-run');
  assert.match(stdout, /guests healthy; unhealthy: web$/m);
});
