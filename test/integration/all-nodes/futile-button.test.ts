/** What the operator is offered when a guest cannot be recovered. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TaskFailure, Tasks } from '../../../lib/lab/tasks.ts';
import { clusterOf, PHONE } from './cluster.ts';

test('a request whose copy starts on no node ends without another button', async (t) => {
  const play = await clusterOf(t, 3, { to: PHONE });
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object below
  const { spawn } = Tasks.prototype;
  t.mock.method(Tasks.prototype, 'spawn', function (this: Tasks, ...args: Parameters<Tasks['spawn']>) {
    if (args[1] === 'vzstart') args[4] = () => Promise.reject(new TaskFailure('no start'));
    return spawn.apply(this, args);
  });
  await play('kill pve1', 5, 'press /Review/', 1, 'press /cord is pulled/', 2);
  const result = play.stage.ntfy.received.find(({ message }) => message.includes('no start'));
  assert.deepEqual(result?.actions, []);
});

for (const size of [2, 3])
  for (const [button, before] of [
    ['Review', []],
    ['cord is pulled', ['press /Review/', 1]],
  ] as const)
    test(`among ${size} nodes, a response at the guest's address ends the buttons while it lasts: ${button}`, async (t) => {
      const play = await clusterOf(t, size, { to: PHONE });
      await play('kill pve1', 4, ...before, 'at 10.0.0.101:80 refused', `press /${button}/`, 1);
      await play('expect buttons none', 'expect phone /→ Find out what responds at http:..10.0.0.101/');
      await play('at 10.0.0.101:80 lab', 2, 'expect buttons Review failover');
    });

test('a review that finds no choice has no button, and a run asks again when there is one', async (t) => {
  const play = await clusterOf(t, 3, { to: PHONE });
  await play(
    'kill pve1',
    4,
    'unmount nas',
    'press /Review/',
    1,
    'expect phone /asks again/',
    'expect buttons none',
  );
  await play('mount nas', 2, 'press /Review/', 1, 'press /cord is pulled/', 1, 'expect answers web');
});
