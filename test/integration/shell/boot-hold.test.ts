/** Runs the boot hold's script in a real sh. A fake `sleep` counts the seconds and changes the node meanwhile. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemNode } from '../../../lib/cli/local-node.ts';
import {
  HOLD_FILE,
  HOLD_INSTALLED,
  LONE_RECORD,
  MARKER_PREFIX,
} from '../../../lib/model/cluster/boot-hold.ts';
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
  for (const path of [
    'bin',
    'etc/pve/nodes',
    'etc/corosync',
    'etc/pve/proxwarden',
    'var/lib/proxwarden/record',
  ])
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
  const asRun = script.replaceAll('$$', '$').replaceAll(/\/(etc|var)\//g, '$1/');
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

const MARKER = `.${MARKER_PREFIX}${hostname().split('.')[0] ?? ''}`;
const member = (name: string, online: number): string =>
  `echo '  "${name}": { "id": 2, "online": ${online}, "ip": "10.0.0.12"}' >etc/pve/.members`;
const MARKED = `touch quorate .${LONE_RECORD}; printf peer >${MARKER}; ${member('peer', 1)}`;

for (const [title, events, second] of [
  ['a marker holds until the peer removes it', { 1: MARKED, 90: `rm ${MARKER}` }, 90],
  ['a marker does not hold while the peer is offline', { 1: MARKED, 2: member('peer', 0) }, 16],
  ['a marker does not hold for another node', { 1: MARKED, 2: member('new-peer', 1) }, 16],
  ['a marker does not hold after an uninstall', { 1: MARKED, 40: `rm .${LONE_RECORD}` }, 40],
  [
    'a node without a record removes markers',
    { 1: `${MARKED}; rm .${LONE_RECORD}`, 5: `touch .${LONE_RECORD}` },
    16,
  ],
  ["the peer's marker does not hold", { 1: `${MARKED}; mv ${MARKER} .${MARKER_PREFIX}peer` }, 16],
  [
    'a peer that leaves and joins again does not end the wait',
    { 1: MARKED, 30: `rm quorate; ${member('peer', 0)}`, 40: MARKED, 70: `rm ${MARKER}` },
    70,
  ],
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
  assert.equal(systemNode(dir).hasCurrentHold(), true);
  // An empty assignment would clear the list.
  assert.match(readFileSync(file, 'utf8'), /^\[Service\]\nExecStartPre=-\S.*\n$/);
  assert.deepEqual([await order('remove-hold'), await order('greet')], [quiet, quiet]);
  assert.equal(existsSync(file), false);
  assert.equal(readFileSync(join(dir, 'bin/systemctl.log'), 'utf8'), 'daemon-reload\n'.repeat(3));
});

test('a node reads its configs, also in the gap of a rename, and its running guests and volumes', async (t) => {
  const { dir } = clusterNode(t);
  const files = {
    'etc/pve/nodes/a/lxc/101.conf.tmp.7': 'renamed',
    'etc/pve/nodes/a/lxc/.fuse_hidden01': 'replaced',
    'etc/pve/nodes/b/qemu-server/201.conf': 'vm',
    'etc/pve/nodes/b/qemu-server/202.conf.tmp.7': 'abandoned',
    'sys/class/net/tap201i0': '',
    'sys/class/net/fwbr202i0': '',
    'usr/sbin/pvesm': '#!/bin/sh\n[ "$2" = local ] && printf "Volid Size\\nlocal:vm-$4-disk-0 8\\n"',
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(join(dir, path, '..'), { recursive: true });
    writeFileSync(join(dir, path), text, { mode: 0o755 });
  }
  const node = systemNode(dir);
  assert.deepEqual(node.readConfigs(), {
    'corosync.conf': '',
    'nodes/a/lxc/101.conf': 'renamed',
    'nodes/b/qemu-server/201.conf': 'vm',
  });
  assert.deepEqual(node.runningVmids(), [201]);
  assert.deepEqual(
    [await node.volumesOf('local', 201), await node.volumesOf('gone', 201)],
    [['local:vm-201-disk-0'], null],
  );
});
