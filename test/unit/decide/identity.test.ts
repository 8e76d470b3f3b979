import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../lib/decide/copies/find-copies.ts';
import { identifyGuest, whyLeftAlone, whyOtherGuest } from '../../../lib/decide/copies/identity.ts';
import { copyKey } from '../../../lib/decide/copies/names.ts';
import { RETIRED_TAG } from '../../../lib/model/copies/lineage.ts';
import { standbyVmids } from '../../../lib/model/copies/standby.ts';
import { copyOf, detailOf, MAC } from '../../support/decide/parts.ts';
import { world, type World } from '../../support/decide/world.ts';

const OTHER = { macs: ['BC:24:11:66:66:66'], ips: ['10.0.0.77'] };
const UUID = '0f0f0f0f-0000-4000-8000-000000000001';
const KNOWN = { macs: [MAC], copies: [], mismatches: [] };

const subjectOf = (w: World) => ({
  guest: w.container(),
  observation: w.observation,
  record: w.state.containers['dns'],
});
const olderCopies = (w: World): string[] =>
  copiesOf(w.container(), w.observation, w.state.containers['dns']).superseded.map((copy) => copyKey(copy));

test('a copy needs both the identifiers and a record', () => {
  for (const [patch, isRecorded, identity] of [
    [{}, true, 'copy'],
    [{ macs: [...OTHER.macs, MAC] }, true, 'copy'],
    [{ ...OTHER, uuid: UUID }, true, 'copy'],
    [{}, false, 'lookalike'],
    [{ ...OTHER, tags: [RETIRED_TAG] }, true, 'altered'],
    [OTHER, true, 'unrelated'],
    [{ type: 'qemu' }, true, 'unrelated'],
    [{ lock: 'create' }, true, 'unread'],
  ] satisfies [Parameters<World['changeDetail']>[2], boolean, string][]) {
    const w = world()
      .record('dns', { known: { ...KNOWN, uuid: UUID } })
      .changeDetail('pve1', 101, patch);
    assert.equal(identifyGuest(subjectOf(w), copyOf(), isRecorded), identity);
    if (isRecorded) assert.equal(whyLeftAlone(subjectOf(w), copyOf()) === null, identity === 'copy');
  }
});

test('a config that was read just before a request is checked against the state', () => {
  assert.equal(whyOtherGuest(subjectOf(world()), detailOf('pve1', 101)), null);
  assert.match(
    whyOtherGuest(subjectOf(world()), detailOf('pve1', 101, OTHER)) ?? '',
    /does not have the MAC/,
  );
});

test('a record no longer applies once the inventory names another vmid', () => {
  const w = world().entry('dns', { vmid: 105 }).runs('pve2', 105, {}, OTHER);
  assert.deepEqual(copiesOf(w.container(), w.observation, w.state.containers['dns']).problems, []);
});

test('without the state, a new guest on the original’s vmid is no old copy', () => {
  const w = world().copy().changeDetail('pve1', 101, OTHER);
  w.state.containers = {};
  assert.deepEqual(olderCopies(w), []);
});

test('an unreadable old copy on a standby’s vmid is known from the state, or else from its successor’s line', () => {
  const [vmid = 0] = standbyVmids(101);
  const moved = (supersedes: string): World =>
    world()
      .copy({ vmid }, 'stopped')
      .copy({ node: 'pve3', epoch: 2, supersedes })
      .dies('pve2')
      .forgets('pve2');
  const both = [`pve2/${vmid}@1`, 'pve1/101@0'];
  assert.deepEqual(olderCopies(moved(`pve2/${vmid}@1`)), both);
  const copies = [copyOf({ node: 'pve2', vmid, epoch: 1, phase: 'live' })];
  assert.deepEqual(olderCopies(moved('').record('dns', { known: { ...KNOWN, copies } })), both);
});
