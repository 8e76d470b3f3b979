/**
 * Measures the time that is spent waiting for failed machines, on the virtual clock: the network is as slow as a real one, and
 * computing takes no time.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openOperations } from '../../../lib/state/operations.ts';
import { playHome } from '../../support/harness/one-guest.ts';
import { loadScenario } from '../../support/harness/scenario.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';

const GOAL_MS = 5_000;

async function play(scenario: string, steps: readonly string[], work: (stage: Stage) => Promise<void>) {
  const loaded = loadScenario(scenario);
  const stage = new Stage(loaded.world, {
    inventory: loaded.inventory,
  });
  try {
    for (const step of steps) await carryOut(stage, step);
    await work(stage);
  } finally {
    stage.close();
  }
}

/** The time from the decision to the first passed check, without Proxmox VE's tasks and without the fence, ms. */
function ownMs(stage: Stage): number {
  const op = openOperations(stage.stateOf('a'), { clock: stage.clock }).list().operations.at(-1);
  assert.ok(op?.data.verifiedAt != null, stage.log.text());
  const { events } = stage.lab;
  const until = op.data.verifiedAt;
  let theirs = 0;
  for (const { name, startedAt, endedAt, task } of op.steps) {
    if (startedAt > until) continue;
    if (name.startsWith('fence ')) theirs += (endedAt ?? until) - startedAt;
    // The time between the end of a task and the moment when we notice it is ours.
    const end = events.find(
      ({ at, text }) => task != null && at >= task.requestedAt && text.includes(`CT ${task.vmid} (`),
    );
    if (task != null && end !== undefined) theirs += end.at - task.requestedAt;
  }
  return until - op.createdAt - theirs;
}

test('a failover adds at most five seconds to the time of Proxmox VE and the fence', async (t) => {
  await play(
    'node-dies',
    ['cron', 'wait 20s', 'kill pve1', 'cron 3', 'expect running web on pve2'],
    async (stage) => {
      const own = ownMs(stage);
      t.diagnostic(`${own} ms`);
      assert.ok(own <= GOAL_MS, `${own} ms\n${stage.log.text()}`);
    },
  );
});

test('a planned move does not wait for a response from the original that it has just stopped', async (t) => {
  const steps = ['cron', 'run failover web --planned --to pve3', 'expect running web on pve3'];
  await play('node-dies', steps, async (stage) => {
    const own = ownMs(stage);
    t.diagnostic(`${own} ms`);
    assert.ok(own <= GOAL_MS, `${own} ms\n${stage.log.text()}`);
  });
});

test('a poll takes only slightly longer when one of three nodes is down', async (t) => {
  const lookMs = async (stage: Stage): Promise<number> => {
    const from = stage.clock.now();
    await carryOut(stage, 'run check');
    return stage.clock.now() - from;
  };
  await play('node-dies', ['cron'], async (stage) => {
    const alive = await lookMs(stage);
    for (const step of ['wait 20s', 'kill pve1', 'wait 10s']) await carryOut(stage, step);
    const first = await lookMs(stage);
    await carryOut(stage, 'cron 2');
    const second = await lookMs(stage);
    t.diagnostic(
      `${alive} ms with all nodes online, ${first} ms right after the failure, ${second} ms from then on`,
    );
    assert.ok(
      first <= 3_500,
      `${first} ms: the first poll waits the full timeout for the node's API, address and services`,
    );
    assert.ok(second <= alive + 250, `${second} ms, ${alive} ms with all nodes online`);
  });
});

test('the proof does not wait a second time for the other guests of a confirmed node', () =>
  playHome(
    {
      world: { containers: [{ vmid: 102, name: 'db', node: 'pve1', serves: ['http 10.0.0.102:80'] }] },
      failover: 'auto: true',
      more: `  db: { vmid: 102, nodes: [pve2], checks: [http: 'http://10.0.0.102/'] }`,
    },
    [
      'cron',
      'kill pve1',
      'cron 3',
      'run fence confirm pve1',
      'cron',
      'expect running web on pve2',
      (stage) => assert.ok(ownMs(stage) <= GOAL_MS, `${ownMs(stage)} ms`),
    ],
  ));
