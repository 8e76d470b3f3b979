import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackup } from '../../../../lib/decide/backups/choose.ts';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { copyKey } from '../../../../lib/decide/copies/names.ts';
import {
  CLEANUP_AFTER_MS,
  cleanupPlan,
  haEntryObstacle,
  removableEntries,
  whyCopiesAreUnknown,
  whyNotRemovable,
  type CleanupInput,
} from '../../../../lib/decide/leftovers/cleanup.ts';
import type { GuestDetail } from '../../../../lib/model/cluster/observation.ts';
import { formatLineage } from '../../../../lib/model/copies/lineage.ts';
import type { Verdict } from '../../../../lib/model/decision.ts';
import type { Draft } from '../../../draft.ts';
import { at, backupOf, configOf, detailOf, copyOf, lineOf, MAC, NOW } from '../../../support/decide/parts.ts';
import { world, World } from '../../../support/decide/world.ts';

const LONG_AGO = NOW - CLEANUP_AFTER_MS - 1;
const COPY = lineOf({ epoch: 1, phase: 'live', at: LONG_AGO });

const mounts = (source: string) => ({
  config: configOf({
    mounts: [{ key: 'mp0', kind: 'volume', source, path: '/data', bytes: 1, backup: true, options: {} }],
  }),
});

interface Change {
  readonly old?: Partial<Draft<GuestDetail>>;
  readonly copy?: Partial<Draft<GuestDetail>>;
  readonly verdict?: Verdict['kind'];
  readonly world?: (w: World) => unknown;
}

/** dns was failed over eight days ago, its original is stopped on an online node, and the copy was backed up an hour ago. */
function inputOf(change: Change = {}): CleanupInput {
  const w = world()
    .copy()
    .but((x) => {
      x.view.lineages = [{ node: 'pve2', vmid: 1_000_101, line: { ...COPY } }];
      x.view.details = [
        detailOf('pve1', 101, { status: 'stopped', onboot: false, ...change.old }),
        detailOf('pve2', 1_000_101, { ...mounts('local:1000101/vm-1000101-disk-0.raw'), ...change.copy }),
      ];
      x.node('pve1').netstat = [];
      x.observation.backups = [backupOf({ vmid: 1_000_101, at: NOW - 3_600_000, archived: archivedOf() })];
      change.world?.(x);
    });
  const guest = w.container('dns');
  const copies = copiesOf(guest, w.observation, w.state.containers['dns']);
  const { current } = copies;
  assert.ok(current !== null);
  const macs = [MAC];
  return {
    guest,
    copies,
    verdict: { kind: change.verdict ?? 'healthy', reason: 'so' },
    observation: w.observation,
    inventory: w.inventory,
    state: w.state,
    backup: chooseBackup(w.observation.backups, { guest, current, macs, now: NOW }),
    clockOffsets: [0],
    now: NOW,
  };
}

function plan(change: Change = {}) {
  const made = cleanupPlan(inputOf(change));
  return {
    goes: removableEntries(made).map((e) => copyKey(e.old)),
    fails: made.gates.filter((g) => !g.ok).map((g) => g.gate),
    stays: made.entries.map((e) => e.stays),
  };
}

function archivedOf() {
  const { archived } = backupOf();
  assert.ok(archived !== null);
  return { ...archived, lineage: COPY };
}

test('deletes the original once the copy is seven days old, healthy and backed up', () => {
  assert.deepEqual(plan(), { goes: ['pve1/101@0'], fails: [], stays: [null] });
});

test('deletes an original whose successor is gone if its own notes mark it as superseded', () => {
  const later = (w: World) => void (w.view.lineages[0]!.line.supersedes = 'pve3/101@0');
  assert.match(String(plan({ world: later }).stays), /no lineage line names/);
  const description = 'ProxWarden: superseded by pve3/101@0';
  assert.deepEqual(plan({ world: later, old: { description } }).stays, [null]);
});

test('a stand-alone node does not have to be reported online by another node', () => {
  const alone = (w: World) =>
    Object.assign(w.view, { standalone: true }).nodes.forEach((n) => (n.online = false));
  assert.deepEqual(plan({ world: alone }).stays, [null]);
});

test('a guest that was never moved has nothing to clean up', () => {
  const never = (w: World): void => {
    w.view.lineages = [];
    w.view.guests = w.view.guests.filter((g) => g.vmid === 101);
    w.record('dns', { current: copyOf() });
  };
  assert.deepEqual(plan({ world: never }), { goes: [], fails: ['current'], stays: [] });
});

test('a guest without any copy has nothing to clean up', () => {
  const input = inputOf();
  const { gates } = cleanupPlan({ ...input, copies: { ...input.copies, current: null } });
  assert.deepEqual(
    gates.map(({ gate, ok }) => [gate, ok]),
    [['current', false]],
  );
});

