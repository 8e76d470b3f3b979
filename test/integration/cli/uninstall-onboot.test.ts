/** Tests that `uninstall` never leaves a guest with neither onboot nor a service that starts it. */

import assert from 'node:assert/strict';
import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { writeManagedFile } from '../../../lib/features/setup/install/managed-files.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { EXIT } from '../../../lib/util/errors.ts';
import { draftOperation } from '../../support/state/fixtures.ts';
import { guest, LOCAL, serverOn, twoNodes } from './init-two-nodes-stage.ts';

const storages = [LOCAL, serverOn('pve1'), serverOn('pve2')];
const HOME = {
  pve1: { storages, containers: [guest('pve1', 100, 'web', 'http 10.0.0.21:80')] },
  pve2: { storages, containers: [guest('pve2', 100, 'db', 'tcp 10.0.0.22:5432')] },
};

async function installed(t: TestContext) {
  const stage = twoNodes(t, HOME, 'pve1');
  const { run, flags, folder, rootOn, clock } = stage;
  await run(`init ${flags()} --pair mutual`);
  await run('check-and-failover');
  writeManagedFile(folder, { name: 'proxwarden', text: '' });
  /** Runs `uninstall`, and returns what would then start web. */
  const uninstall = async (flag = '--yes') => {
    const { code, output } = await run(`uninstall --cron --dir ${folder} ${flag}`);
    const { onboot } = await clock.run(rootOn('pve1').guestDetail('pve1', 100));
    return { output, result: { code, onboot, service: existsSync(`${folder}/proxwarden`) } };
  };
  return { ...stage, uninstall };
}
type Stage = Awaited<ReturnType<typeof installed>>;

const CLAIM = 'proxwarden-instance: cluster=pve2 inventory=0 at=1 operation=op-20261122T120000-554fd3';
const FAULTS: Readonly<Record<string, readonly [(stage: Stage) => unknown, RegExp]>> = {
  'the other node cannot be read': [({ folder }) => rmSync(`${folder}/pve2.token`), /pct set 100 --onboot 1/],
  'the inventory is gone': [({ dir }) => rmSync(dir, { recursive: true }), /pct set 100 --onboot 1/],
  'the state is damaged': [({ folder }) => appendFileSync(`${folder}/state/state.json`, '}'), /state\.json/],
  'an operation is unfinished, even of a guest that Proxmox VE starts': [
    ({ clock, folder }) =>
      openOperations(`${folder}/state`, { clock }).create(
        draftOperation('op-20261122T120000-554fd3', 'dns', clock.now()),
      ),
    /dns: operation .* is not finished/,
  ],
  'the other instance moves a guest': [
    ({ clock, rootOn }) => clock.run(rootOn('pve2').setConfig('pve2', 100, { description: CLAIM })),
    /web .* has onboot=1 again[^]*ProxWarden on pve2 is moving db/,
  ],
};

for (const [name, [cause, advice]] of Object.entries(FAULTS))
  test(`only --force removes the service while ${name}`, async (t) => {
    const stage = await installed(t);
    await cause(stage);
    const refused = await stage.uninstall();
    assert.deepEqual(refused.result, { code: EXIT.blocked, onboot: false, service: true }, refused.output);
    assert.match(refused.output, /proxwarden uninstall --force/);
    const { result, output } = await stage.uninstall('--force');
    assert.deepEqual([result.code, result.service], [EXIT.ok, false], output);
    assert.match(output, advice);
  });

test('the last valid inventory is enough, and a second uninstall needs none', async (t) => {
  const { dir, uninstall } = await installed(t);
  appendFileSync(`${dir}/pve1.yaml`, 'broken: [\n');
  const { result, output } = await uninstall();
  assert.deepEqual(result, { code: EXIT.ok, onboot: true, service: false }, output);
  rmSync(dir, { recursive: true });
  assert.doesNotMatch((await uninstall()).output, /onboot/);
});
