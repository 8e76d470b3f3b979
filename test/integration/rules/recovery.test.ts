/** Tests rule 12, and that its checker notices a guest that stays down. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRecovers } from '../../support/harness/recovery.ts';
import { Stage } from '../../support/harness/stage.ts';
import { playOn } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

const WORLD = {
  containers: [{ vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'] }],
  backups: [{ vmid: 101, age: '4h' }],
};
const INVENTORY = `cluster: home
api: { endpoints: [https://10.0.0.11:8006, https://10.0.0.12:8006], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53]
defaults: { backup: { storage: nas }, failover: { auto: true, restoreStorage: local } }
containers:
  web: { vmid: 101, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.101/'] }
`;

/** Plays the steps, checks the rule, and returns how many guests needed an advised command. */
function recover(steps: readonly string[], inventory = INVENTORY): Promise<number> {
  const stage = new Stage(WorldFile.parse(WORLD), { inventory });
  return playOn(stage, async (step) => {
    for (const text of ['cron', ...steps]) await step(text);
    await step('expect nothing runs of web');
    return assertRecovers(stage, step, ['web']);
  });
}

const RULE = 'rule 12, no guest stays down needlessly';
const RESTORE = 'after /POST .nodes.pve2.lxc vmid/';
const MOVE = 'run failover web --planned --to pve2';

test(`${RULE}: a move that lost quorum and its target is rolled back automatically`, async () => {
  const faults = [`${RESTORE}: in 1s: kill pve2`, `${RESTORE}: in 1s: kill pve3`];
  assert.equal(await recover([...faults, MOVE, 'cron 3', 'revive pve2', 'revive pve3']), 0);
});

test(`${RULE}: after an operation that is too old to resume, the advised command works`, async () => {
  const faults = [`${RESTORE}: in 1s: runner dies`, `${RESTORE}: in 1s: kill pve2`];
  assert.equal(await recover([...faults, MOVE, 'wait 3h', 'revive pve2', 'wait 60s']), 1);
});

test(`${RULE}: a rollback that waits for the copy's vmid continues when the target has booted`, async () => {
  const sameVmid = `${INVENTORY.replace('auto: true', 'auto: true, identity: same-vmid')}shell: { ssh: { user: root } }\n`;
  const faults = [`${RESTORE}: in 1s: kill pve2`, MOVE, 'revive pve2', 'wait 60s'];
  assert.equal(await recover(faults, sameVmid), 0);
});

test(`${RULE}: the checker notices a guest that is down without an alert`, async () => {
  await assert.rejects(recover(['stop 101 by hand']), /12: web is down, but no alert reports it/);
});

test(`${RULE}: the checker notices advice that does not bring the guest back`, async () => {
  await assert.rejects(recover(['always /status.start/ answers 500 no', 'crash 101']), /12: /);
});
