import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as z from 'zod';
import { formatBackupNotes } from '../../../../lib/decide/backups/notes.ts';
import { retainingRules, prunePlan, type PruneRules } from '../../../../lib/decide/backups/prune.ts';
import type { BackupView } from '../../../../lib/model/cluster/storage.ts';
import type { Lineage } from '../../../../lib/model/copies/lineage.ts';
import type { RetentionPolicy } from '../../../../lib/model/inventory/inventory.ts';
import type { Draft } from '../../../draft.ts';
import { fc } from '../../../seeded.ts';
import {
  archivedOf,
  at,
  backupOf,
  containerOf,
  HOUR,
  copyOf,
  lineOf,
  MAC,
  MINUTE,
  NOW,
} from '../../../support/decide/parts.ts';

const NOTHING: RetentionPolicy = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };
const DAY = 24 * HOUR;

function keep(patch: Partial<RetentionPolicy>): RetentionPolicy {
  return { ...NOTHING, ...patch };
}

/** The times (ISO, minutes) that a policy keeps. */
function kept(times: readonly string[], policy: Partial<RetentionPolicy>): string[] {
  const marks = retainingRules(
    times.map((text) => Date.parse(`${text}Z`)),
    keep(policy),
  );
  return times.filter((_, index) => marks[index] !== null);
}

test('last: keeps the newest, however far apart', () => {
  assert.deepEqual(kept(['2026-11-22T12:00', '2026-11-22T11:59', '2026-11-01T00:00'], { last: 2 }), [
    '2026-11-22T12:00',
    '2026-11-22T11:59',
  ]);
});

test('daily: the newest of each day; days without backups do not count', () => {
  const times = [
    '2026-11-22T23:59',
    '2026-11-22T01:00',
    '2026-11-20T12:00',
    '2026-11-10T12:00',
    '2026-11-10T00:00',
  ];
  assert.deepEqual(kept(times, { daily: 3 }), ['2026-11-22T23:59', '2026-11-20T12:00', '2026-11-10T12:00']);
});

test('hourly, monthly, yearly: keeps the newest of each period', () => {
  const times = [
    '2026-11-22T12:30',
    '2026-11-22T12:00',
    '2026-11-22T11:59',
    '2026-10-31T23:59',
    '2025-12-31T23:59',
  ];
  assert.deepEqual(kept(times, { hourly: 2 }), ['2026-11-22T12:30', '2026-11-22T11:59']);
  assert.deepEqual(kept(times, { monthly: 2 }), ['2026-11-22T12:30', '2026-10-31T23:59']);
  assert.deepEqual(kept(times, { yearly: 9 }), ['2026-11-22T12:30', '2025-12-31T23:59']);
});

test('weekly: weeks begin on Monday, also across the end of a year (ISO week 53 of 2026)', () => {
  // Sunday 3 January 2027 and Monday 28 December 2026 are in one week, Monday 4 January 2027 is in the next.
  const times = ['2027-01-04T00:00', '2027-01-03T23:59', '2026-12-28T00:00', '2026-12-27T23:59'];
  assert.deepEqual(kept(times, { weekly: 3 }), ['2027-01-04T00:00', '2027-01-03T23:59', '2026-12-27T23:59']);
});

test('a period that holds a kept backup does not count for the next rule', () => {
  const times = ['2026-11-22T12:00', '2026-11-22T11:00', '2026-11-21T11:00', '2026-11-20T11:00'];
  // The two newest are from one day, so the two daily ones are from the days before it.
  assert.deepEqual(kept(times, { last: 2, daily: 2 }), times);
  assert.deepEqual(kept(times, { last: 1, daily: 1 }), ['2026-11-22T12:00', '2026-11-21T11:00']);
});

const Recorded = z.array(
  z.looseObject({
    name: z.string(),
    body: z.unknown(),
  }),
);
const Preview = z.object({ data: z.array(z.looseObject({ ctime: z.number(), mark: z.string() })) });

