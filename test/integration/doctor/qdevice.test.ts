/** Tests that only two-node clusters are advised to add a QDevice, with commands that fit them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { qdeviceRecipe } from '../../../lib/features/doctor/decide/cluster/qdevice.ts';
import { small } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

const NODES = [
  { name: 'pve1', ip: '10.0.0.11' },
  { name: 'pve2', ip: '10.0.0.12' },
];

function setupOf(runner: { addresses?: string[]; macs?: string[] }): string | undefined {
  const { commands } = qdeviceRecipe({ nodes: NODES, runner: { addresses: [], macs: [], ...runner } });
  return commands.at(-1)?.split('#')[0]?.trim();
}

test('the first finding advises a QDevice on the ProxWarden host', async () => {
  const { diagnosis } = await runDoctor(small);
  const [first] = diagnosis.findings;
  assert.equal(first?.id, 'quorum-fragile');
  assert.equal(first.level, 'fail');
  assert.deepEqual(
    first.commands.map((command) => command.replaceAll(/ +/g, ' ')),
    [
      'apt install corosync-qnetd # on this machine',
      'apt install corosync-qdevice # on pve1 and pve2',
      'pvecm qdevice setup 10.0.0.5 # on pve1',
    ],
  );
  assert.equal(first.troubles?.length, 4);
  assert.ok(first.troubles.some((trouble) => trouble.startsWith('“Host key verification failed”')));
});

test('suggests an address that the nodes can reach, and no host that fails with a node', () => {
  assert.equal(setupOf({ addresses: ['172.17.0.1', '10.0.0.5'] }), 'pvecm qdevice setup 10.0.0.5');
  for (const runner of [
    { addresses: ['10.0.0.12'] },
    { addresses: ['10.0.0.5'], macs: ['BC:24:11:00:00:01'] },
  ])
    assert.equal(setupOf(runner), 'pvecm qdevice setup ADDRESS');
});

test('with one of three nodes offline, advises bringing that node back', async () => {
  const { diagnosis } = await runDoctor((setup) => {
    small(setup);
    const [first] = setup.world.nodes;
    if (first !== undefined)
      setup.world = {
        ...setup.world,
        nodes: [...setup.world.nodes, { ...first, name: 'pve3', ip: '10.0.0.13' }],
      };
    setup.meanwhile.push((lab, clock) => {
      lab.kill('pve3');
      return clock.sleep(20_000);
    });
  });
  const fragile = diagnosis.findings.find(({ id }) => id === 'quorum-fragile');
  assert.equal(fragile?.fix, 'bring pve3 back online');
  assert.deepEqual(fragile.commands, []);
});
