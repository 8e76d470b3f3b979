/** Tests which backups' configs are read, out of a day of a five-minute job. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextToInspect, type BackupSearch } from '../../../../lib/decide/backups/to-inspect.ts';
import type { BackupView } from '../../../../lib/model/cluster/storage.ts';
import type { Draft } from '../../../draft.ts';
import { backupOf, containerOf, copyOf, MAC, MINUTE, NOW } from '../../../support/decide/parts.ts';

/** The ages (minutes) of the backups that the search reads. `patch` changes a backup by its age. */
function inspected(
  search: Partial<BackupSearch>,
  patch: (minutes: number) => Draft<Partial<BackupView>> = () => ({}),
): number[] {
  const ages = Array.from({ length: 288 }, (_, index) => 5 + index * 5);
  const read = new Set<number>();
  for (;;) {
    const listed = ages.map((minutes) =>
      backupOf({ minutes, ...patch(minutes), ...(read.has(minutes) ? {} : { archived: null }) }),
    );
    const next = nextToInspect(listed, {
      guest: containerOf(),
      current: copyOf(),
      macs: [MAC],
      now: NOW,
      ...search,
    });
    if (next.length === 0) return [...read].toSorted((a, b) => a - b);
    for (const { at } of next) read.add((NOW - at) / MINUTE);
  }
}

test('the last backup before the outage and the requested one are read besides the newest', () => {
  assert.deepEqual(inspected({}), [5]);
  assert.deepEqual(inspected({ outageSince: NOW - 602 * MINUTE }), [5, 605]);
  assert.deepEqual(inspected({ requested: 'nas:backup/ct101-900min' }), [5, 900]);
});

test('unverified backups are skipped unread if verification is required', () => {
  const guest = containerOf({ backup: { requireVerified: true } });
  assert.deepEqual(
    inspected({ guest }, (minutes) => (minutes >= 600 ? { verification: 'ok' } : {})),
    [5, 600],
  );
});

test('the search continues past a backup that is damaged, or that a node could not read', () => {
  assert.deepEqual(
    inspected({}, (minutes) => (minutes === 5 ? { damaged: 'a chunk' } : {})),
    [5, 10],
  );
  assert.deepEqual(
    inspected({ unreadable: { 'backup/ct101-5min': { at: NOW, nodes: ['home/pve2'] } } }),
    [5, 10],
  );
});

test('the search ends at the first backup that is only too old, or whose guest is unknown', () => {
  assert.deepEqual(inspected({ guest: containerOf({ backup: { maxAgeMs: MINUTE } }) }), [5]);
  assert.deepEqual(inspected({ macs: [] }), [5]);
});

test('a backup that is still being written is not read, even on request', () => {
  assert.deepEqual(
    inspected({ requested: 'nas:backup/ct101-5min' }, (minutes) =>
      minutes === 5 ? { unfinished: 'it grows' } : {},
    ),
    [10],
  );
});