const backupFaults: readonly (readonly [string, RegExp, (w: World) => unknown])[] = [
  ['there is none', /\(no backups found\)/, (w) => (w.observation.backups = [])],
  [
    'it is unusable',
    /: verification failed\)/,
    (w) => w.observation.backups.forEach((backup) => (backup.verification = 'failed')),
  ],
  [
    'the storage cannot be listed',
    /^cannot list the backups on nas \(it is offline\)/,
    (w) =>
      Object.assign(w.observation, {
        backups: [],
        unlisted: [{ cluster: 'home', storage: 'nas', why: 'it is offline' }],
      }),
  ],
];
for (const [what, why, change] of backupFaults)
  test(`says why the copy has no backup: ${what}`, () => {
    const { gates } = cleanupPlan(inputOf({ world: change }));
    assert.match(gates.find(({ gate }) => gate === 'backup')?.evidence ?? '', why);
  });

function backupLock(vmid: number, cut: boolean): Change {
  return { old: { lock: 'backup' }, world: (w) => (w.view.backupLocks = [{ node: 'pve1', vmid, cut }]) };
}

test('a running backup of an old copy does not keep it', () => {
  assert.deepEqual(plan(backupLock(101, false)).stays, [null]);
});

const failingGates: readonly (readonly [string, string, Change])[] = [
  ['a day too early', 'age', { world: (w) => void (w.view.lineages[0]!.line.at = LONG_AGO + 86_400_000) }],
  ['no backup of the copy', 'backup', { world: (w) => void (w.observation.backups = []) }],
  [
    'only a backup of the original',
    'backup',
    { world: (w) => void (w.observation.backups = [backupOf({ vmid: 101 })]) },
  ],
  ['the copy is unhealthy', 'service', { verdict: 'unhealthy' }],
  ['the copy’s health is inconclusive', 'service', { verdict: 'inconclusive' }],
  [
    'the copy can’t be read',
    'service',
    { world: (w) => void (w.view.details = w.view.details.filter((d) => d.vmid === 101)) },
  ],
  [
    'the copy was never started',
    'lineage',
    { world: (w) => void w.copy({ epoch: 2, node: 'pve3', phase: 'restored' }, 'stopped', false) },
  ],
  [
    'two copies of one epoch',
    'lineage',
    { world: (w) => void w.copy({ vmid: 2_000_101, node: 'pve3' }, 'stopped', false) },
  ],
];
for (const [what, gate, change] of failingGates)
  test(`deletes nothing: ${what}`, () => {
    const { goes, fails } = plan(change);
    assert.deepEqual(
      { goes, has: fails.some((failed) => failed === gate) },
      { goes: [], has: true },
      fails.join(),
    );
  });

const hindrances: readonly (readonly [string, RegExp, Change])[] = [
  ['it runs', /CT 101 is running/, { old: { status: 'running' } }],
  ['netstat shows it', /netstat of the node shows/, { world: (w) => void (w.node('pve1').netstat = [101]) }],
  ['it has onboot=1', /onboot=1/, { old: { onboot: true } }],
  ['it is locked', /locked \(backup\)/, { old: { lock: 'backup' } }],
  ['an interrupted backup has locked it', /run `pct unlock 101` on pve1/, backupLock(101, true)],
  ['it is locked, and another guest is being backed up', /locked \(backup\)/, backupLock(102, false)],
  ['it is locked, and another guest’s backup was interrupted', /locked \(backup\)/, backupLock(102, true)],
  ['it cannot be read', /^CT 101 cannot be read on pve1$/, { world: (w) => w.view.details.shift() }],
  ['it is protected', /protected/, { old: { protection: true } }],
  ['it is a template', /template/, { old: { template: true } }],
  ['it has an autostart block', /HA entry ct:101/, { world: (w) => void w.guard('pve1', 101) }],
  ['its node does not respond', /pve1 does not respond/, { world: (w) => void w.dies('pve1') }],
  [
    'its node’s API does not respond',
    /pve1 does not respond/,
    { world: (w) => (w.node('pve1').apiAnswers = false) },
  ],
  [
    'its node is cut off from the others',
    /pve1 does not respond/,
    { world: (w) => (w.node('pve1').online = false) },
  ],
  ['there is no quorum', /no node with quorum/, { world: (w) => (w.view.quorate = false) }],
  ['it has other MACs', /does not have the MAC address/, { old: { macs: ['BC:24:11:99:99:99'] } }],
  [
    'no MAC is known',
    /no MAC address is known/,
    { old: { macs: [] }, copy: { macs: [] }, world: (w) => void w.record('dns', { identity: null }) },
  ],
  [
    'no line names it',
    /no lineage line names/,
    { world: (w) => void (w.view.lineages[0]!.line.supersedes = 'pve3/101@0') },
  ],
  [
    'only a clone names it, in notes inherited from a backup',
    /no lineage line names/,
    {
      world: (w) => {
        w.view.lineages[0]!.line.supersedes = 'pve3/101@0';
        w.view.lineages.push({ node: 'pve3', vmid: 555, line: { ...COPY } });
      },
    },
  ],
  [
    'it is as new as the current one',
    /has the same generation/,
    { world: (w) => w.copy({ vmid: 2_000_101, node: 'pve3' }, 'stopped', false) },
  ],
  ['the copy uses its disk', /uses its disk/, { copy: mounts('local:101/vm-101-disk-1.raw') }],
  ['the copy uses its disk on LVM', /uses its disk/, { copy: mounts('local-lvm:vm-101-disk-1') }],
];
for (const [what, why, change] of hindrances)
  test(`keeps an old copy: ${what}`, () => {
    const { goes, stays } = plan(change);
    assert.deepEqual(goes, []);
    assert.match(stays[0] ?? '', why);
  });

