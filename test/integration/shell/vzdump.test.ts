/** The script that gives vzdump a local directory, in a real shell with a stand-in for vzdump. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { scriptOf } from '../../../lib/shell/scripts.ts';
import { folder } from '../../support/inventory/folder.ts';
import { eventually } from '../../support/observe/probe-helpers.ts';

/** Leaves a file in its directory, as a killed task does. */
const VZDUMP = `
for tmpdir; do :; done
touch "$tmpdir/data"
{ printf '%s\\n' "$@"; stat -c %a "$tmpdir"; cat "$ROOT"/etc/tmpfiles.d/*; } >"$ROOT/seen"
`;

/** Returns the lines that vzdump has recorded, once the script has removed all its files. */
async function backUp(
  t: TestContext,
  floorBytes: number,
  work: string,
  programs: Readonly<Record<string, string>> = {},
): Promise<{ root: string; seen: string[] }> {
  const root = folder(t, {});
  mkdirSync(join(root, 'bin'));
  for (const [name, text] of Object.entries({ uname: 'echo pve1', vzdump: VZDUMP + work, ...programs }))
    writeFileSync(join(root, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const [directory, rules] = [join(root, 'my disk'), join(root, 'etc/tmpfiles.d')];
  for (const each of [directory, rules]) mkdirSync(each, { recursive: true });
  const order = {
    kind: 'vzdump',
    vmid: 101,
    args: ['--notes-template', 'a $b'],
    directory,
    floorBytes,
  } as const;
  const env = { PATH: `${root}/bin:/usr/bin:/bin`, ROOT: root };
  const { stdout } = spawnSync('/bin/sh', ['-c', ...scriptOf(order, 'pve1', join(root, 'etc/pve'))], {
    env,
    encoding: 'utf8',
  });
  assert.match(stdout, /ended 0\n$/);
  const isClean = (): boolean => [directory, rules].every((each) => readdirSync(each).length === 0);
  await eventually('the files are removed', isClean, 20_000);
  const seen = join(root, 'seen');
  return { root, seen: existsSync(seen) ? readFileSync(seen, 'utf8').trimEnd().split('\n') : [] };
}

test('vzdump gets a directory that others can enter, which is removed afterwards or at the next boot', async (t) => {
  const { root, seen } = await backUp(t, 0, '');
  const tmpdir = seen[4] ?? '';
  assert.ok(tmpdir.startsWith(`${root}/my disk/`), tmpdir);
  const rule = `${root}/etc/tmpfiles.d/${tmpdir.split('/').at(-1)}.conf`;
  assert.deepEqual(seen, [
    '101',
    '--notes-template',
    'a $b',
    '--tmpdir',
    tmpdir,
    '755',
    `R! "${tmpdir}"`,
    `R! "${rule}"`,
  ]);
});

test('a backup that reaches the reserve is interrupted', async (t) => {
  // The disk has exactly the reserve, until vzdump writes. It goes on until the test's files are removed.
  const work = `
trap 'echo interrupted >>"$ROOT/seen"; exit 1' TERM
echo writing >>"$ROOT/seen"
touch "$ROOT/full"
while [ -e "$ROOT/full" ]; do :; done`;
  const { seen } = await backUp(t, 4096, work, {
    stat: `[ "$1" = -f ] || exec /usr/bin/stat "$@"; [ -e "$ROOT/full" ] && echo 4095 || echo 4096`,
    sleep: '',
  });
  assert.deepEqual(seen.slice(-2), ['writing', 'interrupted']);
});
