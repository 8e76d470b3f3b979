/** config-keys.json lists the keys of guest configs in Proxmox VE 9.2, with containers' raw lines, and of backup jobs. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as z from 'zod';
import { unverifiedKeys } from '../../../lib/decide/placement/unverified-keys.ts';
import { keyRule } from '../../../lib/model/cluster/config-keys.ts';
import type { GuestKind } from '../../../lib/model/cluster/guest-kind.ts';
import { jobKeyEffect } from '../../../lib/model/cluster/job-keys.ts';
import { configFacts, configFromText } from '../../../lib/pve/replies/parse.ts';

const NAMES = z
  .object({ qemu: z.array(z.string()).min(80), lxc: z.array(z.string()).min(100), job: z.array(z.string()) })
  .parse(JSON.parse(readFileSync('test/integration/contract/config-keys.json', 'utf8')));

function unverified(kind: GuestKind, text: string, restoreVia: 'api' | 'shell' = 'api'): string[] {
  return unverifiedKeys({ restoreVia, acceptLoss: [] }, configFacts(configFromText(text), kind).config).map(
    ({ key }) => key,
  );
}

for (const kind of ['qemu', 'lxc'] as const)
  test(`the table classifies every ${kind} key`, () => {
    const keys = NAMES[kind].map((name) => name.replace('[n]', '12').replace('*', 'some.suffix'));
    assert.deepEqual(
      keys.filter((key) => keyRule(kind, key) === undefined),
      [],
    );
  });

test('the table classifies every key of a backup job', () => {
  const keys = NAMES.job;
  assert.ok(keys.includes('exclude-path'));
  assert.deepEqual(
    keys.filter((key) => jobKeyEffect(key) === undefined),
    [],
  );
});

test('an unknown key is not verified', () => {
  assert.deepEqual(unverified('qemu', 'cores: 2\nnpu0: auto\nrootfs: x'), ['npu0', 'rootfs']);
  assert.deepEqual(unverified('lxc', 'cores: 2\nlxc.time.offset.boot: 1h\nsockets: 1'), [
    'lxc.time.offset.boot',
    'sockets',
  ]);
});

test('a requirement that the API does not show is not verified, for the values that have it', () => {
  const plain = 'vga: std\nserial0: socket\nrng0: source=/dev/urandom\ncpu: host\nnuma0: cpus=0-1';
  const bound =
    'vga: virtio-gl\nserial0: /dev/ttyS0\nrng0: /dev/hwrng\ncpu: custom-a\nnuma0: cpus=0,hostnodes=1';
  assert.deepEqual(unverified('qemu', plain), []);
  assert.deepEqual(unverified('qemu', bound), ['cpu', 'numa0', 'rng0', 'serial0', 'vga']);
});

test('a raw line needs something on the target only if root restores it', () => {
  const text = 'lxc.hook.pre-start: /root/prepare\nlxc.cap.drop: sys_time';
  assert.deepEqual(unverified('lxc', text), []);
  assert.deepEqual(unverified('lxc', text, 'shell'), ['lxc.hook.pre-start']);
});
