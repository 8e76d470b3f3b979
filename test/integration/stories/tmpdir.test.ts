import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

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

/** The guests have their own disk, so the token has no privileges on `local`. */
function withShell(localMiB: number, node: object = {}, local: object = {}): Home {
  return {
    storage: 'ssd',
    restoreStorage: 'ssd',
    more: 'shell: { ssh: { user: root } }',
    world: {
      nodes: [{ name: 'pve1', ...node }, 'pve2', 'pve3'],
      throughputMiB: 1,
      storages: [
        { id: 'local', type: 'dir', content: ['iso', 'backup'], sizeMiB: localMiB, ...local },
        { id: 'ssd', type: 'dir', content: ['rootdir'] },
        { id: 'nas', type: 'nfs', content: ['backup'], shared: true },
      ],
    },
  };
}

/** Plays the steps, and asserts for each backup, oldest first, who has started it and whether it has dropped the ACLs. */
function backups(home: Home, steps: readonly StoryStep[], expected: readonly string[]): Promise<void> {
  const check: StoryStep = async ({ lab, clock }) => {
    const read = (path: string): Promise<string> => clock.run(lab.admin('GET', path, ['limit=500']));
    const found: string[] = [];
    for (const node of ['pve1', 'pve2'])
      for (const upid of (await read(`/nodes/${node}/tasks`))
        .match(/UPID[^"]*:vzdump:[^"]*/g)
        ?.toReversed() ?? []) {
        const drops = (await read(`/nodes/${node}/tasks/${encodeURIComponent(upid)}/log`)).includes(
          'disabling xattr',
        );
        found.push(`${upid.endsWith(':root@pam:') ? 'root' : 'token'} ${drops ? 'drops' : 'keeps'}`);
      }
    assert.deepEqual(found, expected);
  };
  return playHome(home, [...steps, check]);
}

test('with a root shell, a manual backup and that of a new copy keep their ACLs, and stop no guest', () =>
  backups(
    withShell(102_400),
    [
      'run backup web',
      'expect exit 0',
      'expect not said /loses ACLs/',
      'expect 0 calls of /status/',
      'run failover web --planned',
      'expect exit 0',
    ],
    ['root keeps', 'token keeps', 'root keeps'],
  ));

test('temporary files that would take the reserve of the system disk stay on NFS, with a warning', () =>
  backups(
    withShell(5_000),
    ['run backup web', 'expect exit 0', 'expect said /loses ACLs/'],
    ['token drops'],
  ));

test('a system disk without ACLs gets no temporary files, which would fail the backup', () =>
  backups(
    withShell(102_400, {}, { lacksAcls: true }),
    ['run backup web', 'expect exit 0', 'expect said /loses ACLs/'],
    ['token drops'],
  ));

test("the owner's own tmpdir is left alone", () =>
  backups(withShell(102_400, { tmpdir: '/srv/tmp' }), ['run backup web'], ['token keeps']));

test('a backup that the root shell has started is adopted after a lost response, and after a kill', () =>
  backups(
    withShell(102_400),
    [
      '1 times /SHELL vzdump/ answers lost',
      'run backup web',
      'expect exit 0',
      'after /SHELL vzdump/: runner dies',
      'run backup web',
      'cron 3',
      'expect 3 archives of 101 on nas',
    ],
    ['root keeps', 'root keeps'],
  ));
