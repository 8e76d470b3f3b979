/** Runs the boot hold's script in a real sh. A fake `sleep` counts the seconds and changes the node meanwhile. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemNode } from '../../../lib/cli/local-node.ts';
import {
  ANSWER_FILE,
  BOOT_ID,
  CLEARED_FILE,
  HOLD_FILE,
  HOLD_INSTALLED,
  HOLD_OUTDATED,
  HOLD_TEXT,
  PAIR_VARIABLE,
  LONE_RECORD,
  MARKER_PREFIX,
} from '../../../lib/model/cluster/boot-hold.ts';
import type { ShellCommand } from '../../../lib/model/runtime.ts';
import { rootShell } from '../../../lib/shell/ssh.ts';
import { scratchFolder } from '../../scratch.ts';

const THIS_BOOT = '0b1e7c52-9d0a-4c1f-8f6e-3a5d2c7b9e10';
const PROGRAMS = {
  sleep: `n=$(($(cat seconds) + 1)); echo $n >seconds; [ $n -lt 400 ] || kill $PPID; [ ! -e at-$n ] || . ./at-$n`,
  // pmxcfs shows quorum in the mode of a link, which no other file system can.
  ls: `[ -L "$2" ] || exit 2; if [ -e quorate ]; then echo lrwxr-xr-x; else echo lr-xr-xr-x; fi`,
  pgrep: `cat pmxcfs`,
  systemctl: `echo "$@" >>"$(dirname "$0")/systemctl.log"`,
  pct: '',
  pvesh: `echo "$(cat seconds) $*" >>pvesh.log`,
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
    'my state',
    'run',
    'proc/sys/kernel/random',
  ])
    mkdirSync(join(dir, path), { recursive: true });
  for (const [name, text] of Object.entries(PROGRAMS))
    writeFileSync(join(dir, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  for (const path of ['etc/pve', 'etc/corosync']) writeFileSync(join(dir, path, 'corosync.conf'), '');
  symlinkSync('nodes', join(dir, 'etc/pve/local'));
  writeFileSync(join(dir, 'pmxcfs'), '812 /usr/bin/pmxcfs\n');
  writeFileSync(join(dir, 'seconds'), '0');
  writeFileSync(join(dir, 'pvesh.log'), '');
  writeFileSync(join(dir, BOOT_ID), `${THIS_BOOT}\n`);
  writeFileSync(join(dir, 'etc/pve/.members'), '"a": { "online": 1}\n"b": { "online": 1}\n');
  const path = `${join(dir, 'bin')}:/usr/bin:/bin`;
  const order = (kind: Extract<ShellCommand['kind'], 'greet' | `${string}-hold`>) =>
    rootShell(
      { shell: { kind: 'local' }, node: hostname().split('.')[0] ?? '', host: 'localhost', order: { kind } },
      { path, pmxcfs: join(dir, 'etc/pve') },
    );
  return { dir, path, order, file: join(dir, 'etc', HOLD_FILE) };
}

interface BootOptions {
  /** The text of the drop-in; default: the current one. */
  readonly hold?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly before?: (dir: string) => void;
}

