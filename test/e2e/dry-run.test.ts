/** Tests that a dry run cannot be mistaken for a real one, and that a failback is recorded as one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openInside } from './in-process.ts';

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

test('history shows a failback as one, and status stops advising it', async (t) => {
  const stage = await openInside(t);
  await stage.run('check-and-failover');
  await stage.nodeDies('pve1');
  assert.equal((await stage.run('failover', 'web')).code, 0);
  await stage.nodeReturns('pve1');
  await stage.run('reconcile');
  assert.match((await stage.run('failback', 'web', '--dry-run')).stdout, /^web: failback: would /);
  await stage.run('check-and-failover');
  const advice = /`proxwarden failback web`/;
  assert.match((await stage.run('status')).stdout, advice);
  assert.equal((await stage.run('failback', 'web')).code, 0);
  // The last poll is from before the failback.
  assert.doesNotMatch((await stage.run('status')).stdout, advice);
  assert.deepEqual((await stage.run('history')).stdout.match(/fail(?:over|back)/g), ['failback', 'failover']);
});
