import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PlacementInput } from '../../../../lib/decide/placement/placement-input.ts';
import { choosePlacement, type Placement } from '../../../../lib/decide/placement/placement.ts';
import { existingReservations } from '../../../../lib/decide/placement/reservations.ts';
import { resourceDemandOf } from '../../../../lib/decide/placement/resource-demand.ts';
import { capacityProblem } from '../../../../lib/features/drill/decide/test-copy.ts';
import type { ArchivedConfig } from '../../../../lib/model/cluster/guest-config.ts';
import { withReadings, withViews } from '../../../../lib/model/cluster/reading.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import type { Draft } from '../../../draft.ts';
import { backupOf, configOf, detailOf, GIB, guestOf, copyOf } from '../../../support/decide/parts.ts';
import { dueWorld, world, type World } from '../../../support/decide/world.ts';

function placed(w: World, patch: Partial<PlacementInput> = {}): Placement {
  return choosePlacement(inputOf(w, patch));
}

function inputOf(w: World, patch: Partial<PlacementInput>): PlacementInput {
  return {
    guest: w.container(),
    current: copyOf(),
    observation: w.observation,
    backup: backupOf(),
    memory: GIB,
    config: configOf(),
    vmidIn: () => 1_000_101,
    reserved: new Map(),
    apart: [],
    ...patch,
  };
}

function storage(w: World, node: string, name: string) {
  const found = w.view.storages.find((s) => s.node === node && s.storage === name);
  assert.ok(found !== undefined);
  return found;
}

const dead = (): World => world().dies('pve1');

test('lists all nodes that fit, in the inventory’s order', () => {
  const w = dead().entry('dns', {
    nodes: [
      { cluster: 'home', node: 'pve3' },
      { cluster: 'home', node: 'pve2' },
    ],
  });
  assert.deepEqual(
    placed(w).targets.map((t) => t.node),
    ['pve3', 'pve2'],
  );
  assert.deepEqual(placed(w).rejected, []);
});

const rows: readonly (readonly [string, RegExp, (w: World) => void, Partial<PlacementInput>?])[] = [
  ['an unreachable cluster', /no node with quorum responds in cluster office/, target('office', 'pve9')],
  [
    'a cluster that is not in its list',
    /does not monitor cluster office for copies/,
    () => undefined,
    { only: { cluster: 'office', node: 'pve9' } },
  ],
  ['the guest’s current node', /already on this node/, target('home', 'pve1')],
  ['an unknown node', /there is no node pve9/, target('home', 'pve9')],
  ['no quorate view', /no node with quorum responds/, (w) => void (w.view.quorate = false)],
  ['no view at all', /no node with quorum responds/, (w) => void (w.view.via = null)],
  ['offline', /the node is offline/, (w) => w.dies('pve2')],
  ['its API does not respond', /API does not respond/, (w) => void (w.node('pve2').apiAnswers = false)],
  ['its API was not queried', /API does not respond/, (w) => void (w.node('pve2').apiAnswers = null)],
  ['no such storage', /storage local was not found/, (w) => void w.view.storages.splice(0)],
  [
    'the storage is not active',
    /local is not active/,
    (w) => void (storage(w, 'pve2', 'local').active = false),
  ],
  [
    'the storage takes no disks',
    /no rootdir/,
    (w) => void (storage(w, 'pve2', 'local').content = ['images']),
  ],
  [
    'the storage is full',
    /has 0 B free, but .* needed/,
    (w) => void (storage(w, 'pve2', 'local').used = 100 * GIB),
  ],
  [
    'it cannot access the backups',
    /the backup storage nas is not available/,
    (w) => void (storage(w, 'pve2', 'nas').active = false),
  ],
  [
    'its guests use its memory',
    /has 512 MiB of free memory, but 1 GiB are needed/,
    (w) => {
      w.node('pve2').memUsed = 15.5 * GIB;
      w.view.guests.push(guestOf('pve2', 300, { memUsed: 14.5 * GIB }));
    },
    { memoryUsed: GIB },
  ],
  [
    'incoming copies use its memory',
    /has 0 B of free memory \(after 16 GiB reserved for other guests\), but 1 GiB are needed/,
    () => undefined,
    {
      memoryUsed: GIB,
      reserved: new Map([
        ['home/pve2', 16 * GIB],
        ['home/pve2 used', 15 * GIB],
      ]),
    },
  ],
  [
    'the vmid is taken',
    /vmid 1000101 is in use by other on pve3/,
    (w) => w.view.guests.push(guestOf('pve3', 1_000_101, { name: 'other' })),
  ],
];

function target(cluster: string, node: string): (w: World) => void {
  return (w) => w.entry('dns', { nodes: [{ cluster, node }] });
}

