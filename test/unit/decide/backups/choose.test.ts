import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackup, LATEST_BACKUP, type BackupRules } from '../../../../lib/decide/backups/choose.ts';
import type { BackupView } from '../../../../lib/model/cluster/storage.ts';
import { keptArchiveNotes } from '../../../../lib/model/copies/kept-archive.ts';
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

function rules(patch: Partial<BackupRules> = {}): BackupRules {
  return { guest: containerOf(), current: copyOf(), macs: [MAC], now: NOW, ...patch };
}

test('chooses the newest usable backup, and rejects the others as older', () => {
  const { chosen, rejected, tooOld } = chooseBackup(
    [180, 60, 120].map((minutes) => backupOf({ minutes })),
    rules(),
  );
  assert.equal(chosen?.volid, 'nas:backup/ct101-60min');
  assert.deepEqual(
    rejected.map((r) => `${r.what}: ${r.why}`),
    [120, 180].map((m) => `nas:backup/ct101-${m}min: older than nas:backup/ct101-60min`),
  );
  assert.equal(tooOld, null);
});

test('never chooses or offers a kept archive, unless an operator names it', () => {
  const kept = backupOf({ minutes: 10, notes: keptArchiveNotes('dns', copyOf()) });
  assert.equal(
    chooseBackup([kept, backupOf({ minutes: 60 })], rules()).chosen?.volid,
    'nas:backup/ct101-60min',
  );
  assert.equal(chooseBackup([kept], rules({ now: NOW + 48 * HOUR })).tooOld, null);
  assert.equal(chooseBackup([kept], rules({ named: { volid: kept.volid, acceptAgeMs: 0 } })).chosen, kept);
});

test('accepts a copy’s backup that is listed an hour before the copy, as daylight saving time ends', () => {
  const first = backupOf({ ...ofCopy, minutes: 179 });
  const current = { ...copy, operation: lineOf().operation, since: lineOf().at };
  assert.equal(chooseBackup([first], rules({ current })).chosen, first);
});

test('accepts a copy’s backup although the host’s clock was ahead when it created the copy', () => {
  const line = lineOf({ at: NOW + 4 * HOUR });
  const own = backupOf({ ...ofCopy, minutes: 30, archived: archivedOf({ lineage: line }) });
  const current = { ...moved, operation: line.operation, since: line.at };
  assert.equal(chooseBackup([own, origin], rules({ current })).chosen, own);
});

const verified = containerOf({ backup: { requireVerified: true } });
const copy = at('pve2/1000101@1', { since: NOW - 2 * HOUR });
const ofCopy = { vmid: 1_000_101, archived: archivedOf({ lineage: lineOf() }) };