test('marks the same backups as a real PVE (recording 8/05)', () => {
  const file = 'test/integration/contract/recordings/8/05-restore.json';
  const entry = Recorded.parse(JSON.parse(readFileSync(file, 'utf8'))).find(
    ({ name }) => name === 'prunebackups dry-run',
  );
  const { body } = entry ?? {};
  const { data } = Preview.parse(typeof body === 'string' ? JSON.parse(body) : body);
  const newestFirst = data.toSorted((a, b) => b.ctime - a.ctime);
  const marks = retainingRules(
    newestFirst.map(({ ctime }) => ctime * 1000),
    keep({ last: 2 }),
  );
  assert.ok(data.length > 2);
  assert.deepEqual(
    newestFirst.map(({ mark }) => mark),
    marks.map((mark) => (mark === null ? 'remove' : 'keep')),
  );
});

const anyPolicy = fc.record({
  last: fc.nat(4),
  hourly: fc.nat(4),
  daily: fc.nat(4),
  weekly: fc.nat(3),
  monthly: fc.nat(3),
  yearly: fc.nat(2),
});
const anyTimes = fc
  .uniqueArray(fc.integer({ min: 0, max: 400 * 24 }), { maxLength: 60 })
  .map((hours) => hours.toSorted((a, b) => a - b).map((h) => NOW - h * HOUR));

test('for any times, keeps the newest and at most the policy’s sum, and is idempotent', () => {
  fc.assert(
    fc.property(anyTimes, anyPolicy, (times, policy) => {
      const marks = retainingRules(times, policy);
      const sum = Object.values(policy).reduce((a, b) => a + b, 0);
      const left = times.filter((_, index) => marks[index] !== null);
      assert.ok(left.length <= sum);
      assert.equal(left.length > 0, sum > 0 && times.length > 0);
      if (left.length > 0) assert.equal(left[0], times[0]);
      assert.ok(retainingRules(left, policy).every((mark) => mark !== null));
      // If two backups may be kept, a new one never removes the newest of the old ones.
      if (policy.last >= 2)
        assert.notEqual(retainingRules([NOW + MINUTE, ...times], policy)[Math.min(1, times.length)], null);
    }),
  );
});

test('daily keeps the newest backup of each of the newest N days', () => {
  fc.assert(
    fc.property(anyTimes, fc.integer({ min: 1, max: 9 }), (times, daily) => {
      const marks = retainingRules(times, keep({ daily }));
      const days = [...new Set(times.map((time) => new Date(time).toISOString().slice(0, 10)))].slice(
        0,
        daily,
      );
      const expected = days.map((day) => times.find((time) => new Date(time).toISOString().startsWith(day)));
      assert.deepEqual(
        times.filter((_, index) => marks[index] !== null),
        expected,
      );
    }),
  );
});

const OURS = formatBackupNotes({
  container: 'dns',
  epoch: 0,
  purpose: 'by hand',
  operation: 'op-20261122T100000-aaaaaa',
});

function ours(minutes: number, patch: Draft<Partial<BackupView>> = {}): BackupView {
  return backupOf({ minutes, notes: OURS, ...patch });
}

function rules(patch: Partial<PruneRules> = {}): PruneRules {
  return {
    guest: containerOf(),
    current: copyOf(),
    macs: [MAC],
    now: NOW,
    keep: keep({ last: 1 }),
    all: false,
    inUse: new Set(),
    ...patch,
  };
}

function whyKept(backup: BackupView, patch: Partial<PruneRules> = {}): string {
  const entry = prunePlan([ours(10), ours(20), backup], rules(patch)).find((e) => e.backup === backup);
  assert.equal(entry?.remove, false, entry?.why);
  return entry.why;
}

test('removes the backups that the policy does not keep', () => {
  const entries = prunePlan([ours(60), ours(10), ours(30)], rules());
  assert.deepEqual(
    entries.map((e) => [e.backup.volid, e.remove]),
    [
      ['nas:backup/ct101-10min', false],
      ['nas:backup/ct101-30min', true],
      ['nas:backup/ct101-60min', true],
    ],
  );
});

