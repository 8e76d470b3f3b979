/** Runs the boot hold's script in a real sh. A fake `sleep` counts the seconds and changes the node meanwhile. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { HOLD_FILE, HOLD_INSTALLED } from '../../../lib/model/cluster/boot-hold.ts';
import type { ShellCommand } from '../../../lib/model/runtime.ts';
import { rootShell } from '../../../lib/shell/ssh.ts';
import { scratchFolder } from '../../scratch.ts';

const PROGRAMS = {
  sleep: `n=$(($(cat seconds) + 1)); echo $n >seconds; [ $n -lt 200 ] || kill $PPID; [ ! -e at-$n ] || . ./at-$n`,
  // pmxcfs shows quorum in the mode of a link, which no other file system can.
  ls: `[ -L "$2" ] || exit 2; if [ -e quorate ]; then echo lrwxr-xr-x; else echo lr-xr-xr-x; fi`,
  pgrep: `cat pmxcfs`,
  systemctl: `echo "$@" >>"$(dirname "$0")/systemctl.log"`,
  pct: '',
};

function clusterNode(t: TestContext) {
  const dir = scratchFolder('hold');
  t.after(() => rmSync(dir, { recursive: true }));
  for (const path of ['bin', 'etc/pve/nodes', 'etc/corosync'])
    mkdirSync(join(dir, path), { recursive: true });
  for (const [name, text] of Object.entries(PROGRAMS))
    writeFileSync(join(dir, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  for (const path of ['etc/pve', 'etc/corosync']) writeFileSync(join(dir, path, 'corosync.conf'), '');
  symlinkSync('nodes', join(dir, 'etc/pve/local'));
  writeFileSync(join(dir, 'pmxcfs'), '812 /usr/bin/pmxcfs\n');
  writeFileSync(join(dir, 'seconds'), '0');
  const path = `${join(dir, 'bin')}:/usr/bin:/bin`;
  const order = (kind: Extract<ShellCommand['kind'], 'greet' | `${string}-hold`>) =>
    rootShell(
      { shell: { kind: 'local' }, node: hostname().split('.')[0] ?? '', host: 'localhost', order: { kind } },
      { path, pmxcfs: join(dir, 'etc/pve') },
    );
  return { dir, path, order, file: join(dir, 'etc', HOLD_FILE) };
}

/** Boots with `events`, which are shell commands by second. Returns when the guests start, and the hold's log. */
async function boot(t: TestContext, events: Readonly<Record<number, string>>) {
  const { dir, path, order, file } = clusterNode(t);
  await order('install-hold');
  for (const [second, text] of Object.entries(events)) writeFileSync(join(dir, `at-${second}`), text);
  const [, script = ''] = /^ExecStartPre=-\/bin\/sh -c "([^"\\%]*)"$/m.exec(readFileSync(file, 'utf8')) ?? [];
  const asRun = script.replaceAll('$$', '$').replaceAll('/etc/', 'etc/');
  const log = execFileSync('/bin/sh', ['-c', asRun], { cwd: dir, env: { PATH: path }, encoding: 'utf8' });
  return { second: Number(readFileSync(join(dir, 'seconds'), 'utf8')), log: log.trim().split('\n') };
}

test('guests start after 15 s of quorum, and the log has one line for each reason to wait', async (t) => {
  assert.deepEqual(await boot(t, { 40: 'touch quorate' }), {
    second: 55,
    log: [
      'boot hold: waiting for quorum, configs may be outdated',
      'boot hold: quorate, waiting 15 s for current configs',
      'boot hold: starting guests',
    ],
  });
});

for (const [title, events, second] of [
  ['lost quorum starts the count again', { 1: 'touch quorate', 15: 'rm quorate', 16: 'touch quorate' }, 31],
  ['the hold ends when corosync.conf is removed', { 5: 'rm etc/pve/corosync.conf' }, 5],
  ['the hold ends when pmxcfs runs in local mode', { 7: 'echo 9 pmxcfs -l >pmxcfs' }, 7],
  ['the hold ends when pmxcfs runs with --local', { 7: 'echo 9 pmxcfs -f --local >pmxcfs' }, 7],
  [
    'a restart of pmxcfs does not end the hold',
    { 3: 'mv etc/pve away', 6: 'mv away etc/pve; touch quorate' },
    21,
  ],
] as const)
  test(title, async (t) => assert.equal((await boot(t, events)).second, second));

test('a root shell installs, finds and removes the hold, and the stock ExecStartPre stays', async (t) => {
  const { dir, order, file } = clusterNode(t);
  const quiet = { kind: 'ended', exitCode: 0, output: '' };
  assert.deepEqual(
    [await order('greet'), await order('install-hold'), await order('install-hold')],
    [quiet, quiet, quiet],
  );
  assert.deepEqual(await order('greet'), { ...quiet, output: HOLD_INSTALLED });
  // An empty assignment would clear the list.
  assert.match(readFileSync(file, 'utf8'), /^\[Service\]\nExecStartPre=-\S.*\n$/);
  assert.deepEqual([await order('remove-hold'), await order('greet')], [quiet, quiet]);
  assert.equal(existsSync(file), false);
  assert.equal(readFileSync(join(dir, 'bin/systemctl.log'), 'utf8'), 'daemon-reload\n'.repeat(3));
});
