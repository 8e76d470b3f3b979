/** The space that a restore is known to need, and what is refused because of it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  requiredDiskBytes,
  type RestoreContent,
  freedDiskBytes,
} from '../../../../lib/decide/placement/disk-space.ts';
import { accountOf, floorFor, stopLevel } from '../../../../lib/decide/space/account.ts';
import type { StorageView } from '../../../../lib/model/cluster/storage.ts';
import { configFacts, configFromText } from '../../../../lib/pve/replies/parse.ts';

const GIB = 1024 ** 3;
const FILE = { volid: 'nas:backup/vzdump-lxc-101-2026_11_22-08_00_00.tar.zst', size: 3 * GIB };
const PBS = { volid: 'pbs:backup/ct/101/2026-11-22T08:00:00Z', size: 20 * GIB };

const THIN = 'rootfs: local-lvm:vm-101-disk-0,size=100G';
const ZFS = 'rootfs: tank:subvol-101-disk-0,size=10G';
const DATA = `${THIN}\nmp0: local-lvm:vm-101-disk-1,mp=/data,backup=1,size=50G`;
const VM = 'scsi0: local-lvm:vm-101-disk-0,size=100G\nscsi1: local-lvm:vm-101-disk-1,backup=0,size=500G';

interface Row {
  readonly config: string;
  readonly backup?: RestoreContent['backup'];
  /** GiB; default 8. */
  readonly used?: number | null;
  readonly lastArchive?: number;
  readonly storage?: Partial<StorageView>;
  readonly mountStorage?: Record<string, string>;
}

const PASSED = `${VM}\nscsi2: /dev/disk/by-id/ata-DATA,size=40G`;

/** A container's need includes 2.5 % of its disks' sizes wherever they get a file system of their own. */
const NEEDS: readonly (readonly [title: string, row: Row, gib: number])[] = [
  [
    'the unpacked size of compressed data',
    { config: ZFS, backup: { ...FILE, unpackedBytes: 9 * GIB } },
    9.25,
  ],
  ['a whole passed-through disk, before the backup exists', { config: PASSED }, 40],
  ['a whole passed-through disk on a backup server', { config: PASSED, backup: PBS }, 40],
  ['the archive that contains a passed-through disk', { config: PASSED, backup: FILE }, 3],
  ['the recorded use, not the compressed archive', { config: THIN, backup: FILE }, 10.5],
  ['the archive, if no use is recorded', { config: THIN, backup: FILE, used: null }, 5.5],
  ['the recorded use, before the backup exists', { config: THIN }, 10.5],
  ['only the overhead of ext4, if only the nominal size is known', { config: THIN, used: null }, 2.5],
  ['the size on a backup server, if no use is recorded', { config: THIN, backup: PBS, used: null }, 22.5],
  ['the recorded use, where sparse files inflate that size', { config: THIN, backup: PBS }, 10.5],
  [
    'no more than the backup contains, if the guest has grown since',
    { config: THIN, backup: PBS, used: 90 },
    22.5,
  ],
  ['the size on a backup server, which includes mount points', { config: DATA, backup: PBS }, 23.75],
  ['the uncompressed size of data from ZFS', { config: ZFS, backup: PBS }, 20.25],
  ['its compressed size on ZFS', { config: ZFS, backup: PBS, storage: { type: 'zfspool' } }, 8],
  [
    'only the root disk, if mount points go elsewhere',
    { config: DATA, backup: PBS, mountStorage: { mp0: 'big' } },
    10.5,
  ],
  [
    'not the use of the node, for a directory without a size',
    { config: 'rootfs: local:101/subvol-101-disk-0.subvol,size=0T', backup: FILE, used: 500 },
    3,
  ],
  ['all volumes in full on plain LVM', { config: DATA, backup: FILE, storage: { type: 'lvm' } }, 150],
  ["a VM's data, by the log of its last backup", { config: VM, backup: FILE }, 8],
  [
    'only its archive on ZFS, which compresses',
    { config: VM, backup: FILE, storage: { type: 'zfspool' } },
    3,
  ],
  [
    "a VM's last archive on ZFS, before the backup exists",
    { config: VM, lastArchive: 3 * GIB, storage: { type: 'zfspool' } },
    3,
  ],
  ['the last archive of a container with mount points', { config: DATA, lastArchive: 30 * GIB }, 33.75],
  [
    'not the last archive of a disk that has been emptied since',
    { config: THIN, lastArchive: 30 * GIB },
    10.5,
  ],
  ["a VM's archive", { config: VM, backup: FILE, used: null }, 3],
  ["not a VM's size on a backup server, which is nominal", { config: VM, backup: PBS, used: null }, 0],
  [
    "a VM's saved disks in full on ZFS without sparse",
    { config: VM, backup: FILE, storage: { reservesVmDisks: true } },
    100,
  ],
  ["not a container's size there", { config: THIN, backup: FILE, storage: { reservesVmDisks: true } }, 10.5],
];

for (const [
  title,
  { config, backup = null, used = 8, lastArchive, storage, mountStorage = {} },
  gib,
] of NEEDS)
  test(`a restore needs ${title}`, () => {
    const pool = {
      storage: 'pool',
      node: 'pve2',
      active: true,
      shared: false,
      content: [],
      total: 200 * GIB,
      used: 0,
    };
    const need = requiredDiskBytes(
      { ...pool, type: 'lvmthin', ...storage },
      { restoreStorage: 'pool', mountStorage },
      configFacts(configFromText(config), config.startsWith(VM) ? 'qemu' : 'lxc').config,
      { backup, lastArchive, rootUsed: used === null ? null : used * GIB },
    );
    assert.equal(need / GIB, gib);
  });

test('a restore that was admitted is not stopped unless it writes more than was known', () => {
  for (const total of [GIB / 2, 20 * GIB, 4000 * GIB]) {
    const pool = accountOf({ type: 'lvmthin', total, used: 0 });
    const [stop, reserve] = [stopLevel(pool), floorFor(pool, 'restore')];
    assert.ok(0 < stop && stop < reserve);
    assert.ok(reserve <= Math.min(total / 10, 3 * GIB));
  }
});

test('an old copy frees what it has used, and a disk without a measure up to its size', () => {
  const freed = (config: string, used: number | null, type = 'lvmthin'): number[] => {
    const isVm = config === VM;
    const { mounts } = configFacts(configFromText(config), isVm ? 'qemu' : 'lxc').config;
    const pool = {
      storage: 'local-lvm',
      node: 'pve1',
      active: true,
      shared: false,
      content: [],
      total: 0,
      used: 0,
      type,
    };
    const { least, most } = freedDiskBytes(pool, mounts, { isVm, used: used && used * GIB });
    return [least / GIB, most / GIB];
  };
  assert.deepEqual(freed(THIN, 8), [10.5, 10.5]);
  assert.deepEqual(freed(THIN, null), [0, 100]);
  assert.deepEqual(freed(DATA, 8), [10.5, 60.5]);
  assert.deepEqual(freed(DATA, 8, 'lvm'), [150, 150]);
  assert.deepEqual(freed(VM, 8), [8, 8]);
  assert.deepEqual(freed(ZFS, 8), [0, 0]);
});
