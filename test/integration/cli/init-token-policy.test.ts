/** `init` creates a token that the datacenter's token policy allows. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDiagnosis } from '../../../lib/features/doctor/cli/diagnose.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { rootStage } from './init-stage-root.ts';

const WEEK = 7 * 86_400;

for (const [policy, days, separated] of [
  [{}, null, false],
  [{ 'require-expiry': 1 }, 365, false],
  [{ 'require-privilege-separation': 1 }, null, true],
  [{ 'max-lifetime': WEEK, 'require-privilege-separation': 1 }, 7, true],
] as const)
  test(`the token works under the policy ${JSON.stringify(policy)}`, async (t) => {
    const { initContext, passwordFile, root } = await rootStage(t, (world) => ({
      ...world,
      version: '9.3.1',
      policies: { 'token-policy': policy },
    }));
    const context = initContext('new', { passwordFile });
    await init(context);
    const token = await root.inspect.token('proxwarden@pve', 'cli');
    const now = context.invocation.runtime.clock.now();
    assert.equal(token?.separated, separated);
    assert.equal(token.expires === null ? null : Math.round((token.expires - now) / 86_400_000), days);
    const inventory = loadInventory(context.dir, { env: {} });
    const input = { inventory, stateDir: context.stateDir, cluster: undefined, only: undefined };
    const { findings } = (await runDiagnosis(input, context.invocation)).diagnosis;
    assert.deepEqual(
      findings.filter(({ kind, level }) => kind === 'credential' && level !== 'note'),
      [],
    );
  });
