/** A first `init` offers the boot hold, and `uninstall --cluster` names the command that removes it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDiagnosis } from '../../../lib/features/doctor/cli/diagnose.ts';
import { offerBootHold } from '../../../lib/features/setup/cli/init/boot-hold.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { uninstallFromCluster } from '../../../lib/features/setup/cli/uninstall-cluster.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { installHoldCommand, removeHoldCommand } from '../../../lib/model/cluster/hold-files.ts';
import { withBlocks } from '../../support/harness/inventory.ts';
import { perform } from '../../support/harness/steps.ts';
import { stageOf } from '../../support/reads/play.ts';
import { person } from './init-person.ts';
import { rootStage } from './init-stage-root.ts';

test('without a root shell the boot hold is a command to paste, which --yes neither asks about nor prints', async (t) => {
  const { initContext, passwordFile } = await rootStage(t);
  const first = initContext('first', { passwordFile, yes: true });
  await init(first);
  const inventory = loadInventory(first.dir, { env: {} });
  const input = { inventory, stateDir: first.stateDir, cluster: undefined, only: undefined };
  const { findings } = (await runDiagnosis(input, first.invocation)).diagnosis;
  const printed: string[] = [];
  const print = (text: string): void => void printed.push(text);
  const invocation = { ...first.invocation, io: { ...first.invocation.io, out: print, err: print } };

  await offerBootHold({ ...first, invocation, asker: person() }, inventory, findings);
  assert.deepEqual(printed, []);
  assert.match(first.told, /run `proxwarden init --boot-hold --print`/);

  await offerBootHold({ ...initContext('first', {}, person('')), invocation }, inventory, findings);
  assert.deepEqual(printed.splice(0), [installHoldCommand()]);

  await uninstallFromCluster({
    ...first,
    invocation,
    inventory,
    cluster: '',
    flags: { passwordFile, yes: true },
  });
  assert.equal(printed.at(-1), removeHoldCommand());
  assert.match(printed[0] ?? '', /^To remove the boot hold/);
});

test('`uninstall --cluster` keeps the boot hold while another host has a token', async (t) => {
  const { initContext, passwordFile } = await rootStage(t);
  const [first, second] = ['first', 'second'].map((host) => initContext(host, { passwordFile, yes: true }));
  assert.ok(first !== undefined && second !== undefined);
  await init(first);
  await init(second);
  let printed = '';
  const print = (text: string): void => void (printed += text);
  await uninstallFromCluster({
    ...second,
    invocation: { ...second.invocation, io: { ...second.invocation.io, out: print, err: print } },
    inventory: loadInventory(second.dir, { env: {} }),
    cluster: '',
    flags: { passwordFile, yes: true },
  });
  assert.match(printed, /The boot hold stays, because another ProxWarden host/);
});

test('`uninstall --cluster` keeps the boot hold while the sentinels of another inventory remain', async (t) => {
  const stage = stageOf('watchdog-setup');
  t.after(() => stage.close());
  const UNINSTALL = ['run uninstall --cluster home --yes', 'expect exit 0'];
  const WATCHDOG = ['run init --watchdog --accept-resets', 'expect exit 0', 'wait 1m'];
  const withoutWatchdog = withBlocks(
    `shell: { ssh: { user: root } }\n${stage.scenario.file('inventory.yaml')}`,
  );
  stage.inventory(withoutWatchdog);
  await perform(stage, ...WATCHDOG);
  stage.inventory(withoutWatchdog);
  await perform(stage, ...UNINSTALL);
  await perform(stage, 'expect said /hold stays, because sentinels/', 'expect not said /boot hold on pve1/');
  await perform(
    stage,
    ...WATCHDOG,
    ...UNINSTALL,
    'expect no vmid 999980001',
    'expect said /boot hold on pve1/',
  );
});
