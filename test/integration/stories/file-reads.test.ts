/** Tests that a quiet run's file reads do not grow with the fleet. A read of the state per guest makes it quadratic. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test, type TestContext } from 'node:test';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

/** `size` containers with a check of their service, and as many VMs with a check through the API. */
function fleetOf(size: number): Stage {
  const numbers = Array.from({ length: size }, (_, n) => n + 1);
  const common = { node: 'pve1', memoryMiB: 64 };
  const world = WorldFile.parse({
    containers: numbers.map((n) => ({
      ...common,
      vmid: 100 + n,
      name: `web${n}`,
      serves: [`tcp 10.0.0.${100 + n}:80`],
    })),
    vms: numbers.map((n) => ({ ...common, vmid: 200 + n, name: `desk${n}` })),
  });
  const guests = numbers.flatMap((n) => [
    `  web${n}: { vmid: ${100 + n}, nodes: [pve2], checks: [tcp: '10.0.0.${100 + n}:80'] }`,
    `  desk${n}: { vmid: ${200 + n}, nodes: [pve2], checks: [runs: true] }`,
  ]);
  const inventory = `cluster: home
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
defaults: { backup: { storage: nas }, failover: { restoreStorage: local } }
guests:
${guests.join('\n')}
`;
  return new Stage(world, { inventory });
}

/** How often the first run, a later one, and one after a move of all containers access a file. */
async function fileReads(t: TestContext, size: number): Promise<number[]> {
  const stage = fleetOf(size);
  t.after(() => stage.close());
  const counted = async (): Promise<number> => {
    const spies = (['openSync', 'readFileSync', 'existsSync', 'readdirSync'] as const).map((name) =>
      t.mock.method(fs, name),
    );
    syncBuiltinESMExports();
    await carryOut(stage, 'cron');
    const paths = spies.flatMap(({ mock }) => mock.calls.map((call) => String(call.arguments[0])));
    t.mock.restoreAll();
    syncBuiltinESMExports();
    await carryOut(stage, `expect said /${2 * size} of ${2 * size} guests healthy/`);
    // Each move has left a journal, and their number has a limit of its own.
    return paths.filter((path) => path.startsWith(stage.folder) && !path.includes('/operations/')).length;
  };
  const quiet = [await counted(), await counted()];
  for (let n = 1; n <= size; n += 1) await carryOut(stage, `run failover web${n} --planned`);
  await carryOut(stage, 'cron 2');
  return [...quiet, await counted()];
}

test('a quiet run reads as many files with six guests as with two', async (t) => {
  const few = await fileReads(t, 1);
  assert.ok(few.every((reads) => reads > 0));
  assert.deepEqual(await fileReads(t, 3), few);
});
