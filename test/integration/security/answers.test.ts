/** Tests Proxmox VE responses with hostile content from an API, a storage or a guest. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { path } from '../../../lib/pve/calls.ts';
import { configFromText } from '../../../lib/pve/replies/parse.ts';
import * as schemas from '../../../lib/pve/replies/schemas.ts';
import { createdArchive } from '../../../lib/pve/task.ts';

test('a backup with an invalid volid is ignored, and does not hide the others', () => {
  const good = 'nas:backup/vzdump-lxc-101-2026_11_22-09_00_00.tar.zst';
  const bad = [
    'nas:backup/../x.tar',
    'nas:a\nb',
    'nas:a b',
    'nas:a\u001b[2J',
    'nas:\u202Ea',
    '..:x',
    'x',
    `nas:${'x'.repeat(2000)}`,
  ];
  const read = schemas.ContentReply.parse([...bad, good].map((volid) => ({ volid, ctime: 1, size: 1 })));
  assert.deepEqual(
    read.map(({ volid }) => volid),
    [good],
  );
});

test('a response with path traversal in a name or with an invalid UPID is refused', () => {
  const node = { type: 'node', online: 1, local: 1 };
  for (const name of ['..', '.', '', 'a/b', 'a\nb', 'constructor', 'toString', '-x'])
    assert.equal(schemas.ClusterStatusReply.safeParse([{ ...node, name }]).success, false, name);
  assert.equal(schemas.ClusterStatusReply.safeParse([{ ...node, name: 'pve1' }]).success, true);
  for (const upid of [
    'UPID:',
    'UPID:../x:1',
    'UPID:pve1:0000022B:00043D51:6B034DAF:vzdump:101:root@pam:\n',
    'OK',
  ])
    assert.equal(schemas.UpidReply.safeParse(upid).success, false, upid);
});

test('a path segment cannot escape its path, and no request is sent', () => {
  for (const part of ['..', '.', ''])
    assert.throws(() => path('nodes', part, 'lxc'), /the request was not sent/);
  assert.equal(path('nodes', 'a/../b'), '/nodes/a%2F..%2Fb');
});

test('a backup config with a very long run of spaces is parsed quickly', () => {
  const before = process.cpuUsage();
  configFromText(`hostname: ${' '.repeat(200_000)}x\nlxc.a: ${' '.repeat(200_000)}x`);
  const { user } = process.cpuUsage(before);
  assert.ok(user < 2_000_000, `${user / 1000} ms`);
  assert.equal(schemas.ExtractedConfigReply.safeParse('x'.repeat(1024 * 1024)).success, false);
});

test('a guest file named like a log line is not mistaken for the backup name', () => {
  const log = [
    "INFO: creating vzdump archive '/mnt/pve/nas/dump/vzdump-lxc-101-2026_11_22-09_00_00.tar.zst'",
    "INFO: tar: ./creating vzdump archive 'old.tar.zst': file changed as we read it",
  ];
  assert.equal(createdArchive(log, 'nas'), 'nas:backup/vzdump-lxc-101-2026_11_22-09_00_00.tar.zst');
});
