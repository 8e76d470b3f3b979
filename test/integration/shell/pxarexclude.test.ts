/** The search for `.pxarexclude` in a real shell and Perl, with directories in place of the volumes. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, readdirSync } from 'node:fs';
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
  $mount->{ro} && system("cp", "-rT", "$ENV{ROOT}/$mount->{volume}", $dir) == 0 or die "cannot mount\n";
}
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
): [string | null, string | undefined] {
  const root = folder(t, {
    'PVE/LXC.pm': LXC,
    'PVE/Cluster.pm': 'package PVE::Cluster; sub cfs_update {} 1;',
    'PVE/Storage.pm': 'package PVE::Storage; sub config { {} } 1;',
    'system/etc/hostname': 'web',
    ...Object.fromEntries(
      Object.entries(PROGRAMS).map(([name, text]) => [`bin/${name}`, `#!/bin/sh\n${text}\n`]),
    ),
    ...files,
  });
  for (const name of Object.keys(PROGRAMS)) chmodSync(join(root, 'bin', name), 0o755);
  const before = readdirSync(root);
  const env = { PATH: `${root}/bin:/usr/bin:/bin`, PERL5LIB: root, ROOT: root, TMPDIR: root };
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
