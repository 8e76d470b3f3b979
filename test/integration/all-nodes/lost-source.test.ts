/** The node that a guest is leaving fails during the move. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf, PHONE } from './cluster.ts';

const MOVE = 'run failover web --planned';

for (const [move, size, before, command, request, source] of [
  ['a move, in its shutdown', 3, [], MOVE, 'status.shutdown', 'pve1'],
  ['a move, in its backup', 3, [], MOVE, 'vzdump', 'pve1'],
  ['a move between two nodes', 2, [], MOVE, 'vzdump', 'pve1'],
  ['a failback', 3, [MOVE, 1], 'run failback web --yes', 'vzdump.*1000101', 'pve2'],
] as const)
  test(`${move} is reported as cancelled, and the failover follows`, async (t) => {
    const play = await clusterOf(t, size, { to: PHONE });
    const survivor = source === 'pve1' ? 'pve2' : 'pve1';
    await play(`as ${survivor}`, ...before, `after /POST .*${request}/: in 1s: kill ${source}`, command, 3);
    await play(
      `as ${survivor}`,
      `run failover --node ${source} --confirm-off ${source}`,
      1,
      'expect answers web',
    );
    const text = play.stage.ntfy.received.map(({ title, message }) => `${title}\n${message}`).join('\n');
    assert.match(text, /of web was cancelled/);
    assert.doesNotMatch(text, /FAILED|repeat your command|for the next step/);
  });

for (const [moment, request] of Object.entries({ backup: 'vzdump', restore: 'nodes.pve2.lxc ' }))
  test(`on the remaining node of two, the buttons recover a guest whose move has stopped at its ${moment}`, async (t) => {
    const play = await clusterOf(t, 2, { to: PHONE });
    await play('as pve2', `after /POST .*${request}/: in 1s: kill pve1`, MOVE, 3);
    await play('press /Review/', 1, 'press /cord is pulled/', 2, 'expect answers web');
    assert.doesNotMatch(play.stage.ntfy.received.map(({ title }) => title).join(), /FAILED|not completed/);
  });
