/** Runs the built `install` and `uninstall` as root on a node of a mutual pair, which has its own /etc and no network. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { HOLD_FILE, HOLD_FILES, PAIR_FILE } from '../../lib/model/cluster/hold-files.ts';
import { tokenSecret } from '../secrets.ts';
import { COMMAND } from '../support/e2e/stage.ts';
import { tempFolder } from '../support/observe/probe-helpers.ts';

const SPACES = ['--mount', '--uts', '--net'];
const NEEDS =
  process.getuid?.() === 0 && spawnSync('unshare', [...SPACES, 'true']).status === 0
    ? {}
    : { skip: 'needs root that may unshare mounts, the host name and the network' };

/** Arguments: the node's name, the test's directory, Node.js, and the words of the command. */
const ENTER = `set -e
hostname "$1"
mount --bind "$2" /mnt
mount --bind "$(dirname "$3")/.." /mnt/node
shift 3
mount --bind /mnt/lib /var/lib
mount -t tmpfs none /usr/local/bin
mount -t tmpfs none /run
mkdir -p /run/systemd/system
mount --bind /mnt/etc /etc
cd /
PATH=/mnt/bin:$PATH exec /mnt/node/bin/node /mnt/dist/proxwarden.js "$@"`;

const nodeFile = (own: string, other: string, vmid: number): string => `
cluster: ${own}
api: { endpoints: ['https://127.0.0.${vmid}:8006'], token: file:/etc/proxwarden/token }
nodes: { ${own}: { fence: [manual] } }
defaults: { nodes: [${other}/${other}, ${own}], backup: { storage: nas }, failover: { restoreStorage: local } }
guests: { ct${vmid}: { vmid: ${vmid}, checks: [tcp: '127.0.0.${vmid}:80'] } }
`;
const FILES = {
  'etc/passwd': 'root:x:0:0::/root:/bin/sh\nwarden:x:990:990::/:/bin/false\n',
  'etc/group': 'root:x:0:\nwarden:x:990:\n',
  'etc/pve/.members': '{}',
  'etc/proxwarden/inventory/pve1.yaml': `${nodeFile('pve1', 'pve2', 101)}pair: { nodes: [pve1, pve2], mutual: true }\n`,
  'etc/proxwarden/inventory/pve2.yaml': nodeFile('pve2', 'pve1', 102),
  // No service runs here, so `install` ends with that failure instead of waiting for a poll.
  'bin/systemctl': '#!/bin/sh\necho "$*" >>/mnt/asked\necho failed\n',
  'bin/journalctl': '#!/bin/sh\n',
  'bin/runuser': '#!/bin/sh\n',
};
const OLDER_HOLD = 'test/integration/state/read-back/6b7da8f78/proxwarden-boot-hold.conf';
const PAIR_LINE = /^Environment="?PROXWARDEN_PAIR_STATE=\/var\/lib\/proxwarden"?$/m;

function machine(t: TestContext, name: string) {
  const dir = tempFolder(t);
  chmodSync(dir, 0o755);
  for (const path of ['lib', 'node', 'etc/systemd/system']) mkdirSync(join(dir, path), { recursive: true });
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text, { mode: path.startsWith('bin/') ? 0o755 : 0o644 });
  }
  writeFileSync(join(dir, 'etc/proxwarden/token'), `pw@pve!a=${tokenSecret()}\n`, { mode: 0o600 });
  cpSync(dirname(COMMAND), join(dir, 'dist'), { recursive: true, dereference: true });
  const run = (line: string): string => {
    const words = [...SPACES, 'sh', '-c', ENTER, 'sh', name, dir, process.execPath, ...line.split(' ')];
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
    const { stdout, stderr } = spawnSync('unshare', words, { env, encoding: 'utf8', timeout: 60_000 });
    return stdout + stderr;
  };
  const install = (user: string): void =>
    assert.match(
      run(
        `install --systemd --user ${user} --inventory /etc/proxwarden/inventory --state /var/lib/proxwarden`,
      ),
      /the service is installed, but failed before its first poll/,
    );
  const [hold, pair] = [join(dir, 'etc', HOLD_FILE), join(dir, 'etc', PAIR_FILE)];
  const assertHolds = (): void => {
    for (const file of HOLD_FILES) assert.equal(readFileSync(join(dir, 'etc', file.name), 'utf8'), file.text);
    assert.match(readFileSync(pair, 'utf8'), PAIR_LINE);
    assert.deepEqual([statSync(hold).uid, statSync(pair).uid], [0, 0]);
  };
  return { dir, run, install, hold, assertHolds };
}

for (const [node, user] of [
  ['pve1', 'root'],
  ['pve2', 'warden'],
] as const)
  test(
    `${node} gets its hold from \`install\` and from an upgrade, with a service of ${user}`,
    NEEDS,
    (t) => {
      const { dir, run, install, hold, assertHolds } = machine(t, node);
      install(user);
      assertHolds();
      // 0.11.0 has installed no hold on a stand-alone node.
      for (const path of [dirname(hold), join(dir, 'asked')]) rmSync(path, { recursive: true });
      assert.match(run('install --refresh'), /updated .*proxwarden-pair\.conf/);
      assertHolds();
      assert.equal(readFileSync(join(dir, 'asked'), 'utf8'), 'daemon-reload\n');
      assert.match(run('uninstall --force --yes'), /Removed the boot hold/);
      assert.equal(existsSync(hold), false);
    },
  );

test('`install` and an upgrade replace a hold of 0.11.0, which would not wait in a pair', NEEDS, (t) => {
  const { run, install, hold, assertHolds } = machine(t, 'pve1');
  for (const command of [() => install('warden'), () => run('install --refresh')]) {
    rmSync(dirname(hold), { recursive: true, force: true });
    cpSync(OLDER_HOLD, hold);
    command();
    assertHolds();
  }
});

test('a third host gets no hold', NEEDS, (t) => {
  const { run, install, hold } = machine(t, 'pve3');
  install('warden');
  run('install --refresh');
  assert.equal(existsSync(dirname(hold)), false);
});
