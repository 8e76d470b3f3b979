/** Runs the boot hold's script in a real sh. hold-marks.test.ts has its search of the backups. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemNode } from '../../../lib/cli/local-node.ts';
import {
  ANSWER_FILE,
  CLEARED_FILE,
  LONE_RECORD,
  MARKER_PREFIX,
} from '../../../lib/model/cluster/boot-hold.ts';
import {
  HOLD_FILE,
  HOLD_FILES,
  HOLD_INSTALLED,
  HOLD_OUTDATED,
  PAIR_VARIABLE,
  SCRIPT_FILE,
} from '../../../lib/model/cluster/hold-files.ts';
import { ALONE, boot, clusterNode, members, STARTALL, THIS_BOOT } from './booting-node.ts';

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

const answer = (guests: string, { at = 1, id = THIS_BOOT, dir = 'var/lib/proxwarden' } = {}): string =>
  `echo '${id}:${at}:${guests}' >'${dir}/${ANSWER_FILE}'`;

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
  [
    'two of three nodes wait for one look',
    { 1: `touch quorate; ${members(1, 0, 1)}`, 20: answer('all') },
    20,
  ],
  ['two of three nodes wait for it only briefly', { 1: `touch quorate; ${members(1, 0, 1)}` }, 76],
  ['they do not wait without ProxWarden', { 1: `touch quorate; ${members(1, 0, 1)}; rm -r var/lib/*` }, 16],
  ['all three nodes do not wait', { 1: `touch quorate; ${members(1, 1, 1)}` }, 16],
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

const releasedHold = (commit: string): string =>
  readFileSync(`test/integration/state/read-back/${commit}/proxwarden-boot-hold.conf`, 'utf8');

for (const [release, commit, isAnswered] of [
  ['0.11.0', '6b7da8f78', false],
  ['0.12.0', 'ce123b2d1', true],
] as const)
  test(`the hold of ${release} counts as outdated, and the program sees what it waits for`, async (t) => {
    const { dir, order, file } = clusterNode(t);
    await order('install-hold');
    writeFileSync(file, releasedHold(commit));
    rmSync(join(dir, 'etc', SCRIPT_FILE));
    const output = `${HOLD_INSTALLED}\n${HOLD_OUTDATED}`;
    assert.deepEqual(
      [systemNode(dir).isHolding(), systemNode(dir).isHolding('markers'), await order('greet')],
      [isAnswered, true, { kind: 'ended', exitCode: 0, output }],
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

test('the program sees that the hold waits for a marker', async (t) => {
  const before = (dir: string): void => assert.equal(systemNode(dir).isHolding('markers'), true);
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
  for (const { name, text } of HOLD_FILES) assert.equal(readFileSync(join(dir, 'etc', name), 'utf8'), text);
  // An empty assignment would clear the list.
  assert.match(readFileSync(file, 'utf8'), /^\[Service\]\nExecStartPre=-\S.*\nExecStopPost=-\S.*\n$/);
  assert.deepEqual([await order('remove-hold'), await order('greet')], [quiet, quiet]);
  assert.deepEqual(
    [HOLD_FILE, SCRIPT_FILE].filter((name) => existsSync(join(dir, 'etc', name))),
    [],
  );
  assert.equal(readFileSync(join(dir, 'bin/systemctl.log'), 'utf8'), 'daemon-reload\n'.repeat(3));
});

for (const [setup, config, expected, configured] of [
  ['one vote each', [1, 1], 2, 2],
  ['lowered votes', [1, 1], 1, 2],
  ['a second vote', [2, 1], 3, 3],
  ['a node without a vote', [1, 0], 1, 1],
] as const)
  test(`a node reads the votes of a cluster with ${setup}`, (t) => {
    const { dir } = clusterNode(t);
    const nodes = config.map((votes) => `  node {\n    name: a\n    quorum_votes: ${votes}\n  }\n`);
    writeFileSync(
      join(dir, 'etc/pve/corosync.conf'),
      `nodelist {\n${nodes.join('')}}\n# expected_votes: 9\n`,
    );
    assert.equal(systemNode(dir).votes(), null);
    mkdirSync(join(dir, 'usr/sbin'), { recursive: true });
    const output = `Expected votes:   ${expected}\nHighest expected: 7\nTotal votes:      1`;
    writeFileSync(join(dir, 'usr/sbin/corosync-quorumtool'), `#!/bin/sh\necho '${output}'\n`, {
      mode: 0o755,
    });
    assert.deepEqual(systemNode(dir).votes(), { expected, configured });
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
