import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startOf } from '../../../../lib/observe/cluster/operator-changes.ts';

const task = (type: string, startedAt: number, ours = false) => ({
  upid: `UPID:${startedAt}`,
  node: 'pve1',
  type,
  id: '101',
  user: 'root@pam',
  startedAt,
  endedAt: startedAt + 1,
  exitstatus: 'OK',
  ours,
});
const boot = (endedAt: number | null) => [
  {
    node: 'pve1',
    type: 'startall' as const,
    vmid: null,
    user: 'root@pam',
    startedAt: 100,
    endedAt,
    ok: true,
  },
];

test('a start after the node’s boot is an operator’s, also after a backup has restarted the guest', () => {
  assert.deepEqual(startOf([task('vzstart', 300)], boot(200)), { by: 'operator', at: 300 });
  assert.equal(startOf([task('qmshutdown', 400), task('qmstart', 300)], boot(200)).by, 'operator');
});

test('a start by startall, by a backup or by ProxWarden is not', () => {
  for (const [tasks, endedAt] of [
    [[task('vzstart', 150)], 200],
    [[task('vzstart', 300)], null],
    [[task('vzstart', 50)], 200],
    [[task('vzdump', 300)], 200],
    [[task('vzstart', 300, true)], 200],
    [[task('vzstart', 300), task('vzstop', 400, true)], 200],
  ] as const)
    assert.equal(startOf(tasks, boot(endedAt)).by, 'system');
});
