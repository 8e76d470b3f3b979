import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DRILL_TAG, drillDescription } from '../../../lib/model/copies/drill.ts';
import { parseGuestNotes, roleOf, type GuestRole } from '../../../lib/model/copies/guest-role.ts';
import { formatLineage, PROXWARDEN_TAG } from '../../../lib/model/copies/lineage.ts';
import { formatStandby, STANDBY_TAG } from '../../../lib/model/copies/standby.ts';
import { REHEARSAL_GUEST_NAME } from '../../../lib/model/rehearsal.ts';
import { lineOf } from '../../support/decide/parts.ts';
import { seenStandby } from '../decide/standby-parts.ts';

const RESERVED = 999_100_101;
const copyAt = (vmid: number, container = 'dns'): string => formatLineage(lineOf({ vmid, container }));
const standby = formatStandby({ ...seenStandby(), vmid: RESERVED });
const drill = drillDescription('a test copy of dns', 'op', null);

/** The description is null if it was not read. */
const CASES: readonly [string, vmid: number, tags: string[], description: string | null, GuestRole][] = [
  ['a standby that has taken over', RESERVED, [PROXWARDEN_TAG], copyAt(RESERVED), 'copy'],
  ['the same with misleading tags', RESERVED, [STANDBY_TAG, DRILL_TAG], copyAt(RESERVED), 'copy'],
  ['the same with its notes replaced', RESERVED, [PROXWARDEN_TAG], 'my server', 'copy'],
  ['the same, unread', RESERVED, [PROXWARDEN_TAG], null, 'copy'],
  ['a waiting standby with the tags of its backup', RESERVED, [PROXWARDEN_TAG], standby, 'standby'],
  ['a test copy without tags', RESERVED, [], drill, 'test'],
  ['the copy of a rehearsal', RESERVED, [PROXWARDEN_TAG], copyAt(RESERVED, REHEARSAL_GUEST_NAME), 'test'],
  ['a guest on a node that failed long ago', RESERVED, [], null, 'unknown'],
  ['the remains of a restore', RESERVED, [], '', 'unknown'],
  ["the owner's guest with such a vmid", RESERVED, [], 'my server', 'other'],
  ['a copy with the vmid of its original', 101, [], copyAt(101), 'copy'],
  ["the owner's restore of a copy's backup", 555, [PROXWARDEN_TAG], copyAt(1_000_101), 'other'],
  ["the owner's restore of a test copy's backup", 555, [DRILL_TAG], drill, 'other'],
];

for (const [what, vmid, tags, description, role] of CASES)
  test(`${what}: ${role}`, () => {
    const notes = description === null ? undefined : parseGuestNotes('home', description);
    assert.equal(roleOf({ node: 'pve3', vmid, tags }, notes), role);
  });