const copy = at('pve2/1000101@1', { since: NOW - 2 * HOUR });
const spared: readonly (readonly [string, RegExp, BackupView, Partial<PruneRules>?])[] = [
  ['protected', /^protected$/, ours(90, { protected: true })],
  ['in use', /in use by an operation/, ours(90), { inUse: new Set(['nas:backup/ct101-90min']) }],
  [
    'in use by another cluster, which has another name for the storage',
    /in use by an operation/,
    ours(90),
    { inUse: new Set(['backups:backup/ct101-90min']) },
  ],
  ['not finished', /incomplete \(x\)/, ours(90, { unfinished: 'x' })],
  ['dated in the future', /in the future/, ours(-90)],
  ['of a retired copy', /retired copy \(generation 0\)/, ours(90), { current: copy }],
  ['of another guest', /belongs to another guest/, ours(90, { archived: archivedOf({ macs: ['AA'] }) })],
  ['of the other guest type', /belongs to a VM with the same vmid/, ours(90, { type: 'qemu' })],
  [
    'of an unknown guest, because it cannot be read',
    /cannot be read/,
    ours(90, { archived: null, problem: 'it cannot be read' }),
  ],
  ['of an unknown guest, because no MAC address is known', /no MAC address is known/, ours(90), { macs: [] }],
  ['failed its verification', /verification failed/, ours(90, { verification: 'failed' })],
  ['not created by ProxWarden', /not created by ProxWarden/, backupOf({ minutes: 90, notes: 'nightly' })],
  [
    'a job’s, whose config was not read',
    /not created by ProxWarden/,
    backupOf({ minutes: 90, archived: null }),
  ],
  [
    'a job’s, whose config was not read, with --all',
    /has not been read/,
    backupOf({ minutes: 90, archived: null }),
    { all: true },
  ],
  ['our own, whose config was not read', /has not been read/, ours(90, { archived: null })],
  [
    'with our notes for another guest',
    /not created by ProxWarden/,
    ours(90, { notes: OURS.replace('dns', 'web') }),
  ],
  [
    'with our notes for another copy',
    /not created by ProxWarden/,
    ours(90, { notes: OURS.replace('epoch 0', 'epoch 3') }),
  ],
  [
    'of a manual restore of our copy',
    /belongs to dns, generation 1 \(CT 1000101\)/,
    ours(90, { archived: archivedOf({ lineage: lineOf() }) }),
  ],
];
for (const [what, why, backup, patch] of spared)
  test(`never removed: ${what}`, () => assert.match(whyKept(backup, patch), why));

test('with --all the policy also applies to backups that ProxWarden did not create', () => {
  const nightly = [15, 25].map((minutes) => backupOf({ minutes, notes: 'nightly' }));
  const removed = prunePlan([...nightly, ours(10), ours(20)], rules({ all: true, keep: keep({ last: 2 }) }))
    .filter((e) => e.remove)
    .map((e) => e.backup.at);
  assert.deepEqual(removed, [NOW - 20 * MINUTE, NOW - 25 * MINUTE]);
});

test('exempt backups do not count toward the policy', () => {
  const entries = prunePlan([ours(10, { protected: true }), ours(20), ours(30)], rules());
  assert.deepEqual(
    entries.map((e) => e.remove),
    [false, false, true],
  );
});

test('keeps the backup that a failover would use, even against the policy', () => {
  const guest = containerOf({ backup: { requireVerified: true } });
  const entries = prunePlan([ours(10), ours(20, { verification: 'ok' }), ours(30)], rules({ guest }));
  assert.deepEqual(
    entries.map((e) => e.why),
    ['kept: last', 'the newest usable backup, needed for a failover', 'outside the retention policy'],
  );
});

test('keeps the newest usable backup even if it is too old, because an operator may accept its age', () => {
  const guest = containerOf({ backup: { requireVerified: true } });
  const old = [60, 61].map((hours) => ours(hours * 60, { verification: 'ok' }));
  const entries = prunePlan([ours(10), ...old], rules({ guest }));
  assert.deepEqual(
    entries.map((e) => e.remove),
    [false, false, true],
  );
});

test('without a usable backup nothing is removed', () => {
  const guest = containerOf({ backup: { requireVerified: true } });
  const entries = prunePlan([ours(10), ours(20), ours(30)], rules({ guest }));
  assert.ok(entries.every((e) => !e.remove));
});

