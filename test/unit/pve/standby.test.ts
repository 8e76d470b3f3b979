/** Tests how the client reads a container whose notes have the line of a standby. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  formatStandby,
  withTestStart,
  type Standby,
  type ObservedStandby,
} from '../../../lib/model/copies/standby.ts';
import { type TaskListEntry, standbyFrom } from '../../../lib/pve/replies/guest.ts';
import { configFacts, configFromReply } from '../../../lib/pve/replies/parse.ts';

const LINE: Standby = {
  container: 'dns',
  cluster: 'home',
  node: 'pve2',
  vmid: 999_100_101,
  source: 'nas:backup/vzdump-lxc-101-2026_11_22-02_00_00.tar.zst',
  backupAt: 1_000,
  operation: 'op-1',
  at: 2_000,
  nets: { net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:01' },
};

function task(type: string, startedAt: number): TaskListEntry {
  const id = String(LINE.vmid);
  const upid = `UPID:pve2:${type}:${startedAt}`;
  return {
    upid,
    node: 'pve2',
    type,
    id,
    user: 'a@pve',
    startedAt,
    endedAt: startedAt,
    exitstatus: 'OK',
    ours: false,
  };
}

function seen(
  tasks: readonly TaskListEntry[],
  {
    node = 'pve2',
    net0 = 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:99:99:99,link_down=1',
    line = formatStandby(LINE),
  } = {},
): ObservedStandby | undefined {
  const config = configFromReply({ description: `notes\n${line}\n`, net0, digest: 'd1' });
  const at = { cluster: 'home', node, vmid: LINE.vmid, readAt: 9_000 };
  return standbyFrom(at, config, configFacts(config), { status: 'stopped', tasks });
}

test('a standby is read from its notes, but with the node where it actually is', () => {
  const { status, onboot, lock, cutOff, digest, readAt, startedSinceRestore, ...line } =
    seen([task('vzrestore', 5_000)]) ?? assert.fail('not recognized as a standby');
  assert.deepEqual(line, LINE);
  assert.deepEqual(
    { status, onboot, lock, cutOff, digest, readAt, startedSinceRestore },
    {
      status: 'stopped',
      onboot: false,
      lock: null,
      cutOff: true,
      digest: 'd1',
      readAt: 9_000,
      startedSinceRestore: false,
    },
  );
  const migrated = seen([], { node: 'pve3' });
  assert.deepEqual([migrated?.node, migrated?.startedSinceRestore], ['pve3', null]);
});

test('a start since the restore is known only while the node still lists the restore task', () => {
  const restored = task('vzrestore', 5_000);
  assert.equal(seen([restored, task('vzstart', 4_000)])?.startedSinceRestore, false);
  assert.equal(seen([restored, task('vzstart', 6_000)])?.startedSinceRestore, true);
  assert.equal(seen([])?.startedSinceRestore, null);
});

test('a test start does not count as a start, but any later one does', () => {
  const [restored, first, tested, later] = [
    task('vzrestore', 5_000),
    task('vzstart', 6_000),
    task('vzstart', 7_000),
    task('vzstart', 8_000),
  ];
  const line = withTestStart(formatStandby(LINE), LINE, tested.upid);
  const started = (...tasks: TaskListEntry[]) => seen(tasks, { line })?.startedSinceRestore;
  assert.equal(started(restored, first, tested), false);
  assert.equal(started(tested), false, 'the node lists the test start, but no longer the restore');
  assert.equal(started(restored, first, tested, later), true);
  assert.equal(started(restored, later), true);
});

test('one card with its link up is enough to reach the network', () => {
  assert.equal(seen([], { net0: 'name=eth0,bridge=vmbr0' })?.cutOff, false);
});
