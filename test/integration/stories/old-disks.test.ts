/** With `same-vmid`, the disk that an earlier copy has left can take the space of the next one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withBlocks } from '../../support/harness/inventory.ts';
import { playSteps, type StoryStep } from '../../support/harness/one-guest.ts';
import { Stage } from '../../support/harness/stage.ts';
import { WorldFile } from '../../support/harness/world.ts';

const INVENTORY = `cluster: home
api: $three-nodes
nodes: $plugs
shell: { ssh: { user: root } }
defaults: $automatic
containers:
  web: { vmid: 101, nodes: [pve2, pve1], checks: [tcp:10.0.0.101:80], failover: { identity: same-vmid } }
`;

/** The disk of web takes 60 GB of a storage of that size. */
function afterMove(sizeMiB: number, guestRights: string[], steps: readonly StoryStep[]): Promise<void> {
  const world = WorldFile.parse({
    containers: [{ vmid: 101, name: 'web', node: 'pve1', diskMiB: 60_000, serves: ['http 10.0.0.101:80'] }],
    storages: [
      { id: 'local', content: ['rootdir', 'images'], sizeMiB },
      { id: 'nas', content: ['backup'], shared: true, sizeMiB: 4e6 },
    ],
    throughputMiB: 5_000,
    guestRights,
  });
  const stage = new Stage(world, { inventory: withBlocks(INVENTORY) });
  return playSteps(stage, ['cron', 'run failover web --planned --yes', 'expect exit 0', 'cron', ...steps]);
}

for (const command of ['failback web', 'failback --node pve1'])
  test(`${command} names the old disk that blocks it, and works after its removal`, () =>
    afterMove(
      100_000,
      ['VM.Config.Disk'],
      [
        `run ${command} --yes`,
        'expect exit 4',
        async (stage) => {
          const [, volid = ''] = /run `pvesm free (\S+)` on pve1/.exec(stage.log.recent()) ?? [];
          assert.deepEqual(
            stage.lab.storages.disks.flatMap((disk) => (disk.node === 'pve1' ? disk.volid : [])),
            [volid],
          );
          const path = `/nodes/pve1/storage/local/content/${encodeURIComponent(volid)}`;
          stage.rules.destroyed({ vmid: 101, node: 'pve1' });
          await stage.run(stage.lab.admin('DELETE', path, []));
        },
        'wait 20s',
        `run ${command} --yes`,
        'expect running web on pve1',
      ],
    ));

test('a token that cannot list the disk is referred to the command that can', () =>
  afterMove(
    100_000,
    [],
    [
      'run failback web --yes',
      'expect exit 4',
      ({ log }) => assert.ok(log.recent().includes('`pvesm list local --vmid 101`')),
    ],
  ));

test('a failed read for that advice leaves the refusal', () =>
  afterMove(
    100_000,
    ['VM.Config.Disk'],
    [
      '9 times /GET .cluster.replication/ answers 500 no such luck',
      'run failback web --yes',
      'expect exit 4',
    ],
  ));

test('with space for both, the failback leaves the old disk', () =>
  afterMove(
    200_000,
    ['VM.Config.Disk'],
    [
      'run failback web --yes',
      'expect running web on pve1',
      ({ lab }) => assert.equal(lab.storages.disks.filter(({ node }) => node === 'pve1').length, 2),
    ],
  ));

test('an old disk is mounted without its journal, beside the shares in /mnt/pve', () =>
  afterMove(
    200_000,
    ['VM.Config.Disk'],
    [
      'run reconcile --disks',
      'expect said /mount -o ro,noload,loop .* .mnt.old-disk\\n.*skips the journal.*umount .mnt.old-disk/',
    ],
  ));
