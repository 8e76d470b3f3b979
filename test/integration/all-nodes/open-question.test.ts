/** A confirmation is checked again after the answer, because the question may have been open for hours. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { carryOut } from '../../support/harness/steps.ts';
import { clusterOf } from './cluster.ts';

test('the votes stay if a guest of the other node responds while the question is open', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 2);
  const { stage } = play;
  const { program } = stage;
  let questions = 0;
  const ask = async () => {
    questions += 1;
    await carryOut(stage, 'at 10.0.0.101:80 ok');
    return 'yes';
  };
  const confirm = async () => (await ask()) === 'yes';
  stage.program = (start) => program({ ...start, asker: () => ({ ask, secret: ask, confirm }) });
  await play('run failover --node pve1', 'expect 0 calls of /lower-votes/', 'expect exit 4');
  assert.equal(questions, 1);
});
