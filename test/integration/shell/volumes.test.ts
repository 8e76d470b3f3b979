/** The script that measures thin volumes, and the commands for a new one, in a real shell with stand-ins for LVM and ZFS. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { volumeCommands } from '../../../lib/features/keeper/tell/layout-text.ts';
import { scriptOf } from '../../../lib/shell/scripts.ts';
import { parseSpace, parseThinPool } from '../../../lib/shell/thin-pool.ts';
import { parseVolumeUse } from '../../../lib/shell/volume-use.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

function shellWith(t: TestContext, programs: Readonly<Record<string, string>>) {
  const bin = tempFolder(t);
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return (...args: string[]) =>
    spawnSync('/bin/sh', ['-c', ...args], { env: { PATH: `${bin}:/usr/bin:/bin` }, encoding: 'utf8' });
}

test('active thin volumes and ZFS datasets are measured, and others are left out', (t) => {
  const run = shellWith(t, {
    uname: 'echo pve1',
    lvs: `cat <<END
  twi-aotz-- pve data          151640866816 20.00
  -wi-ao---- pve root           74625056768
  Vwi-aotz-- pve vm-101-disk-0 107374182400 16.00
  Vwi---tz-- pve vm-102-disk-0  34359738368
END`,
    zfs: String.raw`printf 'rpool/data/subvol-103-disk-0\t5000\n'`,
  });
  const { stdout } = run(...scriptOf({ kind: 'read-volume-use' }, 'pve1', '/nonexistent'));
  const { volumes, pools } = parseVolumeUse(stdout);
  assert.deepEqual(
    [Object.fromEntries(volumes), pools],
    [{ 'vm-101-disk-0': 17_179_869_184, 'subvol-103-disk-0': 5000 }, ['pve/data']],
  );
});

test('the commands for a volume keep the archives, also if the mount fails', (t) => {
  for (const mount of ['true', 'false']) {
    const root = tempFolder(t);
    const [path, fstab] = [join(root, 'my archives'), join(root, 'fstab')];
    mkdirSync(join(path, 'dump'), { recursive: true });
    writeFileSync(join(path, 'dump', 'archive'), 'data');
    const run = shellWith(t, { lvcreate: '', 'mkfs.ext4': '', pvesm: '', systemctl: '', mount });
    const commands = volumeCommands({ node: 'pve1', storage: 'proxwarden-pve1', path }, 'pve/data', 80);
    const isDone = run(commands.join('\n').replace('/etc/fstab', fstab)).status === 0;
    assert.deepEqual([isDone, existsSync(`${path}.old`)], [mount === 'true', mount === 'false']);
    assert.equal(readFileSync(join(isDone ? path : `${path}.old`, 'dump', 'archive'), 'utf8'), 'data');
    assert.match(readFileSync(fstab, 'utf8'), /^\/dev\/pve\/proxwarden \S+my\\040archives ext4 \S+ 0 2\n$/);
  }
});

test('the thin pool below a directory is measured after a sync and a discard', (t) => {
  const root = tempFolder(t);
  writeFileSync(
    join(root, 'storage.cfg'),
    'lvmthin: other\n\tthinpool data\n\tvgname ssd\n\nlvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent images\n',
  );
  const poolOf = (device: string): unknown => {
    const run = shellWith(t, {
      uname: 'echo pve1',
      findmnt: `echo '${device}  '`,
      sync: 'echo 25.00 >committed',
      fstrim: 'cp committed percent',
      lvs: String.raw`case $* in *pool_lv*) printf ' -wi-ao 252 1 pve\n Vwi-ao 252 7 pve data\n' ;; *) echo " 400000000000 $(cat percent)" ;; esac`,
    });
    return parseThinPool(run(...scriptOf({ kind: 'read-thin-pool', directory: root }, 'pve1', root)).stdout);
  };
  assert.deepEqual(['252:1', '252:7'].map(poolOf), [
    null,
    { name: 'pve/data', total: 4e11, used: 1e11, storages: ['local-lvm'] },
  ]);
});

test('a file system or a pool is measured alone', (t) => {
  const directory = tempFolder(t);
  const run = shellWith(t, { uname: 'echo pve1', lvs: 'case $* in *pve/data) echo " 4000 25.00" ;; esac' });
  const measure = (at: { directory: string; pool?: string }) =>
    parseSpace(run(...scriptOf({ kind: 'read-space', ...at }, 'pve1', directory)).stdout);
  const { blocks, bsize } = statfsSync(directory);
  assert.equal(measure({ directory })?.total, blocks * bsize);
  assert.deepEqual(
    [{ directory, pool: 'pve/data' }, { directory, pool: 'pve/gone' }, { directory: '/nonexistent' }].map(
      measure,
    ),
    [{ total: 4000, used: 1000 }, null, null],
  );
});

for (const [options, lacksAcls] of [
  ['rw,relatime,xattr,noacl,casesensitive', true],
  ['rw,relatime,xattr,posixacl', undefined],
  ['rw,relatime,errors=remount-ro', undefined],
] as const)
  test(`a file system with ${options} ${lacksAcls === true ? 'lacks' : 'has'} ACLs`, (t) => {
    const directory = tempFolder(t);
    const run = shellWith(t, { uname: 'echo pve1', findmnt: `echo ${options}` });
    const space = parseSpace(run(...scriptOf({ kind: 'read-space', directory }, 'pve1', directory)).stdout);
    assert.deepEqual([space === null, space?.lacksAcls], [false, lacksAcls]);
  });
