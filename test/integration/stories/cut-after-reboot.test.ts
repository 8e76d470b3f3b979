/** A node is shut down in order, boots again, and loses power soon afterward. That is a failure, not a shutdown. */

import assert from 'node:assert/strict';
import { story } from '../../compare/directed.ts';

story('a power cut after the boot of a whole cluster is no shutdown', { nodes: 3 }, async (play) => {
  const { home, stage } = play;
  const all = (verb: string): string[] => home.nodes.map((node) => `${verb} ${node}`);
  // The hold lets a poll see the node online before its guests start.
  await home.step(
    'boot hold of pve1 installed',
    ...all('shutdown'),
    'wait 30s',
    ...all('revive'),
    'wait 15s',
  );
  await home.step('run check-and-failover', 'wait 40s', 'run check-and-failover');
  assert.ok(play.isUp && stage.state().nodeStops['home/pve1'] !== undefined);
  // The cluster's task list does not survive this.
  await home.step(...all('kill'), 'wait 20s', 'revive pve2', 'revive pve3', 'wait 30s');
  await play.minutes(19);
  assert.equal(stage.state().needs['container web']?.about?.kind, 'node-down');
});

for (const [what, isCut] of [
  ['a power cut within three minutes of a reboot counts', true],
  ['the reboot alone does not count', false],
] as const)
  story(`${what} as an outage of the node`, { nodes: 3 }, async ({ home, stage }) => {
    const after = (step: string): Promise<void> => home.step(step, 'wait 40s', 'run check-and-failover');
    await after('shutdown pve1');
    await after('revive pve1');
    if (isCut) for (const step of ['kill pve1', 'revive pve1']) await after(step);
    const { outageAt } = stage.state().returned?.['home/pve1'] ?? assert.fail();
    assert.equal(outageAt !== undefined, isCut);
  });
