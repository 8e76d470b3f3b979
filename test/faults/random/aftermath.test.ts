/** Tests the end of the owner's stories with one that random runs rarely draw. */

import { test } from 'node:test';
import { loadScenario } from '../../support/harness/scenario.ts';
import { settle } from './aftermath.ts';
import { playStory } from './play.ts';

const SCENARIO = loadScenario('vmid-reused');

test('an alert is settled without adopting the new guest on the vmid of a deleted current copy', async () => {
  const world = {
    world: SCENARIO.world,
    inventory: SCENARIO.inventory,
    nodes: ['pve1', 'pve2', 'pve3'],
    containers: [{ name: 'web', vmid: 101, node: 'pve1', host: '10.0.0.101' }],
    prepared: [],
  };
  await playStory(world, async (stage, step) => {
    for (const text of [
      'cron',
      'run failover web --planned --to pve2',
      'run failback web',
      'expect running web on pve1',
      'the owner deletes copy 1 of web',
      'cron',
      'the owner creates a guest beside copy 1 of web',
      'wait 61m',
      'cron 3',
    ])
      await step(text);
    await settle(world, stage, step);
    for (const text of ['cron 3', 'expect answers web']) await step(text);
  });
});
