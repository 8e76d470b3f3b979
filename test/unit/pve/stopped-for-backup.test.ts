import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStoppedForBackup } from '../../../lib/pve/qemu.ts';
import type { TaskListEntry } from '../../../lib/pve/replies/guest.ts';

const MINUTE = 60_000;
const NOW = 1_800_000_000_000;

/** A task that started `ago` minutes ago. `minutes` is its duration, or null if it is still running. */
function task(
  type: string,
  ago: number,
  minutes: number | null = 0,
  patch: Partial<TaskListEntry> = {},
): TaskListEntry {
  const startedAt = NOW - ago * MINUTE;
  return {
    upid: `${type} ${ago}`,
    node: 'pve1',
    type,
    id: '201',
    user: 'root@pam',
    ours: false,
    startedAt,
    endedAt: minutes === null ? null : startedAt + minutes * MINUTE,
    exitstatus: minutes === null ? null : 'OK',
    ...patch,
  };
}

const began = (vmid: number): string => `INFO: Starting Backup of VM ${vmid} (qemu)`;
const STOPS = 'INFO: stopping virtual guest';
const job = { id: '', exitstatus: 'unexpected status' };

const rows: readonly (readonly [string, boolean, TaskListEntry[], TaskListEntry, string[]])[] = [
  ['its backup was killed', true, [task('qmshutdown', 9)], task('vzdump', 10, 2), [began(201), STOPS]],
  ['its backup still runs', true, [task('qmshutdown', 9)], task('vzdump', 10, null), [began(201), STOPS]],
  [
    'the job backs up several guests',
    true,
    [task('qmshutdown', 9)],
    task('vzdump', 300, 295, job),
    [began(101), 'INFO: Finished Backup of VM 101 (00:10:00)', began(201), STOPS],
  ],
  [
    'the job stopped another VM, and this one was already off',
    false,
    [task('qmshutdown', 9)],
    task('vzdump', 10, null, job),
    [began(201), 'INFO: status = stopped', began(202), STOPS],
  ],
  [
    'an operator started and stopped it before its turn',
    true,
    [task('qmshutdown', 5), task('qmstart', 7), task('qmstop', 8)],
    task('vzdump', 10, null, job),
    [began(201), STOPS],
  ],
  [
    'an operator shuts it down after its turn, while the job still runs',
    false,
    [task('qmshutdown', 5), task('qmshutdown', 9)],
    task('vzdump', 10, null, job),
    [began(201), STOPS, began(202)],
  ],
  [
    'an operator shuts it down after the backup',
    false,
    [task('qmshutdown', 5), task('qmshutdown', 9)],
    task('vzdump', 10, 3),
    [began(201), STOPS],
  ],
  [
    'another user has shut it down',
    false,
    [task('qmshutdown', 9, 0, { user: 'eve@pve' })],
    task('vzdump', 10, null, job),
    [began(201), STOPS],
  ],
  ['it was never shut down', false, [task('qmstop', 9)], task('vzdump', 10, null), [began(201), STOPS]],
];
for (const [what, expected, own, dump, log] of rows)
  test(`a VM counts as stopped ${expected ? 'for its backup' : 'manually'} if ${what}`, async () => {
    const [newest] = own;
    assert.ok(newest !== undefined);
    const { type, user, startedAt, endedAt } = newest;
    const last = { type, user, startedAt, endedAt: endedAt ?? NOW, ok: true };
    const found = await isStoppedForBackup({ node: 'pve1', vmid: 201, last }, own, {
      tasks: (_node, { since }) => Promise.resolve(dump.startedAt >= since ? [dump] : []),
      taskLog: () => Promise.resolve(log),
    });
    assert.equal(found, expected);
  });
