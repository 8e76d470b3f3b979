import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

for (const [tmpdir, isAdvised] of [
  [undefined, true],
  ['/var/tmp', false],
  ['/mnt/pve/nas/tmp', true],
] as const)
  test(`with tmpdir ${tmpdir ?? 'unset'}, a backup to NFS ${isAdvised ? 'loses' : 'keeps'} its ACLs`, () =>
    playHome(
      {
        world: {
          nodes: [{ name: 'pve1', tmpdir }, 'pve2', 'pve3'],
          storages: [
            { id: 'local', type: 'dir', content: ['rootdir'] },
            { id: 'nas', type: 'nfs', content: ['backup'], shared: true },
          ],
          jobs: [{ id: 'nightly', storage: 'nas' }],
        },
      },
      ['backup web', 'doctor'].flatMap((command) => [
        `run ${command}`,
        `expect ${isAdvised ? '' : 'not '}said /tmpdir/`,
      ]),
    ));