const anyBackup = fc
  .record({
    minutes: fc.integer({ min: -100, max: 40 * 24 * 60 }),
    vmid: fc.constantFrom(101, 1_000_101),
    mine: fc.boolean(),
    protected: fc.boolean(),
    unfinished: fc.constantFrom(null, null, 'being written'),
    verification: fc.constantFrom('ok', 'failed', null),
    macs: fc.constantFrom<string[]>([MAC], [MAC], ['AA'], []),
    line: fc.constantFrom(null, null, lineOf()),
  })
  .map(({ macs, line: lineage, mine, ...rest }) =>
    backupOf({ ...rest, notes: mine ? OURS : '', archived: archivedOf({ macs, lineage }) }),
  );

test('for any list, removes only our own unprotected backups of the current copy, and never the newest usable one', () => {
  fc.assert(
    fc.property(fc.array(anyBackup, { maxLength: 25 }), anyPolicy, fc.boolean(), (backups, policy, all) => {
      const entries = prunePlan(backups, rules({ keep: policy, all }));
      assert.equal(entries.length, backups.length);
      const gone = entries.filter((e) => e.remove).map((e) => e.backup);
      for (const b of gone) {
        assert.ok(!b.protected && b.unfinished === null && b.vmid === 101 && b.at <= NOW + MINUTE);
        assert.ok(b.archived?.macs[0] === MAC && b.archived.lineage === null && b.verification !== 'failed');
        assert.ok(all || b.notes === OURS);
      }
      const sound = (list: readonly BackupView[]): number =>
        Math.max(
          -Infinity,
          ...list
            .filter(
              (b) =>
                b.vmid === 101 &&
                b.unfinished === null &&
                b.verification !== 'failed' &&
                b.archived?.macs[0] === MAC &&
                b.archived.lineage === null &&
                b.at <= NOW + MINUTE,
            )
            .map((b) => b.at),
        );
      const left = entries.filter((e) => !e.remove).map((e) => e.backup);
      assert.equal(sound(left), sound(backups));
      assert.ok(gone.length < backups.length || backups.length === 0);
    }),
  );
});

test('a day in the policy is a UTC day', () => {
  const midnight = Math.floor(NOW / DAY) * DAY;
  assert.deepEqual(retainingRules([midnight, midnight - 1], keep({ daily: 2 })), [
    'kept: daily',
    'kept: daily',
  ]);
});

test('backups of copies that were moved without data loss count as older backups of the same data', () => {
  const current = copyOf({ vmid: 2_000_101, node: 'pve3', epoch: 2, since: NOW - 2 * HOUR });
  const first = lineOf({ epoch: 1, vmid: 1_000_101, supersedes: 'pve1/101@0', at: NOW - 4 * HOUR });
  const line = lineOf({
    epoch: 2,
    vmid: 2_000_101,
    node: 'pve3',
    supersedes: 'pve2/1000101@1',
    at: NOW - 2 * HOUR,
    whole: 'yes',
  });
  const made = (epoch: number, vmid: number, minutes: number, lineage: typeof line | null): BackupView =>
    backupOf({
      vmid,
      minutes,
      archived: archivedOf({ lineage }),
      notes: formatBackupNotes({
        container: 'dns',
        epoch,
        purpose: 'by hand',
        operation: 'op-20261122T080000-abc1',
      }),
    });
  const removed = (before: typeof line, ...others: BackupView[]): string[] => {
    const backups = [
      ...others,
      made(2, 2_000_101, 30, line),
      made(2, 2_000_101, 60, line),
      made(1, 1_000_101, 90, before),
      made(1, 1_000_101, 121, before),
      made(0, 101, 200, null),
      made(0, 101, 241, null),
    ];
    const asked = { guest: containerOf(), current, line, macs: [MAC], keep: keep({ last: 1 }) };
    return prunePlan(backups, { ...asked, all: false, inUse: new Set(), now: NOW })
      .filter((e) => e.remove)
      .map((e) => e.backup.volid.replace('nas:backup/', ''));
  };
  // Backups that were made of a copy after its move hold unique data, so those of 90 and 200 minutes ago stay.
  assert.deepEqual(removed({ ...first, whole: 'yes' }), [
    'ct2000101-60min',
    'ct1000101-121min',
    'ct101-241min',
  ]);
  const more = ['ct2000101-60min', 'ct1000101-121min'];
  assert.deepEqual(removed(first), more, 'the copy on a failed node had more data');
  assert.deepEqual(removed({ ...first, whole: 'yes', phase: 'restored' }), more, 'it has never been started');
  const attempt = lineOf({ ...first, vmid: 3_000_101, whole: 'yes' });
  assert.deepEqual(
    removed(first, made(1, 3_000_101, 70, attempt)),
    more,
    'only another copy of its epoch was complete',
  );
});