for (const [what, why, change, patch] of rows)
  test(`rejected: ${what}`, () => {
    const w = dead().entry('dns', { nodes: [{ cluster: 'home', node: 'pve2' }] });
    change(w);
    const { targets, rejected } = placed(w, patch);
    assert.deepEqual(targets, []);
    assert.match(rejected[0]?.why ?? '', why);
  });

test('an unknown value does not rule out a node, but unknown free space ranks it last', () => {
  const w = dead().but((x) => {
    x.node('pve2').memTotal = null;
    storage(x, 'pve2', 'local').total = null;
  });
  assert.deepEqual(
    placed(w).targets.map(({ node }) => node),
    ['pve3', 'pve2'],
  );
  const hung = w.but((x) => void (storage(x, 'pve2', 'local').isUnmeasurable = true));
  assert.deepEqual(
    placed(hung).targets.map(({ node }) => node),
    ['pve3'],
  );
  assert.equal(placed(dead(), { memory: null, config: null }).targets.length, 2);
});

test('a requested target is the only candidate, and is checked like any other', () => {
  const only = { cluster: 'home', node: 'pve3' };
  assert.deepEqual(placed(dead(), { only }).targets, [only]);
  assert.deepEqual(placed(dead().dies('pve3'), { only }).targets, []);
});

test('an exact fit is accepted', () => {
  const w = dead().but((x) => {
    x.node('pve2').memUsed = 15 * GIB;
    storage(x, 'pve2', 'local').used = 92 * GIB;
  });
  assert.equal(placed(w).targets[0]?.node, 'pve2');
});

test('spread orders nodes by free memory less reservations, then by the inventory’s order', () => {
  const w = dead().entry('dns', { failover: { placement: 'spread' } });
  const names = (reserved: Iterable<readonly [string, number]> = []): string[] =>
    placed(w, { reserved: new Map(reserved) }).targets.map((t) => t.node);
  assert.deepEqual(names(), ['pve2', 'pve3']);
  w.node('pve3').memUsed = 3 * GIB;
  assert.deepEqual(names(), ['pve3', 'pve2']);
  assert.deepEqual(names([['home/pve3', 2 * GIB]]), ['pve2', 'pve3']);
  w.node('pve2').memTotal = null;
  assert.deepEqual(
    names([['home/pve3', 2 * GIB]]),
    ['pve3', 'pve2'],
    'a node with unknown memory comes last',
  );
});

test('a node with less free memory than the guest’s limit comes last, with a warning', () => {
  const w = dead().but((x) => {
    // Most of this is ZFS's cache, and the guests use none.
    x.node('pve2').memUsed = 15.5 * GIB;
  });
  const both = placed(w, { memory: 4 * GIB, memoryUsed: GIB });
  assert.deepEqual(
    both.targets.map((t) => t.node),
    ['pve3', 'pve2'],
  );
  assert.deepEqual(both.unsure, []);
  const only = placed(w, { memory: 4 * GIB, memoryUsed: GIB, only: { cluster: 'home', node: 'pve2' } });
  assert.deepEqual(only.unsure, ['on pve2: 512 MiB of free memory, but the copy may use 4 GiB']);
  assert.deepEqual(only.losses, []);
});

test('reports the values that could not be compared', () => {
  const w = dead().but((x) => {
    x.node('pve2').memUsed = null;
    storage(x, 'pve2', 'local').total = null;
  });
  assert.deepEqual(placed(w.dies('pve3'), { memory: null }).unsure, [
    'the memory requirement of the guest is unknown',
    'the free memory of pve2 is unknown',
    'the free space of local on pve2 is unknown',
  ]);
  assert.deepEqual(placed(dead()).unsure, []);
  const due = dueWorld().but((x) => void (x.node('pve2').memUsed = null));
  assert.equal(
    due.decides().gates.find((g) => g.gate === 'target')?.evidence,
    'pve2, then pve3; the free memory of pve2 is unknown',
  );
});

/** `dns` and `web` are kept apart; `web` is healthy on `node`. */
function apart(node: string): World {
  const w = dueWorld().has({ name: 'web', vmid: 102 }, node);
  w.keepApart['dns'] = ['dns', 'web'];
  return w;
}

test('keepApart rejects a node that runs another guest of the group', () => {
  assert.equal(apart('pve2').decides().action?.target.node, 'pve3');
  assert.equal(apart('pve3').decides().action?.target.node, 'pve2');
});

test('keepApart blocks if no other node is left, and names the other guest', () => {
  const w = apart('pve2').entry('dns', { nodes: [{ cluster: 'home', node: 'pve2' }] });
  const { kind, why } = w.decides();
  assert.equal(kind, 'blocked');
  assert.equal(
    why,
    'target: no target node is available (home/pve2: web is on this node, and the guests must be kept apart (keepApart.dns))',
  );
});

