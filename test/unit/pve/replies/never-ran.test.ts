import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Lineage } from '../../../../lib/model/copies/lineage.ts';
import { startedSinceRestore, taskEntries, type TaskListEntry } from '../../../../lib/pve/replies/guest.ts';
import { neverRanFrom } from '../../../../lib/pve/replies/never-ran.ts';
import { TasksReply } from '../../../../lib/pve/replies/schemas.ts';

const LINE: Lineage = {
  container: 'web',
  cluster: 'home',
  node: 'pve2',
  vmid: 1101,
  epoch: 1,
  supersedes: 'pve1/101@0',
  operation: 'op',
  source: '',
  phase: 'live',
  at: 1_000_000,
};

/** Each entry is a task's type and its status, oldest first. */
function logOf(...entries: readonly string[]): TaskListEntry[] {
  const reply = entries.map((entry, index) => {
    const [, type = '', status] = /^(\w+): (.*)/.exec(entry) ?? [];
    return { upid: `UPID:pve2:0000000${index}:00000001:0000000${index}:${type}:1101:root@pam:`, status };
  });
  return taskEntries(TasksReply.parse(reply), 'proxwarden@pve!cli');
}

const FAILED = 'vzstart: Device /dev/ttyUSB0 does not exist';

test('only failed starts and backups may follow the restore of a copy that never ran', () => {
  assert.deepEqual(neverRanFrom(LINE, logOf('vzrestore: OK', FAILED, 'vzdump: OK', FAILED)), {
    failedStarts: 2,
  });
  const starts = ['OK', 'WARNINGS: 1', 'RUNNING', 'unexpected status', 'got timeout', 'received interrupt'];
  for (const entry of [
    ...starts.map((status) => `vzstart: ${status}`),
    'vzstart: unable to get PID for CT 1101 (not running?)',
    'vzstop: OK',
    'vzmount: OK',
    'vzmigrate: OK',
  ])
    assert.equal(neverRanFrom(LINE, logOf('vzrestore: OK', FAILED, entry)), undefined, entry);
});

test('a log without the restore proves nothing', () => {
  for (const log of [logOf(), logOf(FAILED)]) assert.equal(neverRanFrom(LINE, log), undefined);
});

test('a refused restore does not hide an earlier start', () => {
  const log = logOf('qmrestore: OK', 'qmstart: OK', 'qmrestore: backup belongs to another guest');
  assert.equal(neverRanFrom(LINE, log), undefined);
  assert.equal(startedSinceRestore(log)?.type, 'qmstart');
});