test('keeps an old copy in a cluster that was not polled', () => {
  assert.match(
    whyNotRemovable(inputOf(), at('attic/pve1/101@0')) ?? '',
    /no node with quorum responds in cluster attic/,
  );
});

test('a lineage line that came with a backup does not prove whose guest it is', () => {
  const input = inputOf({
    old: { description: formatLineage(COPY) },
    world: (w) => void (w.view.lineages[0]!.line.supersedes = 'pve3/101@0'),
  });
  assert.match(whyNotRemovable(input, at('pve1/101@0')) ?? '', /no lineage line names/);
});

test('the lineage line of another guest’s copy does not prove it either', () => {
  const { observation } = inputOf({ world: (w) => void (w.view.lineages[0]!.line.container = 'web') });
  assert.match(
    whyNotRemovable({ ...inputOf(), observation }, at('pve1/101@0')) ?? '',
    /no lineage line names/,
  );
});

test('a recorded copy with the guest’s MAC address may be deleted, although its notes were replaced', () => {
  const input = inputOf({
    world: (w) => w.runs('pve3', 2_000_101, {}, { status: 'stopped', onboot: false }),
  });
  const copies = { ...input.copies, current: at('pve2/1000101@3') };
  assert.equal(whyNotRemovable({ ...input, copies }, at('pve3/2000101@2')), null);
});

const OWN_LINE = formatLineage(lineOf({ node: 'pve1', vmid: 101, epoch: 0 }));
const NO_DISKS = { macs: [], config: configOf({ mounts: [] }) };
const owners: readonly (readonly [string, boolean, Partial<Draft<GuestDetail>>])[] = [
  ['a placeholder with its own lineage line', true, { ...NO_DISKS, description: OWN_LINE }],
  ['a guest without disks or a lineage line', false, NO_DISKS],
  [
    'a guest with its own lineage line, but another MAC address',
    false,
    { description: OWN_LINE, macs: ['BC:24:11:99:99:99'] },
  ],
];
for (const [what, mayGo, old] of owners)
  test(`${mayGo ? 'deletes' : 'keeps'} ${what}`, () => {
    const { observation } = inputOf({ old });
    assert.equal(whyNotRemovable({ ...inputOf(), observation }, at('pve1/101@0')) === null, mayGo);
  });

const otherClusters = [
  ['its node’s own storage', 'pve9', 'local', true],
  ['a shared storage', 'pve9', 'nas', false],
  ['a storage that its node does not list', 'pve7', 'local', false],
] as const;
for (const [what, node, storage, mayGo] of otherClusters)
  test(`a volume of the same vmid in another cluster ${mayGo ? 'does not keep' : 'keeps'} an old copy, on ${what}`, () => {
    const attic = new World(['pve9']).view;
    attic.cluster = 'attic';
    attic.details = [detailOf(node, 101, mounts(`${storage}:101/vm-101-disk-0.raw`))];
    const input = inputOf({ world: (w) => (w.observation.clusters['attic'] = attic) });
    const copies = { ...input.copies, current: at(`attic/${node}/101@2`) };
    assert.match(
      whyNotRemovable({ ...input, copies }, at('pve1/101@0')) ?? '',
      mayGo ? /^$/ : /uses its disk/,
    );
  });

test('an HA entry is no obstacle in the state that the caller calls harmless', () => {
  const { view } = world().guard('pve1', 101);
  assert.equal(haEntryObstacle(view, 101, 'disabled'), null);
  assert.equal(haEntryObstacle(view, 102), null);
  assert.notEqual(haEntryObstacle(view, 101, 'ignored'), null);
});

const unknownCopies: readonly (readonly [string, string | null, (w: World) => unknown])[] = [
  ['everything was read', null, () => undefined],
  [
    'the cluster does not respond',
    'no node with quorum responds in cluster home',
    (w) => (w.view.via = null),
  ],
  [
    'a guest on a vmid of its copies cannot be read',
    'guest 2000101 on pve3 cannot be read',
    (w) => w.view.unread.push({ node: 'pve3', vmid: 2_000_101 }),
  ],
  ['an unrelated guest cannot be read', null, (w) => w.view.unread.push({ node: 'pve3', vmid: 555 })],
  ['a known copy cannot be read', null, (w) => w.view.unread.push({ node: 'pve1', vmid: 101 })],
];
for (const [what, why, change] of unknownCopies)
  test(`${why === null ? 'all old copies are known' : 'there may be more old copies'} if ${what}`, () => {
    const { guest, copies } = inputOf();
    const { observation } = inputOf({ world: change });
    assert.equal(whyCopiesAreUnknown({ guest, copies, observation }), why);
  });
