import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { copyHistory, type HistoryInput } from '../../../../lib/decide/leftovers/copy-history.ts';
import {
  uniqueData,
  whyUnstartedIsKept,
  type UniqueDataInput,
} from '../../../../lib/decide/leftovers/unique-data.ts';
import { dataNotInBackup } from '../../../../lib/decide/placement/omissions.ts';
import type { ArchivedConfig } from '../../../../lib/model/cluster/guest-config.ts';
import type { ClusterView } from '../../../../lib/model/cluster/observation.ts';
import { composeDescription } from '../../../../lib/model/copies/lineage.ts';
import type { Draft } from '../../../draft.ts';
import { archivedOf, backupOf, configOf, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const HOUR = 3_600_000;
const DISK = {
  key: 'rootfs',
  kind: 'volume',
  source: 'local:vm-101-disk-0',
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
  assert.ok(old && copies.current);
  return {
    container: 'dns',
    old,
    current: copies.current,
    observation: w.observation,
    tasks: [task('vzstart', 20), task('vzshutdown', 9.2), task('vzdump', 9.1)],
    recorded: undefined,
  } satisfies HistoryInput;
}

function task(type: string, hoursAgo: number, id = '101') {
  return { type, id, startedAt: NOW - hoursAgo * HOUR, endedAt: NOW - hoursAgo * HOUR };
}

/** A log that was rotated, and begins that long ago. */
function rotated(hoursAgo: number) {
  return Array.from({ length: 500 }, (_, n) => task('vzdump', hoursAgo - n / 250, ''));
}

function contents(config: Partial<Draft<ArchivedConfig>> = {}) {
  return { vmid: 101, description: '', config: configOf({ mounts: [DISK], ...config }) };
}

/** The names of the unique data. The loss that the failover has reported is in parentheses. */
function names(history: HistoryInput, more: Partial<UniqueDataInput> = {}): string {
  return uniqueData({ copy: contents(), successor: contents(), history: copyHistory(history), ...more })
    .map(({ name, isFailoverLoss }) => (isFailoverLoss ? `(${name})` : name))
    .join();
}

test('a copy that was moved without data loss and not touched since has no unique data', () => {
  const given = moved();
  assert.equal(names(given), '');
  // The next copy's node failed, and the copy after it was restored from a backup of that one.
  assert.equal(names(moved(['yes', undefined])), '');
  assert.equal(names(given, { snapshots: ['vzdump'] }), '');
  assert.equal(
    names({ ...given, tasks: [...given.tasks, task('vzdump', 1), task('vzstart', 1, '102')] }),
    '',
  );
});

test('of several copies that have replaced one, only the ancestor of the current copy counts', () => {
  const withFailedAttempt = (heir: 'yes' | undefined, attempt: 'yes' | undefined): string =>
    names(
      moved([attempt, heir], (lines) => {
        for (const { line } of lines) line.supersedes = 'pve1/101@0';
      }),
    );
  assert.equal(withFailedAttempt('yes', undefined), '');
  assert.equal(withFailedAttempt(undefined, 'yes'), '(changes:101)');
});

test("changes after a copy's replacement are more than the failover's data loss", () => {
  const failed = moved([undefined, 'yes']);
  assert.equal(names(failed), '(changes:101)');
  for (const given of [moved(), failed]) {
    for (const type of ['vzstart', 'vzstop', 'vzrestore'])
      assert.equal(names({ ...given, tasks: [...given.tasks, task(type, 5)] }), 'changes:101');
    assert.equal(names({ ...given, tasks: [...rotated(3), task('vzdump', 1)] }), 'changes:101');
  }
});

test('a record replaces the rotated part of the task log, unless there is a gap', () => {
  const given = moved();
  const recordOf = (...more: HistoryInput['tasks']) => {
    const history = copyHistory({ ...given, tasks: [...given.tasks, ...more, ...rotated(7)] });
    assert.ok('seenUntil' in history);
    return history;
  };
  const later = { ...given, recorded: recordOf(), tasks: rotated(6) };
  assert.equal(names(later), '');
  assert.deepEqual(copyHistory(later).lastRun, { event: 'stop', at: NOW - 9.2 * HOUR });
  assert.equal(names({ ...later, tasks: rotated(4) }), 'changes:101');
  assert.equal(names({ ...later, tasks: [...later.tasks, task('vzstart', 1)] }), 'changes:101');
  assert.equal(names({ ...later, recorded: recordOf(task('vzstart', 8)) }), 'changes:101');
  assert.equal(names({ ...later, current: { ...given.current, epoch: 3 } }), 'changes:101');
});

test('lists the volumes and snapshots that are destroyed with a copy', () => {
  const withMount = (changes: object): string =>
    names(moved(), {
      copy: contents({ mounts: [DISK, { ...DISK, key: 'mp0', backup: false, ...changes }] }),
    });
  assert.equal(withMount({}), 'mp0');
  assert.equal(withMount({ backup: true }), 'mp0', 'the current copy lacks it');
  assert.equal(withMount({ source: 'local:base-900-disk-0/vm-101-disk-1' }), 'mp0');
  assert.equal(withMount({ source: 'local:vm-105-disk-1' }), '');
  assert.equal(withMount({ kind: 'bind', source: '/srv' }), '');
  assert.equal(names(moved(), { snapshots: ['before-upgrade'] }), 'snapshot:before-upgrade');
});

test('a restore over a VM destroys only the disks that the backup replaces', () => {
  const [second, unused] = [
    { ...DISK, key: 'scsi1' },
    { ...DISK, key: 'unused0', backup: false },
  ];
  const config = { mounts: [DISK, { ...second, backup: false }], unused: [unused] };
  const copy = { ...contents(config), type: 'qemu' as const };
  assert.equal(names(moved(), { copy }), 'scsi1,unused0');
  assert.equal(names(moved(), { copy, isOverwrite: true }), '');
  const successor = contents({ mounts: [DISK, second] });
  assert.equal(names(moved(), { copy, successor, isOverwrite: true }), 'scsi1');
  const passedThrough = contents({ mounts: [DISK, { ...second, backup: false, dumped: true }] });
  assert.equal(names(moved(), { copy, successor: passedThrough, isOverwrite: true }), 'scsi1');
});

const successors: readonly (readonly [string, Parameters<typeof moved>[1], boolean])[] = [
  ['never started', ([next]) => Object.assign(next!.line, { phase: 'restored' }), false],
  ['adopted', ([next]) => Object.assign(next!.line, { adopted: 101 }), false],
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
    assert.equal(names(moved(undefined, change)), goes ? '' : 'changes:101');
  });