test('a failed node’s backups are pruned up to the restored one, and later ones are kept', () => {
  const volid = (day: number): string => `nas:backup/vzdump-lxc-101-2026_11_${day}-20_00_00.tar.zst`;
  const line = lineOf({ source: volid(20), at: NOW - DAY });
  const current = copyOf({ vmid: 1_000_101, node: 'pve2', epoch: 1, since: NOW - DAY });
  const own = backupOf({ vmid: 1_000_101, minutes: 30, archived: archivedOf({ lineage: line }) });
  const old = [18, 19, 20, 21].map((day) =>
    backupOf({ volid: volid(day), at: Date.UTC(2026, 10, day, 20), archived: archivedOf({}) }),
  );
  const entries = prunePlan([own, ...old], rules({ current, line, all: true }));
  assert.deepEqual(
    entries.filter((e) => e.remove).map((e) => e.backup.volid),
    [volid(20), volid(19), volid(18)],
  );
});

test('a backup that an operation has protected is not reported as the owner’s protected backup', () => {
  const backup = ours(90, { protected: true });
  const isProtected = (...inUse: string[]) =>
    prunePlan([backup], rules({ inUse: new Set(inUse) }))[0]?.isProtected;
  assert.deepEqual([isProtected(), isProtected(backup.volid)], [true, false]);
});

/** Whether the original's backup is removed. The current copy has replaced CT 1000101, whose backup has this line. */
function isOriginalPruned(patch: Partial<Lineage>, macs = [MAC]): boolean {
  const first = lineOf({ whole: 'yes', at: NOW - 4 * HOUR, ...patch });
  const line = lineOf({ epoch: 2, vmid: 2_000_101, supersedes: 'pve2/1000101@1', whole: 'yes' });
  const original = backupOf({ minutes: 300 });
  const backups = [
    backupOf({ vmid: 2_000_101, minutes: 30, archived: archivedOf({ lineage: line }) }),
    backupOf({ vmid: 1_000_101, minutes: 180, archived: archivedOf({ lineage: first, macs }) }),
    original,
  ];
  const current = at('pve2/2000101@2', { since: line.at });
  return prunePlan(backups, rules({ current, line, all: true })).some(
    ({ backup, remove }) => backup === original && remove,
  );
}

test('only an unbroken series of the guest’s own lineage lines makes an old backup redundant', () => {
  assert.equal(isOriginalPruned({}), true);
  assert.equal(isOriginalPruned({}, ['AA']), false, 'the line is in a backup of another guest');
  assert.equal(isOriginalPruned({ supersedes: 'unknown' }), false, 'the line names no copy');
});

test('a lineage line that names a later copy as its predecessor makes no backup redundant', () => {
  const line = lineOf({ epoch: 3, vmid: 3_000_101, supersedes: 'pve2/1000101@1' });
  const lines = [
    line,
    lineOf({ epoch: 1, vmid: 1_000_101, supersedes: 'pve2/2000101@2', whole: 'yes' }),
    lineOf({ epoch: 2, vmid: 2_000_101 }),
  ];
  const backups = lines.map((lineage, index) =>
    backupOf({ vmid: lineage.vmid, minutes: 30 + index * 120, archived: archivedOf({ lineage }) }),
  );
  const current = at('pve2/3000101@3', { since: line.at });
  assert.deepEqual(
    prunePlan(backups, rules({ current, line, all: true })).map(({ remove }) => remove),
    [false, false, false],
  );
});
