/** Tests what `init` drafts at each stage of a failover. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withMovedGuests } from '../../../lib/features/setup/decide/moved-guests.ts';
import { exclusionReason } from '../../../lib/features/setup/inventory/draft/build.ts';
import type { SurveyedGuest } from '../../../lib/features/setup/inventory/draft/draft.ts';
import { PROXWARDEN_TAG, type Lineage } from '../../../lib/model/copies/lineage.ts';
import { lineOf, MAC } from '../../support/decide/parts.ts';

const UNREAD: SurveyedGuest = {
  vmid: 101,
  node: 'pve1',
  hostname: 'dns',
  running: false,
  tags: [],
  template: false,
  lock: null,
  managedByHa: true,
  problem: 'no route to host',
  onboot: false,
  addresses: [],
  dynamic: false,
  gateways: [],
  checks: [],
};
const READ = { ...UNREAD, managedByHa: false, problem: null, macs: [MAC] };
const RETIRED = { ...READ, isRetired: true };
const SHOP = { ...READ, hostname: 'shop', node: 'pve3', running: true, macs: ['BC:24:11:66:66:66'] };

function copy(line: Partial<Lineage> = {}, patch: Partial<SurveyedGuest> = {}): SurveyedGuest {
  const lineage = lineOf(line);
  return {
    ...READ,
    node: lineage.node,
    vmid: lineage.vmid,
    running: true,
    tags: [PROXWARDEN_TAG],
    lineage,
    ...patch,
  };
}

function drafted(...guests: SurveyedGuest[]): string[] {
  return withMovedGuests(guests)
    .filter((guest) => exclusionReason(guest) === null)
    .map(({ hostname, vmid, node, running }) => `${hostname} ${vmid} ${node}${running ? '' : ' off'}`);
}

test('a guest that a backup has locked is drafted, and one with another lock is not', () => {
  const locks = ['backup', 'snapshot', 'snapshot-delete', 'create', 'migrate', 'rollback'];
  assert.deepEqual(
    locks.filter((lock) => drafted({ ...SHOP, lock }).length === 1),
    ['backup', 'snapshot', 'snapshot-delete'],
  );
});

test('a guest is drafted once and protected, whatever stage its failover has reached', () => {
  for (const [stage, guests] of Object.entries({
    restored: [UNREAD, copy({ phase: 'restored' }, { running: false })],
    starting: [UNREAD, copy({}, { running: false })],
    'first backup': [UNREAD, copy({}, { lock: 'backup' })],
    'copy migrated': [RETIRED, copy({}, { node: 'pve3' })],
    'copy unreadable': [RETIRED, { ...UNREAD, node: 'pve2', vmid: 1_000_101 }],
    'copy on another stand-alone node': [RETIRED],
    'restored onto its old vmid': [{ ...READ, running: true, tags: [PROXWARDEN_TAG] }],
  }))
    assert.deepEqual(drafted(...guests), ['dns 101 pve1'], stage);
});

test('a copy from another stand-alone node does not replace the local guest with its original’s vmid', () => {
  assert.deepEqual(drafted(SHOP, copy({ vmid: 10_000_101, supersedes: 'attic/pve1/101@0' })), [
    'shop 101 pve3',
  ]);
});

test('a new guest on the original’s vmid is left out with a reason', () => {
  assert.deepEqual(drafted(SHOP, copy()), ['dns 101 pve1']);
  assert.match(withMovedGuests([SHOP, copy()]).map(exclusionReason).join(), /the original vmid of dns/);
});