const rejections: readonly (readonly [string, RegExp, BackupView, Partial<BackupRules>?])[] = [
  ['on another storage', /not on nas/, backupOf({ storage: 'local' })],
  ['still being written', /incomplete \(it grows\)/, backupOf({ unfinished: 'it grows' })],
  ['dated in the future', /in the future; check the clocks/, backupOf({ minutes: -2 })],
  ['failed its verification', /verification failed/, backupOf({ verification: 'failed' })],
  ['not verified although that is required', /not verified/, backupOf(), { guest: verified }],
  ['its config was not read', /has not been read/, backupOf({ archived: null })],
  ['its config could not be read', /truncated/, backupOf({ archived: null, problem: 'truncated archive' })],
  [
    'another MAC',
    /belongs to another guest \(found MAC AA, expected .*list both under `macs:`/,
    backupOf({ archived: archivedOf({ macs: ['AA'] }) }),
  ],
  [
    'no MAC',
    /cannot be matched to the guest because it has no network interface/,
    backupOf({ archived: archivedOf({ macs: [] }) }),
  ],
  ['no MAC is known', /no MAC address is known/, backupOf(), { macs: [] }],
  ['older than the RPO', /older than backup.maxAge \(1 d\)/, backupOf({ minutes: 24 * 60 + 1 })],
  [
    'another backup was named',
    /another backup was requested/,
    backupOf(),
    { named: { volid: 'x', acceptAgeMs: 0 } },
  ],
  [
    'a copy’s backup without a lineage line, from before it was current',
    /older than the current copy \(generation 1\)/,
    backupOf({ vmid: 1_000_101, minutes: 121 }),
    { current: copy },
  ],
  [
    'of an earlier guest with the same vmid',
    /older than the current copy \(generation 1\)/,
    backupOf({ ...ofCopy, minutes: 121 }),
    { current: copy },
  ],
  [
    'of an earlier epoch',
    /belongs to an earlier copy/,
    backupOf({ vmid: 2_000_101, archived: archivedOf({ lineage: lineOf({ vmid: 2_000_101 }) }) }),
    { current: at('pve3/2000101@2') },
  ],
  [
    'of another guest’s copy',
    /belongs to web, generation 1/,
    backupOf({ vmid: 1_000_101, archived: archivedOf({ lineage: lineOf({ container: 'web' }) }) }),
    { current: copy },
  ],
  [
    'of a copy with the same name in a clone of the cluster',
    /belongs to another guest named dns in cluster lab/,
    backupOf({ vmid: 1_000_101, archived: archivedOf({ lineage: lineOf({ cluster: 'lab' }) }) }),
    { current: copy },
  ],
  [
    'a copy’s archive under the original’s vmid',
    /belongs to dns, generation 1/,
    backupOf({ archived: archivedOf({ lineage: lineOf() }) }),
  ],
];
for (const [what, why, backup, patch] of rejections)
  test(`rejected: ${what}`, () => {
    const { chosen, rejected } = chooseBackup([backup], rules(patch));
    assert.equal(chosen, null);
    assert.match(rejected[0]?.why ?? '', why);
  });

const accepted: readonly (readonly [string, BackupView, Partial<BackupRules>?])[] = [
  ['exactly as old as the RPO', backupOf({ minutes: 24 * 60 })],
  ['clocks differ by a minute', backupOf({ minutes: -1 })],
  ['not verified, and verification is not required', backupOf()],
  ['verified', backupOf({ verification: 'ok' }), { guest: verified }],
  ['MAC addresses in another letter case', backupOf({ archived: archivedOf({ macs: [MAC.toLowerCase()] }) })],
  ['a network card was removed since', backupOf({ archived: archivedOf({ macs: ['AA', MAC] }) })],
  ['a network card was added since', backupOf(), { macs: ['AA', MAC] }],
  ['a copy’s own', backupOf(ofCopy), { current: copy }],
  ['a named older backup whose age is accepted', backupOf({ minutes: 1500 }), named(1500, 26)],
  ['a named backup, with no known MAC address', backupOf(), { ...named(60, 1), macs: [] }],
];
for (const [what, backup, patch] of accepted)
  test(`accepted: ${what}`, () => assert.equal(chooseBackup([backup], rules(patch)).chosen, backup));

function named(minutes: number, hours: number): Partial<BackupRules> {
  return { named: { volid: `nas:backup/ct101-${minutes}min`, acceptAgeMs: hours * HOUR } };
}

test('a named backup is still rejected for a wrong identity, a failed verification or an age beyond the accepted loss', () => {
  for (const wrong of [
    backupOf({ archived: archivedOf({ macs: ['AA'] }) }),
    backupOf({ verification: 'failed' }),
    backupOf({ archived: archivedOf({ lineage: lineOf({ container: 'web', vmid: 101 }) }) }),
  ])
    assert.equal(chooseBackup([wrong], rules(named(60, 24))).chosen, null);
  assert.equal(chooseBackup([backupOf({ minutes: 1800 })], rules(named(1800, 29))).chosen, null);
});

test('ignores backups of other vmids and clusters', () => {
  const others = [backupOf({ vmid: 102 }), backupOf({ cluster: 'office' })];
  assert.deepEqual(chooseBackup(others, rules()), { chosen: null, rejected: [], tooOld: null, doubt: null });
});

test('offers the newest backup whose only fault is its age', () => {
  const { chosen, tooOld } = chooseBackup(
    [
      backupOf({ minutes: 3000 }),
      backupOf({ minutes: 2000 }),
      backupOf({ minutes: 1600, verification: 'failed' }),
    ],
    rules(),
  );
  assert.equal(chosen, null);
  assert.equal(tooOld?.volid, 'nas:backup/ct101-2000min');
});

const anyBackup = fc
  .record({
    minutes: fc.integer({ min: -100, max: 4000 }),
    vmid: fc.constantFrom(101, 102),
    storage: fc.constantFrom('nas', 'local'),
    verification: fc.constantFrom('ok', 'failed', null),
    macs: fc.constantFrom<string[]>([MAC], ['AA'], []),
    line: fc.constantFrom(null, lineOf()),
  })
  .map(({ macs, line: lineage, ...rest }) => backupOf({ ...rest, archived: archivedOf({ macs, lineage }) }));

test('for any list, chooses the newest usable backup and gives a reason for each other one', () => {
  fc.assert(
    fc.property(fc.array(anyBackup, { maxLength: 12 }), (backups) => {
      const { chosen, rejected } = chooseBackup(backups, rules());
      const sound = backups.filter(
        (b) =>
          b.vmid === 101 &&
          b.storage === 'nas' &&
          b.verification !== 'failed' &&
          b.archived?.macs[0] === MAC &&
          b.archived.lineage === null &&
          b.at <= NOW + MINUTE &&
          NOW - b.at <= 24 * HOUR,
      );
      assert.equal(chosen?.at, sound.length === 0 ? undefined : Math.max(...sound.map((b) => b.at)));
      const mine = backups.filter((b) => b.vmid === 101).length;
      assert.equal(rejected.length, chosen === null ? mine : mine - 1);
      assert.ok(rejected.every((r) => r.why !== ''));
    }),
  );
});

test('accepts a backup from the second in which the copy was created, because archives have whole seconds', () => {
  const since = Math.floor(NOW / 1000) * 1000 - HOUR + 999;
  const first = { ...backupOf(ofCopy), at: since - 999 };
  assert.equal(chooseBackup([first], rules({ current: { ...copy, since } })).chosen, first);
});

const origin = backupOf({ minutes: 130 });
const moved = { ...copy, source: origin.volid };
const ownBroken = backupOf({ ...ofCopy, minutes: 30, damaged: 'premature end' });

test('a copy without a usable backup is restored from its source backup', () => {
  const { chosen, isEarlier } = chooseBackup([ownBroken, origin], rules({ current: moved }));
  assert.deepEqual([chosen, isEarlier], [origin, true]);
});

test('a copy that kept the vmid also falls back to its source backup', () => {
  const kept = { ...moved, vmid: 101 };
  const { chosen, isEarlier, rejected } = chooseBackup([origin], rules({ current: kept }));
  assert.deepEqual([chosen, isEarlier, rejected], [origin, true, []]);
});

test('a copy’s own backup takes precedence, even if an operator has to accept its age', () => {
  const own = backupOf({ ...ofCopy, minutes: 30 });
  assert.equal(chooseBackup([own, origin], rules({ current: moved })).chosen, own);
  const short = containerOf({ backup: { maxAgeMs: 10 * MINUTE } });
  const { chosen, tooOld } = chooseBackup([own, origin], rules({ current: moved, guest: short }));
  assert.deepEqual([chosen, tooOld], [null, own]);
});

test('a deletion requires a backup of the copy itself', () => {
  assert.equal(chooseBackup([origin], rules({ current: moved, ownOnly: true })).chosen, null);
});

test('an older backup of an earlier copy is used only if an operator names it', () => {
  const older = backupOf({ minutes: 240 });
  const damaged = { ...origin, damaged: 'premature end' };
  const without = chooseBackup([older, damaged], rules({ current: moved }));
  assert.deepEqual([without.chosen, without.tooOld], [null, older]);
  const wish = { volid: older.volid, acceptAgeMs: 5 * HOUR };
  assert.equal(chooseBackup([older, damaged], rules({ current: moved, named: wish })).chosen, older);
});

test('a backup of another guest never counts as that of an earlier copy', () => {
  const foreign = backupOf({ minutes: 130, archived: archivedOf({ macs: ['AA'] }) });
  const { chosen, rejected } = chooseBackup(
    [foreign],
    rules({ current: { ...copy, source: foreign.volid } }),
  );
  assert.deepEqual([chosen, rejected], [null, []]);
});

test('a backup without a valid line counts if it was taken of the current copy while it was current', () => {
  for (const lineage of [null, lineOf({ vmid: 4711 })]) {
    const backup = backupOf({ vmid: 1_000_101, archived: archivedOf({ lineage }) });
    assert.equal(chooseBackup([backup], rules({ current: copy })).chosen, backup);
  }
});

test('a backup without a line does not count if it may be of the original', () => {
  const retired = backupOf({
    archived: archivedOf({ description: 'ProxWarden: superseded by CT 101 on pve2' }),
  });
  assert.equal(chooseBackup([retired], rules({ current: { ...copy, vmid: 101 } })).chosen, null);
  const abroad = { ...copy, vmid: 101, cluster: 'attic' };
  assert.equal(chooseBackup([backupOf({ cluster: 'attic' })], rules({ current: abroad })).chosen, null);
});

test('an operator may name any backup of the guest', () => {
  for (const backup of [
    backupOf({ archived: archivedOf({ lineage: lineOf() }) }),
    backupOf({ vmid: 4711 }),
    backupOf({ vmid: 5_000_101, archived: archivedOf({ lineage: lineOf({ vmid: 5_000_101, epoch: 5 }) }) }),
  ]) {
    const request = { named: { volid: backup.volid, acceptAgeMs: 0 } };
    assert.equal(chooseBackup([backup], rules()).chosen, null);
    assert.equal(chooseBackup([backup], rules(request)).chosen, backup);
  }
});

test('a named backup of another vmid is rejected unless it may be of the guest', () => {
  for (const patch of [{ archived: archivedOf({ macs: ['AA'] }) }, { type: 'qemu' as const }]) {
    const backup = backupOf({ vmid: 4711, ...patch });
    const request = { named: { volid: backup.volid, acceptAgeMs: 0 } };
    assert.equal(chooseBackup([backup], rules(request)).chosen, null);
  }
});

const latest: readonly (readonly [string, readonly number[], number | null])[] = [
  ['the usual choice, although an older one could be accepted', [1, 25], 1],
  ['the newest one whose data loss is accepted', [25, 26], 25],
  ['none if the newest loses more than is accepted', [31], null],
  ['none if there is none', [], null],
];
for (const [what, ages, expected] of latest)
  test(`the latest backup is ${what}`, () => {
    const { chosen } = chooseBackup(
      ages.map((hours) => backupOf({ minutes: hours * 60 })),
      rules({ named: { volid: LATEST_BACKUP, acceptAgeMs: 30 * HOUR } }),
    );
    assert.equal(chosen === null ? null : (NOW - chosen.at) / HOUR, expected);
  });

test('an older backup is rejected for its own fault, and for its age if it was never read', () => {
  const unreadable = backupOf({ minutes: 120, archived: null, problem: 'truncated archive' });
  const unread = backupOf({ minutes: 180, archived: null });
  assert.deepEqual(
    chooseBackup([backupOf(), unreadable, unread], rules()).rejected.map(({ why }) => why),
    ['truncated archive', 'older than nas:backup/ct101-60min'],
  );
});

test('a copy does not fall back to its source backup because the host’s clock is in doubt', () => {
  const own = backupOf({ ...ofCopy, minutes: -30, clock: { aheadMs: HOUR, isSure: false } });
  const { chosen, isClockWrong } = chooseBackup([own, origin], rules({ current: moved }));
  assert.deepEqual([chosen, isClockWrong], [null, true]);
});
