/** Runs the scripts that look up paths and edit a config in a real shell. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { ShellCommand } from '../../../lib/model/runtime.ts';
import { parseHostPaths } from '../../../lib/shell/host-paths.ts';
import { scriptOf } from '../../../lib/shell/scripts.ts';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'pw-paths-')));
const at = (name: string): string => join(root, name);
after(() => rmSync(root, { recursive: true }));

function run(order: ShellCommand, path = '/usr/bin:/bin'): string {
  return execFileSync('sh', ['-c', ...scriptOf(order, hostname().split('.')[0] ?? '', root)], {
    env: { PATH: path },
    encoding: 'utf8',
  });
}

test('tells present, empty and missing paths apart', () => {
  mkdirSync(at('it’s $empty'));
  const paths = ['/dev/null', root, at('it’s $empty'), at('none'), 'none:snippets/hook.sh'];
  assert.deepEqual(
    Object.values(parseHostPaths(paths, run({ kind: 'read-paths', paths }))),
    ['present', 'present', 'empty', 'missing', 'missing'].map((state) => ({ state })),
  );
});

test('follows a link into a subdirectory of an automounted share', () => {
  mkdirSync(at('nas/my films'), { recursive: true });
  symlinkSync(at('nas/my films'), at('link'));
  const findmnt = `#!/bin/sh
case $4 in FSTYPE) echo autofs; echo nfs4 ;; SOURCE) echo systemd-1; echo nas:/media ;; *) echo '${at('nas')}' ;; esac`;
  writeFileSync(at('findmnt'), findmnt, { mode: 0o755 });
  const paths = [at('link')];
  assert.deepEqual(parseHostPaths(paths, run({ kind: 'read-paths', paths }, `${root}:/usr/bin:/bin`)), {
    [at('link')]: { state: 'empty', share: 'nas:/media/my films' },
  });
});

test('a share has one name, however it is mounted', () => {
  for (const [row, share] of [
    ['nfs\tnas:/media/\t/films', 'nas:/media/films'],
    ['nfs4\tnas:/\t', 'nas:/'],
    ['cifs\t//nas/media[/films]\t', '//nas/media/films'],
    ['nfs4\tlocalhost:/media\t', undefined],
    ['autofs\tsystemd-1\t', undefined],
  ])
    assert.equal(parseHostPaths(['/a'], `0\tpresent\t${row}`)['/a']?.share, share);
  assert.deepEqual(parseHostPaths(['/a'], ''), { '/a': { state: 'unresponsive' } });
});

test('edits only the named lines above the snapshots, and only in an unchanged config', () => {
  writeFileSync(at('.members'), '{}');
  for (const snapshots of ['', '[old]\ndev1: /dev/a\n']) {
    const text = `dev1: /dev/a\ndev10: /dev/b\nlxc.mount.entry: /a\\040b a\nlxc.mount.entry: /c c\n${snapshots}`;
    writeFileSync(at('101.conf'), text);
    const sha1 = createHash('sha1').update(text).digest('hex');
    const order: ShellCommand = {
      kind: 'edit-config',
      path: '101.conf',
      sha1,
      remove: ['dev1', 'lxc.mount.entry: /a\\040b a'],
      add: ['mp0: /d', 'mp1: /e'],
    };
    run(order);
    assert.match(run(order), /has changed since it was read/);
    assert.equal(
      readFileSync(at('101.conf'), 'utf8'),
      `dev10: /dev/b\nlxc.mount.entry: /c c\nmp0: /d\nmp1: /e\n${snapshots}`,
    );
  }
});
