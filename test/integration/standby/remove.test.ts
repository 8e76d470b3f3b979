/** The last check before a standby is deleted: any change since the decision prevents the deletion. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { runStep } from '../../../lib/act/operation/steps.ts';
import { standbyRemovalStep } from '../../../lib/features/standby/act/remove.ts';
import { formatStandby } from '../../../lib/model/copies/standby.ts';
import { seenStandby } from '../../unit/decide/standby-parts.ts';
import { ActEnvironment, MAY_ALL, SPEC } from '../act/environment.ts';

const STANDBY = seenStandby();
const { node, vmid } = STANDBY;
const NET = `${STANDBY.nets['net0'] ?? ''},link_down=1`;

/** Restores a standby, lets `change` happen to it, and runs its removal. Returns whether it still exists. */
async function survives(
  t: TestContext,
  change: (bench: ActEnvironment) => Promise<unknown>,
): Promise<boolean> {
  const containers = SPEC.containers.map((guest) => ({ ...guest, onboot: false }));
  const bench = new ActEnvironment(t, {}, undefined, { ...MAY_ALL, containers });
  await bench.run(bench.pve.restore(node, vmid, { description: formatStandby(STANDBY) }));
  await bench.run(set('net0', NET)(bench));
  await bench.clock.advance(60_000);
  await bench.run(change(bench));
  await bench.run(runStep(bench.operation(), standbyRemovalStep(STANDBY)));
  return bench.pve.status().containers.some((guest) => guest.vmid === vmid);
}

const set = (key: string, value: string) => (bench: ActEnvironment) =>
  bench.pve.admin('PUT', `/nodes/${node}/lxc/${vmid}/config`, { [key]: value });

test('an unchanged standby is deleted', async (t) => {
  assert.equal(await survives(t, () => Promise.resolve()), false);
});

const CHANGES: Record<string, (bench: ActEnvironment) => Promise<unknown>> = {
  'has taken over': set('description', 'no standby line'),
  'belongs to another refresh': set('description', formatStandby({ ...STANDBY, operation: 'op-2' })),
  'is protected': set('protection', '1'),
  'starts with its node': set('onboot', '1'),
  'is connected': set('net0', STANDBY.nets['net0'] ?? ''),
  'is locked': set('lock', 'backup'),
  runs: ({ pve }) => pve.startByHand(vmid),
  'has run': async ({ pve }) => {
    await pve.startByHand(vmid);
    await pve.stopByHand(vmid);
  },
  'has had a file pushed into it': ({ api }) => {
    const tasks = api.tasks.bind(api);
    api.tasks = async (...asked) =>
      (await tasks(...asked)).flatMap((task) => [
        { ...task, type: 'push_file', upid: 'UPID:push', startedAt: task.startedAt + 1000 },
        task,
      ]);
    return Promise.resolve();
  },
};

for (const [what, change] of Object.entries(CHANGES))
  test(`a standby that ${what} is not deleted`, async (t) => {
    assert.equal(await survives(t, change), true);
  });