function secondOf({ line }: Draft<ClusterView>['lineages'][number]): Draft<ClusterView>['lineages'][number] {
  return { node: 'pve3', vmid: 3_000_101, line: { ...line, node: 'pve3', vmid: 3_000_101 } };
}

test('a restored copy that was never started has no unique data, unless it was used since', () => {
  const old = { ...moved().old, phase: 'restored' as const };
  const unused = { ...moved([undefined, undefined]), old, tasks: [task('vzrestore', 3)] };
  assert.equal(names(unused), '');
  assert.equal(names({ ...unused, tasks: [...unused.tasks, task('vzstart', 1)] }), 'changes:101');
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

test('only a container’s snapshot with the name of a backup’s is temporary', () => {
  const copy = { ...contents(), type: 'qemu' as const };
  assert.equal(names(moved(), { copy, snapshots: ['vzdump'] }), 'snapshot:vzdump');
});

test('a copy without disks has no changes to lose', () => {
  assert.equal(names(moved([undefined, 'yes']), { copy: contents({ mounts: [] }) }), '');
});

test('notes are unique if only the successor’s were shortened, and the copy was in service', () => {
  const description = composeDescription({
    sentence: 'A copy.',
    line: null,
    previous: 'x'.repeat(20_000),
    isFromBackup: true,
  });
  const successor = { ...contents(), description };
  assert.equal(names(moved(), { successor }), 'notes');
  assert.equal(names(moved(), { successor, copy: successor }), '');
  assert.equal(names(moved(), { successor, history: { kind: 'unstarted' } }), '');
});

test('an unstarted copy is kept only after a task that may have changed its data', () => {
  const copy = contents({ mounts: [DISK, { ...DISK, key: 'mp0', backup: false }] });
  for (const type of ['vzrestore', 'vzstop', 'vzshutdown', 'vzdump', 'vncproxy'])
    assert.equal(whyUnstartedIsKept(copy, [{ type }]), null, type);
  assert.match(whyUnstartedIsKept(copy, [{ type: 'vzstart' }]) ?? '', /task vzstart.* mp0/);
});
