import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TRAITS } from '../../guest-traits.ts';
import { Home } from '../random/default-setup/home.ts';
import { atTerminal, onNode } from '../random/default-setup/terminal.ts';

test('the refused test restore of a privileged container succeeds after the advised command', async (t) => {
  const traits = { web: TRAITS.find(({ name }) => name === 'privileged') };
  const home = new Home({
    topology: 'three-nodes',
    alerts: 'email',
    job: 'all guests',
    isLarge: false,
    traits,
  });
  t.after(() => home.stage.close());
  await home.init();
  await home.step('join');
  const refusal = await atTerminal(home.stage, 'drill web', []);
  const [, grant] = /`(pveum [^`]+)`/.exec(refusal.output) ?? [];
  assert.ok(grant !== undefined, refusal.output);
  await onNode(home.stage, 'pve1', grant);
  const { code, output } = await atTerminal(home.stage, 'drill web', []);
  assert.equal(code, 0, output);
});
