import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import {
  dataNotInBackup,
  whyNotRedundant,
  type RedundancyInput,
} from '../../../../lib/decide/leftovers/redundant-copies.ts';
import type { ClusterView } from '../../../../lib/model/cluster/observation.ts';
import { archivedOf, backupOf, configOf, detailOf, NOW } from '../parts.ts';
import { world, type World } from '../world.ts';
import type { Draft } from '../../../draft.ts';

const HOUR = 3_600_000;
const DISK = {
  key: 'rootfs',
  kind: 'volume',
  source: 'local:vm-1-disk-0',
  path: '/',
  bytes: 1,
  backup: true,
  options: {},
} as const;

/** CT 101 was stopped, backed up and restored as 1000101, and that one as 2000101. */
function moved(
  whole: readonly ('yes' | undefined)[] = ['yes', 'yes'],
  change: (lines: Draft<ClusterView>['lineages'], w: World) => unknown = () => undefined,
) {
  const w = world().stops('pve1', 101);
  w.copy({ epoch: 1, node: 'pve2', at: NOW - 9 * HOUR, whole: whole[0] }, 'stopped');
  w.copy({ epoch: 2, node: 'pve3', at: NOW - 8 * HOUR, whole: whole[1] });
  change(w.view.lineages, w);
  const copies = copiesOf(w.container(), w.observation, w.state.containers['dns']);
  const old = copies.superseded.find((i) => i.epoch === 0);
  assert.ok(old);
  return {
    container: 'dns',
    old,
    copies,
    observation: w.observation,
    detail: detailOf('pve1', 101, { config: configOf({ mounts: [DISK] }) }),
    tasks: [
      { type: 'vzstart', startedAt: NOW - 20 * HOUR },
      { type: 'vzshutdown', startedAt: NOW - 9.2 * HOUR },
      { type: 'vzdump', startedAt: NOW - 9.1 * HOUR },
    ],
    snapshots: [],
  } satisfies RedundancyInput;
}

test('a copy that was moved without data loss and not touched since has no unique data', () => {
  assert.equal(whyNotRedundant(moved()), null);
  // The next copy's node failed, and the copy after it was restored from a backup of that one.
  assert.equal(whyNotRedundant(moved(['yes', undefined])), null);
  // An interrupted backup has left its temporary snapshot.
  assert.equal(whyNotRedundant({ ...moved(), snapshots: ['vzdump'] }), null);
  // The nightly job backs up stopped containers as well.
  const { tasks, ...rest } = moved();
  assert.equal(
    whyNotRedundant({ ...rest, tasks: [...tasks, { type: 'vzdump', startedAt: NOW - HOUR }] }),
    null,
  );
});

test('a copy is kept if it may have unique data', () => {
  const given = moved();
  const started = { type: 'vzstart', startedAt: NOW - 5 * HOUR };
  const bind = { ...DISK, key: 'mp0', kind: 'bind' as const, source: '/srv', backup: false };
  const cases: [RegExp, RedundancyInput][] = [
    [/may contain data written/, moved([undefined, 'yes'])],
    [/may contain data written/, { ...given, container: 'db' }],
    [/used or changed since its backup \(vzstart\)/, { ...given, tasks: [...given.tasks, started] }],
    [/no longer shows whether it was used/, { ...given, tasks: [started] }],
    // The dump is that of the nightly job, after the next copy had been made from an earlier backup.
    [/no longer shows whether it was used/, { ...given, tasks: [{ type: 'vzdump', startedAt: NOW - HOUR }] }],
    [/snapshots \(before-upgrade\)/, { ...given, snapshots: ['before-upgrade'] }],
    [/no backup contains its mp0/, { ...given, detail: { config: configOf({ mounts: [DISK, bind] }) } }],
    [
      /no backup contains its unused0/,
      {
        ...given,
        detail: {
          config: configOf({ mounts: [DISK], unused: [{ ...DISK, key: 'unused0', backup: false }] }),
        },
      },
    ],
  ];
  for (const [why, input] of cases) assert.match(whyNotRedundant(input) ?? 'it may go', why);
});

const successors: readonly (readonly [string, Parameters<typeof moved>[1], boolean])[] = [
  ['never started', ([next]) => Object.assign(next!.line, { phase: 'restored' }), false],
  ['one of two that claim it', (lines) => lines.push(secondOf(lines[0]!)), false],
  ['a clone that inherited the lineage line', (lines) => (lines[0]!.vmid = 555), false],
  ['not an ancestor of the current copy', ([, last]) => (last!.line.supersedes = 'pve3/7@1'), false],
  [
    'an ancestor of another copy of the current epoch',
    ([, last], w) => {
      const archived = archivedOf({ lineage: { ...last!.line, vmid: 3_000_101 } });
      w.observation.backups.push(backupOf({ vmid: 3_000_101, archived }));
      last!.line.supersedes = 'pve3/7@1';
    },
    false,
  ],
  [
    'deleted since, and known from its backups',
    (lines, w) => {
      const [gone] = lines.splice(0, 1);
      const archived = archivedOf({ lineage: gone!.line });
      w.observation.backups.push(backupOf({ vmid: gone!.vmid, archived }));
    },
    true,
  ],
];
for (const [what, change, goes] of successors)
  test(`the copy that took over is ${what}: ${goes ? 'the older one has no unique data' : 'the older one is kept'}`, () => {
    const why = whyNotRedundant(moved(undefined, change));
    assert.equal(why, goes ? null : 'it may contain data written after its last backup');
  });

function secondOf({ line }: Draft<ClusterView>['lineages'][number]): Draft<ClusterView>['lineages'][number] {
  return { node: 'pve3', vmid: 3_000_101, line: { ...line, node: 'pve3', vmid: 3_000_101 } };
}

test('a restored copy that was never started has no unique data, unless it was used since', () => {
  const restore = { type: 'vzrestore', startedAt: NOW - 3 * HOUR };
  const old = { ...moved().old, phase: 'restored' as const };
  const unused: RedundancyInput = { ...moved([undefined, undefined]), old, tasks: [restore] };
  assert.equal(whyNotRedundant(unused), null);
  const started = { type: 'vzstart', startedAt: NOW - HOUR };
  assert.match(
    whyNotRedundant({ ...unused, tasks: [restore, started] }) ?? '',
    /since its restore \(vzstart\)/,
  );
});

test('lists the data that no backup contains', () => {
  const config = configOf({
    mounts: [DISK, { ...DISK, key: 'mp1', backup: false }],
    raw: [
      { key: 'lxc.mount.entry', value: '/tank/media media none bind 0 0' },
      { key: 'lxc.mount.entry', value: 'tmpfs run tmpfs defaults 0 0' },
      { key: 'lxc.mount.auto', value: 'proc:rw sys:rw' },
      { key: 'lxc.rootfs.path', value: 'dir:/tank/root' },
      { key: 'lxc.cgroup2.devices.allow', value: 'c 226:0 rwm' },
    ],
    devices: [
      { key: 'dev0', path: '/dev/dri/renderD128' },
      { key: 'dev1', path: '/dev/sdb1' },
    ],
  });
  assert.deepEqual(dataNotInBackup({ ...config, excluded: [{ path: '/srv/cache', by: 'a job' }] }), [
    'mp1',
    'lxc.mount.entry',
    'lxc.rootfs.path',
    'dev1',
    '/srv/cache',
  ]);
});
