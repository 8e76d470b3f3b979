/** Tests to which entry of the inventory a stored name refers. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { presentName } from '../../../../lib/decide/copies/renames.ts';
import { containerOf, lineOf } from '../../../support/decide/parts.ts';

/** Entries that share one list of vmids, so that a copy's own vmid fits each of them. */
function entries(vmids: Record<string, number>) {
  const guests = Object.entries(vmids).map(
    ([name, vmid]) => [name, containerOf({ name, vmid, failover: { vmids: [900, 901] } })] as const,
  );
  return { guests: Object.fromEntries(guests) };
}

const COPY_OF_101 = lineOf({ container: 'dns', vmid: 900, supersedes: 'pve1/101@0' });

for (const [situation, vmids, name] of [
  ['the entry is unchanged', { dns: 101, web: 102 }, 'dns'],
  ['the entry was renamed', { resolver: 101, web: 102 }, 'resolver'],
  ['two entries have swapped their names', { web: 101, dns: 102 }, 'web'],
  ['the entry was removed', { web: 102 }, 'dns'],
] as const)
  test(`a first copy belongs to the entry with its original's vmid: ${situation}`, () => {
    assert.equal(presentName(entries(vmids), COPY_OF_101), name);
  });
