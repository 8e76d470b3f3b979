/** Tests whether the backup that has locked a container is over. Only then may the lock be removed. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readBackupLocks } from '../../../../lib/observe/backups/backup-locks.ts';
import { detailOf } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';
import { ActEnvironment, SPEC } from '../../act/environment.ts';

const cases: readonly (readonly [string, (bench: ActEnvironment) => unknown, boolean | null])[] = [
  ['the lock remains although no backup runs on its node', () => null, true],
  [
    'a backup runs on its node',
    ({ pve }) => pve.admin('POST', '/nodes/pve1/vzdump', { vmid: '102', storage: 'nas' }),
    false,
  ],
  ['the backup has ended meanwhile', ({ pve }) => pve.edit(101, { lock: null }), false],
  ['something else has locked it since', ({ pve }) => pve.edit(101, { lock: 'snapshot' }), false],
  ['its node no longer responds', ({ pve }) => pve.cut('pve1'), null],
];
for (const [what, change, cut] of cases)
  test(`a container is locked by a backup: ${what}`, async (t) => {
    const other = { vmid: 102, node: 'pve1', hostname: 'web', running: true };
    const bench = new ActEnvironment(t, {}, undefined, { containers: [...SPEC.containers, other] });
    const { runtime, apis, inventory } = bench.context;
    const [api, cluster] = [apis.get('home'), inventory.clusters['home']];
    assert.ok(api !== undefined && cluster !== undefined);
    bench.pve.edit(101, { lock: 'backup' });
    await bench.run(Promise.resolve(change(bench)));
    const { view } = world();
    view.details = [detailOf('pve1', 101, { lock: 'backup' }), detailOf('pve2', 102)];
    const { backupLocks } = await bench.run(readBackupLocks(view, { api, cluster, runtime }));
    assert.deepEqual(backupLocks, cut === null ? [] : [{ node: 'pve1', vmid: 101, cut }]);
  });

test('an interrupted read of a backup lock rejects, and is not taken for a node that does not respond', async (t) => {
  const bench = new ActEnvironment(t);
  const { runtime, apis, inventory } = bench.context;
  const [api, cluster] = [apis.get('home'), inventory.clusters['home']];
  assert.ok(api !== undefined && cluster !== undefined);
  const { view } = world();
  view.details = [detailOf('pve1', 101, { lock: 'backup' })];
  const reading = readBackupLocks(view, { api, cluster, runtime, signal: AbortSignal.abort() });
  await assert.rejects(bench.run(reading), { failure: 'aborted' });
});