test('keepApart also applies to a requested target', () => {
  const to = { cluster: 'home', node: 'pve2' };
  assert.equal(apart('pve2').decides('dns', { mode: 'by-hand', to }).kind, 'blocked');
});

test('keepApart rejects a node to which this run or another process is moving a guest of the group', () => {
  const w = apart('pve1').failed('web').answers('web', 'silent');
  const targets = w.decisions().map((d) => `${d.container} ${d.action?.target.node ?? d.kind}`);
  assert.deepEqual(targets, ['dns pve2', 'web pve3']);
  w.busy.set('web', 'op-1');
  w.pendingCopies.push({
    operation: 'op-1',
    container: 'web',
    target: { cluster: 'home', node: 'pve2' },
    vmid: 1_000_102,
    restoring: false,
    turn: true,
    backups: 'home/nas',
    takes: null,
  });
  assert.equal(w.decides().action?.target.node, 'pve3');
});

/** `dns` with 20 GiB of data on a disk of 500 GiB, and a thin pool on pve2 with `free` GiB. */
function onThinPool(free: number, patch: Partial<PlacementInput> = {}): PlacementInput {
  const w = dead();
  Object.assign(storage(w, 'pve2', 'local'), { type: 'lvmthin', used: (100 - free) * GIB });
  return inputOf(w, { config: disk(500 * GIB), diskUsed: 20 * GIB, only: PVE2, ...patch });
}

const PVE2 = { cluster: 'home', node: 'pve2' };

function disk(bytes: number): Draft<ArchivedConfig> {
  return configOf({ mounts: configOf().mounts.map((mount) => ({ ...mount, bytes })) });
}

function fits(input: PlacementInput): boolean {
  return choosePlacement(input).targets.length > 0;
}

test('the recorded use must fit with the reserve and ext4’s overhead, not the size of the disk', () => {
  assert.deepEqual(
    [35.6, 35.4].map((free) => fits(onThinPool(free))),
    [true, false],
  );
});

test('a running restore counts with the part of its need that it has not written yet', () => {
  const takes = resourceDemandOf(onThinPool(68.1), PVE2);
  const other = { operation: 'op', container: 'db', target: PVE2, vmid: null, backups: null, turn: true };
  const fitsBeside = (free: number): boolean => {
    const input = onThinPool(free);
    return fits({
      ...input,
      reserved: existingReservations(input.observation, [{ ...other, restoring: true, takes }]),
    });
  };
  assert.equal(fitsBeside(68.1), true);
  assert.equal(fitsBeside(53.1), true, 'it has written 15 GiB');
  assert.equal(fitsBeside(34.5), false, 'the pool has lost more than the restore explains');
  const tooLarge = resourceDemandOf(onThinPool(68.1, { diskUsed: 21 * GIB }), PVE2);
  const input = onThinPool(68.1);
  const reserved = existingReservations(input.observation, [{ ...other, restoring: true, takes: tooLarge }]);
  assert.equal(fits({ ...input, reserved }), false);
});

test('an old copy that is replaced frees up to the size of its disks', () => {
  const fitsOver = (size: number): boolean => {
    const input = onThinPool(10, { over: copyOf({ node: 'pve2', vmid: 105 }) });
    const details = [detailOf('pve2', 105, { config: disk(size * GIB) })];
    const views = Object.values(input.observation.clusters).map((view) => withReadings(view, { details }));
    return fits({ ...input, observation: withViews(input.observation, ...views) });
  };
  assert.deepEqual([26, 25].map(fitsOver), [true, false]);
});

test('a test restore or a standby needs space for the size of its disks, or for their data if they have no size', () => {
  const problem = (free: number, patch: Partial<PlacementInput>, copies = 1): string | null => {
    return capacityProblem(onThinPool(free, patch), PVE2, copies);
  };
  const config = disk(0);
  assert.notEqual(problem(90, {}), null);
  assert.equal(problem(23, { config }), null);
  assert.notEqual(problem(22, { config }), null);
  assert.notEqual(problem(42, { config }, 2), null);
  assert.notEqual(
    problem(90, { config, diskUsed: null }),
    null,
    'a compressed archive does not show the size',
  );
});

test('a target whose API does not respond is rejected with the command that restarts it', () => {
  const w = dead();
  w.node('pve2').apiAnswers = false;
  assert.deepEqual(
    placed(w).rejected.flatMap(({ fix }) => textOf(fix) ?? []),
    ['run `systemctl restart pveproxy pvedaemon` on pve2'],
  );
});
