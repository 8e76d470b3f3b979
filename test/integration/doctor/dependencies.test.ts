/** Tests how dependencies are located and affect `audit`. The scenarios `depends-*` compare the predictions with the outcome. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { locate } from '../../../lib/features/doctor/decide/dependencies/locate.ts';
import { FAULTS } from './faults.ts';
import { runDoctor, type DoctorRun } from './run-doctor.ts';

function notAutomatic({ diagnosis }: DoctorRun): unknown[] {
  return diagnosis.consequences
    .filter(({ event, outcome }) => event === 'node-dies' && outcome !== 'automatic')
    .map(({ container, outcome, cause }) => [container, outcome, cause?.kind]);
}

test('locates a dependency by MAC address first, and never by an unknown, shared or loopback address', () => {
  const first = { addresses: ['10.0.0.60', '127.0.0.1'], macs: ['BC:24:11:00:00:01'] };
  const second = { addresses: ['10.0.0.60', '10.0.0.61'], macs: ['BC:24:11:00:00:02'] };
  const at = (address: string, ...macs: string[]): unknown =>
    locate([first, second], { addresses: [address], macs });
  assert.equal(at('10.0.0.61'), second);
  assert.equal(at('10.0.0.61', 'BC:24:11:00:00:01'), first);
  assert.deepEqual([at('10.0.0.60'), at('10.0.0.62'), at('127.0.0.1')], [null, null, null]);
});

test('a backup server on a node blocks only the guests of that node', async () => {
  const seen = await runDoctor((setup) => {
    const storages = setup.world.storages.map((storage) =>
      storage.id === 'nas' ? { ...storage, type: 'nfs', server: '10.0.0.13' } : storage,
    );
    setup.world = { ...setup.world, storages };
  });
  assert.deepEqual(notAutomatic(seen), [['ct3', 'blocked', 'dependency']]);
});

test('a guest whose last drill failed is predicted to stay down', async () => {
  const [, plant] = FAULTS.find(([id]) => id === 'drill-failed') ?? assert.fail('no such fault');
  assert.deepEqual(notAutomatic(await runDoctor(plant)), [['ct2', 'blocked', 'drill']]);
});