/** Boots with `events`, which are shell commands by second. Returns when the guests start, and the hold's log. */
async function boot(
  t: TestContext,
  events: Readonly<Record<number, string>>,
  { hold, env, before }: BootOptions = {},
) {
  const { dir, path, order, file } = clusterNode(t);
  await order('install-hold');
  before?.(dir);
  for (const [second, text] of Object.entries(events)) writeFileSync(join(dir, `at-${second}`), text);
  const [, script = ''] =
    /^ExecStartPre=-\/bin\/sh -c "([^"'\\%]*)"$/m.exec(hold ?? readFileSync(file, 'utf8')) ?? [];
  const asRun = script.replaceAll('$$', '$').replaceAll(/\/(etc|var|run|proc)\//g, '$1/');
  const log = execFileSync('/bin/sh', ['-c', asRun], {
    cwd: dir,
    env: { PATH: path, ...env },
    encoding: 'utf8',
  });
  const read = (name: string): string => readFileSync(join(dir, name), 'utf8').trim();
  return { second: Number(read('seconds')), log: log.trim().split('\n'), started: read('pvesh.log'), dir };
}

test('guests start after 15 s of quorum, and the log has one line for each reason to wait', async (t) => {
  const { second, log } = await boot(t, { 40: 'touch quorate' });
  assert.deepEqual(
    { second, log },
    {
      second: 55,
      log: [
        'boot hold: waiting for quorum, configs may be outdated',
        'boot hold: quorate, waiting 15 s for current configs',
        'boot hold: starting guests',
      ],
    },
  );
});

const members = (...online: number[]): string =>
  `printf '"n": { "id": 1, "online": %s}\\n' ${online.join(' ')} >etc/pve/.members`;
const ALONE = `touch quorate; ${members(1, 0)}`;
const answer = (guests: string, { at = 1, id = THIS_BOOT, dir = 'var/lib/proxwarden' } = {}): string =>
  `echo '${id}:${at}:${guests}' >'${dir}/${ANSWER_FILE}'`;
const STARTALL = '--nooutput create /nodes/localhost/startall --vms 999999999,';

for (const [title, events, second] of [
  ['a node without a majority of the nodes waits for the answer', { 1: ALONE, 40: answer('all') }, 40],
  ['an early answer does not shorten the wait for current configs', { 1: ALONE, 2: answer('all') }, 16],
  ['without an answer, the guests start three minutes after quorum', { 50: ALONE }, 230],
  ['they also start if ProxWarden dies after an answer', { 1: ALONE, 100: answer('') }, 280],
  [
    'each new answer extends the wait',
    { 1: ALONE, 100: answer(''), 200: answer('', { at: 2 }), 370: answer('all') },
    370,
  ],
  ['an answer from an earlier boot does not count', { 1: `${ALONE}; ${answer('all', { id: 'f00d' })}` }, 181],
  ['a node that joins ends the wait, 15 s later', { 1: ALONE, 60: members(1, 1) }, 75],
  [
    'a node that joins in the first 15 s has time to bring its configs',
    { 1: `${ALONE}; ${answer('all')}`, 14: members(1, 1) },
    29,
  ],
  ['two of three nodes need no answer', { 1: `touch quorate; ${members(1, 0, 1)}` }, 16],
  ['two of four nodes need one', { 1: `touch quorate; ${members(1, 0, 1, 0)}`, 30: answer('all') }, 30],
  ['root can end the wait', { 1: ALONE, 30: `touch .${CLEARED_FILE}` }, 30],
] as const)
  test(title, async (t) => assert.equal((await boot(t, events)).second, second));

test('the guests that an answer lists start once, and an empty list starts none', async (t) => {
  const events = {
    1: ALONE,
    20: answer(''),
    30: answer('102,104'),
    40: answer('102,104', { at: 2 }),
    50: answer('all'),
  };
  assert.equal((await boot(t, events)).started, `30 ${STARTALL}102,104`);
});

test('an answer cannot pass options or commands to root', async (t) => {
  const events = { 1: ALONE, 20: answer('1 --force 1;$(touch run/x) *'), 30: answer('all') };
  const { started, dir } = await boot(t, events);
  assert.deepEqual([started, existsSync(join(dir, 'run/x'))], [`20 ${STARTALL}1force1touchrunx`, false]);
});

test("an interrupted backup's lock is removed before any answer", async (t) => {
  const before = (dir: string): void => {
    mkdirSync(join(dir, 'etc/pve/nodes/lxc'));
    writeFileSync(join(dir, 'etc/pve/nodes/lxc/101.conf'), 'onboot: 1\nlock: backup\n');
  };
  assert.equal((await boot(t, { 1: ALONE, 30: answer('all') }, { before })).started, `16 ${STARTALL}`);
});

test('a stand-alone node waits only in a mutual pair, for the answer that its instance writes', async (t) => {
  const before = (dir: string): void => {
    for (const name of ['corosync.conf', '.members']) rmSync(join(dir, 'etc/pve', name));
  };
  const env = { [PAIR_VARIABLE]: 'my state' };
  const answered = (dir: string): void => {
    before(dir);
    systemNode(dir).answerHold(join(dir, 'my state'), 'all');
  };
  const boots = [
    await boot(t, {}, { before }),
    await boot(t, {}, { before, env }),
    await boot(t, { 30: answer('all', { dir: 'my state' }) }, { before, env }),
    await boot(t, {}, { before: answered, env }),
  ];
  assert.deepEqual(
    boots.map(({ second }) => second),
    [0, 180, 30, 0],
  );
});

test('the hold reads the list that the program writes, and the program sees its end', async (t) => {
  const before = (dir: string): void => {
    assert.equal(systemNode(dir).isHolding(), true);
    systemNode(dir).answerHold(join(dir, 'var/lib/proxwarden'), { vmids: [102, 104], at: 1.5 });
  };
  const { started, dir } = await boot(t, { 1: ALONE }, { before });
  assert.deepEqual([started, systemNode(dir).isHolding()], [`16 ${STARTALL}102,104`, false]);
});

test('a hold without the boot rule is not answered, starts its guests as before, and counts as outdated', async (t) => {
  const hold = readFileSync('test/integration/state/read-back/6b7da8f78/proxwarden-boot-hold.conf', 'utf8');
  assert.equal((await boot(t, { 1: ALONE }, { hold })).second, 16);
  const { dir, order, file } = clusterNode(t);
  await order('install-hold');
  writeFileSync(file, hold);
  const output = `${HOLD_INSTALLED}\n${HOLD_OUTDATED}`;
  assert.deepEqual(
    [systemNode(dir).isHolding(), await order('greet')],
    [false, { kind: 'ended', exitCode: 0, output }],
  );
});

const MARKER = `.${MARKER_PREFIX}${hostname().split('.')[0] ?? ''}`;
const member = (name: string, online: number): string =>
  `echo '  "${name}": { "id": 2, "online": ${online}, "ip": "10.0.0.12"}' >etc/pve/.members`;
const MARKED = `touch quorate .${LONE_RECORD}; printf peer >${MARKER}; ${member('peer', 1)}`;

for (const [title, events, second] of [
  ['a marker holds until the peer removes it', { 1: MARKED, 90: `rm ${MARKER}` }, 90],
  [
    'a marker does not hold while the peer is offline',
    { 1: MARKED, 2: `${member('peer', 0)}; ${answer('all')}` },
    17,
  ],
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

for (const release of ['0.11.0', 'this release'])
  test(`the hold of ${release} waits for a marker, and the program sees that`, async (t) => {
    const older = 'test/integration/state/read-back/6b7da8f78/proxwarden-boot-hold.conf';
    const hold = release === '0.11.0' ? readFileSync(older, 'utf8') : HOLD_TEXT;
    const before = (dir: string): void => {
      writeFileSync(join(dir, 'etc', HOLD_FILE), hold);
      assert.equal(systemNode(dir).isHolding('markers'), true);
    };
    assert.equal((await boot(t, { 1: MARKED, 30: `rm ${MARKER}` }, { before })).second, 30);
  });

test('a hold that was installed on a running node does not count as waiting', async (t) => {
  const { dir, order } = clusterNode(t);
  await order('install-hold');
  mkdirSync(join(dir, 'usr/bin'), { recursive: true });
  const isHolding = (state: string): boolean => {
    writeFileSync(join(dir, 'usr/bin/systemctl'), `#!/bin/sh\necho ${state}\n`, { mode: 0o755 });
    return systemNode(dir).isHolding();
  };
  assert.deepEqual(['inactive', 'activating', 'active', 'failed'].map(isHolding), [true, true, false, false]);
});

test('a shutdown during the hold shuts the guests down, and a later one leaves that to the unit', async (t) => {
  const { dir, path, order, file } = clusterNode(t);
  await order('install-hold');
  const [, script = ''] = /^ExecStopPost=-\/bin\/sh -c "(.*)"$/m.exec(readFileSync(file, 'utf8')) ?? [];
  for (const before of ['', `touch .${CLEARED_FILE};`])
    execFileSync('/bin/sh', ['-c', before + script.replace('/run/', 'run/')], {
      cwd: dir,
      env: { PATH: path },
    });
  assert.match(readFileSync(join(dir, 'pvesh.log'), 'utf8'), /^.*localhost\/stopall\n$/);
});

test('a root shell installs, finds and removes the hold, and the stock ExecStartPre stays', async (t) => {
  const { dir, order, file } = clusterNode(t);
  const quiet = { kind: 'ended', exitCode: 0, output: '' };
  assert.deepEqual(
    [await order('greet'), await order('install-hold'), await order('install-hold')],
    [quiet, quiet, quiet],
  );
  assert.deepEqual(await order('greet'), { ...quiet, output: HOLD_INSTALLED });
  // An empty assignment would clear the list.
  assert.match(readFileSync(file, 'utf8'), /^\[Service\]\nExecStartPre=-\S.*\nExecStopPost=-\S.*\n$/);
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
