/** An outage that began in a maintenance, or between two runs, is not stated as shorter than it was. */

import { test } from 'node:test';
import { AUTOMATIC, playHome, playSteps } from '../../support/harness/one-guest.ts';
import { loadScenario } from '../../support/harness/scenario.ts';
import { Stage } from '../../support/harness/stage.ts';

const UP_TO = /up to 3\d min/.source;

for (const [during, steps, stated] of [
  ['a gap between runs', ['kill pve1', 'wait 30m'], UP_TO],
  ['a maintenance', ['run maintenance web --for 30m', 'kill pve1', 'cron', 'wait 30m'], UP_TO],
  ['a run', ['kill pve1'], /[1-4] min/.source],
] as const)
  test(`the downtime of a failover counts from the failure during ${during}`, () =>
    playHome(AUTOMATIC, [
      'cron',
      ...steps,
      'cron 4',
      'expect running web on pve2',
      'run history --operation OP',
      `expect said /downtime +(${stated})/`,
    ]));

for (const [after, steps, stated] of [
  ['a gap between runs', ['break web', 'wait 30m'], UP_TO],
  [
    'a manual stop',
    ['stop 101 by hand', 'cron', 'wait 30m', 'cron', 'start 101 by hand', 'break web', 'cron 11'],
    /1\d min/.source,
  ],
] as const)
  test(`the downtime of a guest that recovers after ${after}`, () =>
    playHome({}, [
      'cron',
      ...steps,
      'cron 5',
      'fix web',
      'cron 2',
      `expect said /web is up again after (${stated})/`,
    ]));

test('the question on the phone states when the node was last seen', () => {
  const scenario = loadScenario('phone-unplugged');
  const world = scenario.world;
  const stage = new Stage(world, { inventory: scenario.inventory });
  return playSteps(stage, [
    'cron',
    'kill pve1',
    'wait 30m',
    'cron 4',
    'press /Review/',
    'cron',
    'join',
    'expect phone /pve1 has not responded since 12:00/',
  ]);
});
