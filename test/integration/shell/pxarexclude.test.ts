/** The search for `.pxarexclude` in a real shell and Perl, with directories or real ext4 images as the volumes. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { parsePxarexclude } from '../../../lib/shell/pxarexclude.ts';
import { scriptOf } from '../../../lib/shell/scripts.ts';
import { folder } from '../../support/inventory/folder.ts';

const LXC = String.raw`
package PVE::LXC;
sub check_running { -e "$ENV{ROOT}/running" }
sub mountpoint_mount {
  my ($mount, $dir) = @_;
  my $path = mountpoint_mount_path($mount);
  my @command = -d $path ? ("cp", "-rT") : ("mount", "-o", -b $path ? "ro" : "ro,loop");
  $mount->{ro} && system(@command, $path, $dir) == 0 or die "cannot mount\n";
}
sub mountpoint_mount_path { $ENV{VOLUME} // "$ENV{ROOT}/$_[0]{volume}" }
package PVE::LXC::Config;
sub lock_config { $_[2]->() }
sub load_config { {} }
sub foreach_volume {
  $_[2]->("rootfs", { type => "volume", volume => "system" });
  $_[2]->("mp0", { type => "volume", volume => "data", backup => 1 });
  $_[2]->("mp1", { type => "volume", volume => "scratch" });
  $_[2]->("mp2", { type => "bind", volume => "share", backup => 1 });
}
1;`;
const PROGRAMS = { uname: 'echo pve1', unshare: 'shift; exec "$@"', umount: 'find "$1" -mindepth 1 -delete' };

/** Returns the file that was found, and the exit code. */
function search(
  t: TestContext,
  files: Readonly<Record<string, string>>,
  volume?: string,
): [string | null, string | undefined] {
  const programs = volume === undefined ? PROGRAMS : { uname: PROGRAMS.uname };
  const root = folder(t, {
    'PVE/LXC.pm': LXC,
    'PVE/Cluster.pm': 'package PVE::Cluster; sub cfs_update {} 1;',
    'PVE/Storage.pm': 'package PVE::Storage; sub config { {} } 1;',
    'system/etc/hostname': 'web',
    ...Object.fromEntries(
      Object.entries(programs).map(([name, text]) => [`bin/${name}`, `#!/bin/sh\n${text}\n`]),
    ),
    ...files,
  });
  for (const name of Object.keys(programs)) chmodSync(join(root, 'bin', name), 0o755);
  const before = readdirSync(root);
  const env = { PATH: `${root}/bin:/usr/bin:/bin`, PERL5LIB: root, ROOT: root, TMPDIR: root, VOLUME: volume };
  const script = scriptOf({ kind: 'find-pxarexclude', vmid: 101 }, 'pve1', '/nonexistent');
  const { stdout } = spawnSync('/bin/sh', ['-c', ...script], { env, encoding: 'utf8' });
  assert.deepEqual(readdirSync(root), before);
  return [parsePxarexclude(stdout), /proxwarden: ended (\d+)\n$/.exec(stdout)?.[1]];
}

test('a file is found in any directory of any volume that is backed up', (t) => {
  assert.deepEqual(search(t, { 'data/my photos/.pxarexclude': '*.raw' }), [
    'mp0:/my photos/.pxarexclude',
    '0',
  ]);
  assert.deepEqual(search(t, { 'system/.pxarexclude': '/srv', 'data/a': '' }), ['rootfs:/.pxarexclude', '0']);
});

test('an empty file excludes nothing, and other mounts are in no backup anyway', (t) => {
  const files = { 'data/.pxarexclude': '', 'scratch/.pxarexclude': '*', 'share/.pxarexclude': '*' };
  assert.deepEqual(search(t, files), [null, '0']);
});

test('the search fails for a running container, and for a volume that cannot be mounted', (t) => {
  for (const files of [{ 'data/a': '', running: '' }, {}]) assert.match(search(t, files)[1] ?? '', /^[1-9]/);
});

const SYSTEM = { PATH: '/usr/bin:/bin:/usr/sbin:/sbin' };
const CAN_MOUNT =
  spawnSync('sh', ['-c', 'unshare --mount test -w "$(losetup -f)" && debugfs -V'], { env: SYSTEM }).status ===
  0;

/**
 * Creates a volume as Proxmox VE does, with multiple-mount protection. `early` has reached its place on the disk, and
 * `late` only the journal, when the power is cut. Without `late`, the volume is unmounted cleanly.
 */
function volumeAfter(t: TestContext, early: string, late?: string): string {
  const cwd = folder(t, { 'tree/etc/hostname': 'web', 'mnt/.keep': '' });
  const script = `(cd tree && ${early}) && mkfs.ext4 -q -O mmp -d tree live.raw 16M && ${
    late === undefined
      ? 'mv live.raw disk.raw'
      : `mount -o loop live.raw mnt && (cd mnt && ${late}) && cp live.raw disk.raw && dumpe2fs -h disk.raw | grep needs_recovery`
  }`;
  execFileSync('unshare', ['--mount', 'sh', '-c', script], { cwd, env: SYSTEM, stdio: 'pipe' });
  return join(cwd, 'disk.raw');
}

/** A writable block device, as a volume of LVM is. */
function deviceOf(t: TestContext, image: string): string {
  const device = execFileSync('losetup', ['--show', '-f', image], { env: SYSTEM, encoding: 'utf8' }).trim();
  t.after(() => execFileSync('losetup', ['-d', device], { env: SYSTEM }));
  return device;
}

const CREATE = 'mkdir srv && echo x > srv/.pxarexclude';
const OTHER = 'echo x > etc/motd && sync etc/motd';

for (const [what, early, late, found] of [
  ['a clean volume', CREATE, undefined, 'rootfs:/srv/.pxarexclude'],
  ['a volume without one after a power cut', 'true', OTHER, null],
  ['a volume after a power cut', CREATE, OTHER, 'rootfs:/srv/.pxarexclude'],
  ['a file that only the journal has', 'true', `${CREATE} && sync srv/.pxarexclude`, 'rootfs:.pxarexclude'],
  [
    'a file whose size only the journal has',
    'touch .pxarexclude',
    'echo x > .pxarexclude && sync .pxarexclude',
    'rootfs:/.pxarexclude',
  ],
] as const)
  test(`${what} is searched without a write`, { skip: !CAN_MOUNT && 'needs root and loop devices' }, (t) => {
    const image = volumeAfter(t, early, late);
    const before = readFileSync(image);
    assert.deepEqual(search(t, {}, image), [found, '0']);
    const device = deviceOf(t, image);
    assert.deepEqual(search(t, {}, device), [found, '0']);
    assert.ok(readFileSync(device).equals(before));
    assert.equal(execFileSync('losetup', ['-j', device], { env: SYSTEM, encoding: 'utf8' }), '');
  });
