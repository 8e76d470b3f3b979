/** A plan that has been executed is called that, because a new plan would move its guests a second time. */

import { test } from 'node:test';
import { clusterOf } from './cluster.ts';

const EXECUTED = ['expect exit 4', 'expect said /has already been executed for web;/'];
const NO_NEW_PLAN = 'expect not said /stale|--dry-run|decide/';

for (const [name, between] of Object.entries({
  'at once': [],
  'after it has expired': ['wait 1h', 1],
  'after a failback': ['run failback web --yes', 'expect exit 0', 'as pve1'],
}))
  test(`a planned move that is repeated ${name} moves nothing`, async (t) => {
    const play = await clusterOf(t, 3);
    await play('as pve1', 'run failover web --planned --dry-run', 'run failover web --plan PLAN');
    await play(
      'expect exit 0',
      ...between,
      'as pve1',
      'run failover web --plan PLAN',
      ...EXECUTED,
      NO_NEW_PLAN,
    );
  });

test('so does a repeated failback', async (t) => {
  const play = await clusterOf(t, 3);
  await play('run failover web --planned', 'run failback web --dry-run', 'run failback web --plan PLAN');
  await play('expect exit 0', 'run failback web --plan PLAN', ...EXECUTED, NO_NEW_PLAN);
});

test('the rest of a plan can still be executed, and only that is planned again', async (t) => {
  const play = await clusterOf(t, 3);
  await play('run failover web db --planned --to pve3 --dry-run', 'run failover web --plan PLAN');
  await play('run failover web db --plan PLAN', ...EXECUTED, 'expect said /failover db --dry-run/');
  await play('run failover db --plan PLAN', 'expect exit 0', 'expect running db on pve3');
});

test('a plan that another move has overtaken is stale', async (t) => {
  const play = await clusterOf(t, 3);
  await play('run failover web --planned --to pve2 --dry-run', 'run failover web --planned --to pve3');
  await play('run failover web --plan PLAN', 'expect exit 4', 'expect said /is stale/');
});
