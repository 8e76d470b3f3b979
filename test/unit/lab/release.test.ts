/** Compares Proxmox VE 9 and 8 in the lab, where no recorded call does. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list, record, WORLD } from '../../support/lab/world.ts';

for (const pve of [8, 9] as const)
  test(`${pve}: the lock of a backup whose node failed is removed when the node returns`, async () => {
    const bench = new Bench({ world: { ...WORLD, pve, throughputMiB: 1 } });
    await bench.data('pve1', 'POST', '/nodes/pve1/vzdump', { vmid: 101, storage: 'nas' });
    await bench.clock.advance(2_000);
    bench.lab.kill('pve1');
    await bench.clock.advance(30_000);
    bench.lab.revive('pve1');
    await bench.clock.advance(60_000);
    const config = record(await bench.data('pve1', 'GET', '/nodes/pve1/lxc/101/config'));
    assert.equal(config['lock'], undefined);
    const { status } = record(await bench.data('pve1', 'GET', '/nodes/pve1/lxc/101/status/current'));
    assert.equal(status, 'running');
    const tasks = list(await bench.data('pve1', 'GET', '/nodes/pve1/tasks', { typefilter: 'startall' }));
    const log = list(
      await bench.data(
        'pve1',
        'GET',
        `/nodes/pve1/tasks/${encodeURIComponent(String(tasks[0]?.['upid']))}/log`,
      ),
    ).map((line) => line['t']);
    assert.ok(log.includes("removed left over backup lock from '101'!"), log.join('\n'));
  });

for (const [pve, seconds] of [
  [8, 8],
  [9, 6.7],
] as const)
  test(`${pve}: the other nodes see a failed node as offline after ${seconds} s`, async () => {
    const bench = new Bench({ world: { ...WORLD, pve } });
    bench.lab.kill('pve1');
    const online = async (): Promise<unknown> =>
      list(await bench.data('pve2', 'GET', '/cluster/status')).find((one) => one['name'] === 'pve1')?.[
        'online'
      ];
    await bench.clock.advance(seconds * 1000 - 100);
    assert.equal(await online(), 1);
    await bench.clock.advance(200);
    assert.equal(await online(), 0);
  });

test('9: a user who may not create a privileged container may still replace one', async () => {
  const [admin] = WORLD.tokens;
  assert(admin !== undefined);
  const person = {
    id: 'pw@pve!x',
    secret: 's',
    privileges: {
      '/vms': ['VM.Audit', 'VM.Allocate', 'VM.Backup'],
      '/storage': ['Datastore.Audit', 'Datastore.AllocateSpace'],
      '/sdn/zones/localnetwork': ['SDN.Use'],
    },
  };
  const containers = WORLD.containers.map((guest) => ({
    ...guest,
    node: 'pve1',
    running: false,
    ...(guest.vmid === 101 ? { config: { unprivileged: '0' } } : {}),
  }));
  const world = { ...WORLD, pve: 9, tokens: [admin, person], containers } as const;
  const bench = new Bench({ world, token: 'PVEAPIToken=pw@pve!x=s' });
  const backups = await bench.data('pve1', 'GET', '/nodes/pve1/storage/nas/content', { vmid: 101 });
  const ostemplate = String(list(backups)[0]?.['volid']);
  const replace = async (vmid: number): Promise<string> =>
    (await bench.task('pve1', 'POST', '/nodes/pve1/lxc', { vmid, ostemplate, restore: 1, force: 1 }))
      .exitstatus;
  const refused = '403 Permission check failed (/, Sys.Modify)';
  assert.equal(await replace(102), `unable to restore CT 102 - ${refused}`);
  assert.equal(await replace(101), 'OK');
});
