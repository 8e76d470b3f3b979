/** The read of an archive in a real shell, with real tar, zstd and gzip. `vma` exists only on a node. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArchiveReading, type ArchiveReading } from '../../../lib/shell/read-archive.ts';
import { scriptOf } from '../../../lib/shell/scripts.ts';
import { folder } from '../../support/inventory/folder.ts';

const PROGRAMS = {
  uname: 'echo pve1',
  pvesm: 'echo "$ROOT/my dump/${2#*/}"',
  // It reads a little, waits while the file `hold` exists, and then looks for the end of the stream.
  vma: `[ "$*" = 'verify -' ] && head -c 1000 >/dev/null && while [ -e "$ROOT/hold" ]; do sleep 0.02; done
[ "$(tail -c 3)" = END ] || { echo 'vma: verify failed - short vma extent' >&2; exit 133; }`,
};
const COMPRESSORS = { '.zst': 'zstd -q --rsyncable', '.gz': 'gzip --rsyncable', '': 'cat' };
const TAR = 'tar cpf - --sparse --numeric-owner -C tree ./etc/vzdump/pct.conf ./data';
const skipWithout = (command: string): { skip: string | false } => ({
  skip: spawnSync('sh', ['-c', `command -v ${command.split(' ')[0]}`]).status !== 0 && `needs ${command}`,
});

function nodeWith(t: TestContext, name: string, create: string) {
  const programs = Object.entries(PROGRAMS).map(
    ([each, text]) => [`bin/${each}`, `#!/bin/sh\n${text}\n`] as const,
  );
  const root = folder(t, {
    ...Object.fromEntries(programs),
    'tree/etc/vzdump/pct.conf': 'hostname: web\n',
    'tree/data': randomBytes(300_000).toString('latin1'),
    'my dump/.keep': '',
  });
  for (const [path] of programs) chmodSync(join(root, path), 0o755);
  const env = { PATH: `${root}/bin:/usr/bin:/bin`, ROOT: root };
  const file = join(root, 'my dump', name);
  writeFileSync(file, execFileSync('sh', ['-c', create], { cwd: root, env }));
  const call = (id: string): string => {
    const script = scriptOf(
      { kind: 'read-archive', volid: `nas:backup/${name}`, id },
      'pve1',
      `${root}/etc/pve`,
    );
    return execFileSync('/bin/sh', ['-c', ...script], { env, encoding: 'utf8' });
  };
  const read = async (id: string, isDone = ({ kind }: ArchiveReading) => kind !== 'running') => {
    for (let polls = 0; polls < 500; polls += 1) {
      const reading = parseArchiveReading(
        call(id)
          .replace(/proxwarden: ended 0\n$/, '')
          .trim(),
      );
      if (isDone(reading)) return reading;
      await sleep(20);
    }
    return assert.fail('the read does not end');
  };
  return { root, file, call, read };
}

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(copy.readUInt8(at) ^ 1, at);
  return copy;
}

for (const [suffix, compress] of Object.entries(COMPRESSORS))
  test(`a .tar${suffix} passes only if it is sound`, skipWithout(compress), async (t) => {
    const { file, read } = nodeWith(t, `vzdump-lxc-101.tar${suffix}`, `${TAR} | ${compress}`);
    const sound = readFileSync(file);
    assert.deepEqual(await read('sound'), { kind: 'ok' });
    const damages = {
      empty: Buffer.alloc(0),
      half: sound.subarray(0, sound.length >> 1),
      // Only a compressor stores a checksum of the data.
      ...(suffix === '' ? {} : { bit: flipped(sound, sound.length >> 1), end: sound.subarray(0, -1) }),
    };
    for (const [id, bytes] of Object.entries(damages)) {
      writeFileSync(file, bytes);
      assert.equal((await read(id)).kind, 'failed', id);
    }
    rmSync(file);
    assert.match(JSON.stringify(await read('missing')), /"failed".*No such file/);
    assert.deepEqual(await read('sound'), { kind: 'ok' }, 'a lost response can be asked for again');
  });

test('a tar that broke off before it was compressed fails', skipWithout('zstd'), async (t) => {
  const { read } = nodeWith(t, 'vzdump-lxc-101.tar.zst', `${TAR} 2>/dev/null | head -c 100000 | zstd -q`);
  assert.match(JSON.stringify(await read('op')), /"failed".*tar: Unexpected EOF/);
});

test("a VM's archive goes through vma, and its read shows progress", skipWithout('zstd'), async (t) => {
  const { root, file, read } = nodeWith(
    t,
    'vzdump-qemu-101.vma.zst',
    '{ cat tree/data; printf END; } | zstd -q',
  );
  writeFileSync(join(root, 'hold'), '');
  await read('sound', (reading) => reading.kind === 'running' && reading.bytes !== null && reading.bytes > 0);
  rmSync(join(root, 'hold'));
  assert.deepEqual(await read('sound'), { kind: 'ok' });
  writeFileSync(file, execFileSync('zstd', ['-qc', join(root, 'tree/data')]));
  assert.deepEqual(await read('short'), { kind: 'failed', why: 'vma: verify failed - short vma extent' });
});

test('a file of another format is not read', (t) => {
  assert.match(nodeWith(t, 'disk.raw', 'echo').call('op'), /not an archive of vzdump\nproxwarden: not begun/);
});
