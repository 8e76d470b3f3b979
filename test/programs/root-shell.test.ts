/** Tests the root shell against a real sshd on loopback, with dedicated keys and host keys. */

import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdtempSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { hostname, tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { QDEVICE_STOPPED_MARKER } from '../../lib/model/cluster/two-node.ts';
import type { ShellCommand, ShellRequest, ShellResult } from '../../lib/model/runtime.ts';
import { parseHostPaths } from '../../lib/shell/host-paths.ts';
import { rootShell } from '../../lib/shell/ssh.ts';
import { Bench, WORLD } from '../support/lab/world.ts';

const SSHD = ['/usr/sbin/sshd', '/usr/local/sbin/sshd'].find((path) => existsSync(path));
// If sshd runs as another user than root, it accepts only that user, which is enough here; CI installs it.
const SKIP = SSHD === undefined && process.env['CI'] === undefined ? 'there is no sshd here' : false;

/** A fake pct. It records how it was called, and behaves as the file `behave` specifies. */
const PCT = `#!/bin/sh
here=$(dirname "$0")
printf '%s\\n' "$@" >"$here/called"
env >"$here/env"
case $(cat "$here/behave" 2>/dev/null) in
  slow) sleep 2.6; echo late >"$here/done" ;;
  refuses) echo "CT 1101 already exists on node 'pve2'" >&2; exit 255 ;;
  *) echo 'extracting archive'; exit 0 ;;
esac
`;

const RESTORE: ShellCommand = { kind: 'pct', args: ['restore', '1101', 'nas:a'], paths: [] };

describe('a root shell over ssh', { skip: SKIP }, () => {
  const dir = mkdtempSync(join(tmpdir(), 'pw-sshd-'));
  const file = (name: string): string => join(dir, name);
  const bin = file('bin');
  let port = 0;
  let daemon: ChildProcess | undefined;

  const read = (name: string): string => readFileSync(join(bin, name), 'utf8');
  const keygen = (name: string): void =>
    void execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', file(name)]);
  const publicKey = (name: string): string => readFileSync(file(`${name}.pub`), 'utf8').trim();
  const program = (name: string, text: string): void => {
    writeFileSync(join(bin, name), text);
    chmodSync(join(bin, name), 0o755);
  };

  before(async () => {
    mkdirSync(bin);
    for (const name of ['host', 'other-host', 'user', 'stranger']) keygen(name);
    port = await freePort();
    writeFileSync(file('authorized'), `${publicKey('user')}\n`);
    writeFileSync(file('known'), `[127.0.0.1]:${port} ${publicKey('host')}\n`);
    writeFileSync(file('known-wrong'), `[127.0.0.1]:${port} ${publicKey('other-host')}\n`);
    writeFileSync(file('known-none'), '');
    writeFileSync(file('bashrc'), '');
    writeFileSync(
      file('config'),
      [
        `ListenAddress 127.0.0.1:${port}`,
        `HostKey ${file('host')}`,
        `AuthorizedKeysFile ${file('authorized')}`,
        'StrictModes no',
        'PasswordAuthentication no',
        'KbdInteractiveAuthentication no',
        'UsePAM no',
        'PermitRootLogin yes',
        'PidFile none',
        `ForceCommand . ${file('bashrc')}; eval "$SSH_ORIGINAL_COMMAND"`,
        `SetEnv PATH=${bin}:/usr/bin:/bin`,
      ].join('\n'),
    );
    program('uname', '#!/bin/sh\necho pve2.home.example\n');
    if (SSHD === undefined) throw new Error('CI must have an sshd: apt-get install openssh-server');
    if (userInfo().uid === 0) mkdirSync('/run/sshd', { recursive: true, mode: 0o755 });
    daemon = spawn(SSHD, ['-D', '-e', '-f', file('config')], { stdio: 'ignore' });
    await answering(port);
  });
  after(() => {
    daemon?.kill();
    rmSync(dir, { recursive: true, force: true });
  });

  function call(
    patch: Partial<ShellRequest> & { key?: string; known?: string; port?: number } = {},
  ): Promise<ShellResult> {
    const { key = 'user', known = 'known', port: at = port, ...rest } = patch;
    return rootShell(
      {
        shell: { kind: 'ssh', user: userInfo().username, port: at, key: file(key), knownHosts: file(known) },
        node: 'pve2',
        host: '127.0.0.1',
        order: RESTORE,
        ...rest,
      },
      { path: '/usr/bin:/bin', pmxcfs: file('pve') },
    );
  }
  function behaves(how: string): void {
    program('pct', PCT);
    writeFileSync(join(bin, 'behave'), how);
    for (const name of ['called', 'done', 'env']) rmSync(join(bin, name), { force: true });
  }
  const untouched = (): void => assert.equal(existsSync(join(bin, 'called')), false, 'pct was run');

  test('runs pct with every argument unchanged', async () => {
    behaves('');
    const args = ['restore', '1101', 'a\'b $HOME `id` \\ "x"', '', '--description', 'two\nlines; ü'];
    const result = await call({ order: { kind: 'pct', args, paths: [] } });
    assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: 'extracting archive' });
    assert.equal(read('called'), `${args.join('\n')}\n`);
    assert.doesNotMatch(read('env'), /PROXWARDEN|TOKEN/);
  });

  test('returns the error output of pct', async () => {
    behaves('refuses');
    assert.deepEqual(await call(), {
      kind: 'ended',
      exitCode: 255,
      output: "CT 1101 already exists on node 'pve2'",
    });
  });

  test('a slow pct continues when ssh is killed', async () => {
    behaves('slow');
    const abort = new AbortController();
    const run = call({ signal: abort.signal });
    while (!existsSync(join(bin, 'called'))) await sleep(20);
    abort.abort(new Error('killed'));
    await assert.rejects(run, /killed/);
    for (let look = 0; look < 120 && !existsSync(join(bin, 'done')); look += 1) await sleep(50);
    assert.equal(read('done'), 'late\n');
  });

  test('reports a slow pct as started', async () => {
    behaves('slow');
    assert.deepEqual(await call(), { kind: 'begun' });
  });

  describe('configs in the lab’s cluster file system', () => {
    const CONFIG = 'nodes/pve1/lxc/101.conf';
    const ASIDE = 'proxwarden/retired/CT101-of-dns-epoch0-from-home-pve1-by-op-1.conf';
    const bench = new Bench({ configDir: file('pve') });
    const text = (): string => readFileSync(join(file('pve'), CONFIG), 'utf8');
    const sum = (): string => createHash('sha1').update(text()).digest('hex');
    const listed = (): unknown => bench.lab.status().containers.map((c) => `${c.node}/${c.vmid}`);
    const move = (from: string, to: string, sha1: string): Promise<ShellResult> =>
      call({ order: { kind: 'move-config', from, to, sha1 } });
    const refused = async (order: Promise<ShellResult>, why: RegExp): Promise<void> => {
      const result = await order;
      assert.equal(result.kind, 'not-sent', JSON.stringify(result));
      assert.match('why' in result ? result.why : '', why);
    };
    after(() => bench.lab.close());

    test('reads a config, and moves it aside and back idempotently', async () => {
      const sha1 = sum();
      const result = await call({ order: { kind: 'read-config', path: CONFIG } });
      assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: `${sha1}  -\n${text().trim()}` });
      await refused(move(CONFIG, ASIDE, '0'.repeat(40)), /101\.conf has changed since it was read/);
      for (let times = 0; times < 2; times += 1)
        assert.deepEqual(await move(CONFIG, ASIDE, sha1), { kind: 'ended', exitCode: 0, output: '' });
      assert.deepEqual(listed(), ['pve2/102', 'pve3/103']);
      assert.deepEqual(bench.lab.files('proxwarden/retired'), [ASIDE, `${ASIDE}.fw`]);
      await refused(call({ order: { kind: 'read-config', path: CONFIG } }), /101\.conf does not exist/);
      for (let times = 0; times < 2; times += 1)
        assert.deepEqual(await move(ASIDE, CONFIG, sha1), { kind: 'ended', exitCode: 0, output: '' });
      assert.deepEqual(listed(), ['pve1/101', 'pve2/102', 'pve3/103']);
      await refused(move('nodes/pve1/lxc/999.conf', ASIDE, sha1), /999\.conf does not exist/);
    });

    const RULES = join(file('pve'), 'firewall/101.fw');
    const rules = (): string | null => (existsSync(RULES) ? readFileSync(RULES, 'utf8') : null);
    const setRules = (content: string | null): void => {
      mkdirSync(dirname(RULES), { recursive: true });
      if (content === null) rmSync(RULES, { force: true });
      else writeFileSync(RULES, content);
    };

    for (const own of ['[OPTIONS]\nenable: 1\n', null])
      for (const restored of ['[RULES]\nIN ACCEPT\n', null])
        test(`a config ${own === null ? 'without' : 'with'} a firewall file returns as it was, after a restore has ${restored === null ? 'deleted' : 'written'} one`, async () => {
          const sha1 = sum();
          setRules(own);
          await move(CONFIG, ASIDE, sha1);
          assert.equal(rules(), own);
          setRules(restored);
          // A repeated request must not save the rules of the copy.
          await move(CONFIG, ASIDE, sha1);
          assert.deepEqual(await move(ASIDE, CONFIG, sha1), { kind: 'ended', exitCode: 0, output: '' });
          assert.deepEqual([rules(), bench.lab.files('proxwarden/retired')], [own, []]);
        });

    test('a config moves between nodes without a saved firewall file', async () => {
      const [sha1, other] = [sum(), 'nodes/pve2/lxc/101.conf'];
      setRules('[RULES]\n');
      await move(CONFIG, other, sha1);
      assert.equal(existsSync(join(file('pve'), `${other}.fw`)), false);
      await move(other, CONFIG, sha1);
      assert.deepEqual(
        [rules(), sum(), existsSync(join(file('pve'), `${CONFIG}.fw`))],
        ['[RULES]\n', sha1, false],
      );
    });

    test('a config that an earlier release has moved aside returns to the current firewall file', async () => {
      const sha1 = sum();
      renameSync(join(file('pve'), CONFIG), join(file('pve'), ASIDE));
      setRules('[RULES]\n');
      await move(ASIDE, CONFIG, sha1);
      assert.deepEqual([rules(), sum()], ['[RULES]\n', sha1]);
    });

    test('a config stays where it is if its firewall file cannot be saved or restored', async () => {
      const sha1 = sum();
      const saved = join(file('pve'), `${ASIDE}.fw`);
      setRules('[RULES]\n');
      mkdirSync(saved);
      await refused(move(CONFIG, ASIDE, sha1), /cannot save .*101\.fw/);
      rmSync(saved, { recursive: true });
      await move(CONFIG, ASIDE, sha1);
      rmSync(dirname(RULES), { recursive: true });
      await refused(move(ASIDE, CONFIG, sha1), /cannot restore .*101\.fw/);
      setRules(null);
      await move(ASIDE, CONFIG, sha1);
      assert.deepEqual([rules(), sum()], ['[RULES]\n', sha1]);
    });

    test('never overwrites a config, and writes nothing without quorum', async () => {
      writeFileSync(join(file('pve'), ASIDE), 'of somebody else');
      await refused(move(CONFIG, ASIDE, sum()), /CT101-of-dns.* already exists/);
      rmSync(join(file('pve'), ASIDE));
      const members = readFileSync(join(file('pve'), '.members'), 'utf8');
      writeFileSync(join(file('pve'), '.members'), members.replace('"quorate": 1', '"quorate": 0'));
      await refused(move(CONFIG, ASIDE, sum()), /pve2 has no quorum/);
      // An operator has run `pvecm expected 1`, which pmxcfs does not notice.
      program('pvecm', "#!/bin/sh\necho 'Quorate:          Yes'\n");
      const sha1 = sum();
      assert.equal((await move(CONFIG, ASIDE.replace('epoch0', 'epoch1'), sha1)).kind, 'ended');
      assert.equal((await move(ASIDE.replace('epoch0', 'epoch1'), CONFIG, sha1)).kind, 'ended');
      rmSync(join(bin, 'pvecm'));
      rmSync(join(file('pve'), '.members'));
      await refused(move(CONFIG, ASIDE, sum()), /is not the cluster file system/);
      writeFileSync(join(file('pve'), '.members'), members);
      assert.deepEqual(listed(), ['pve1/101', 'pve2/102', 'pve3/103']);
    });

    test('a stand-alone node needs no quorum, but a node that has not yet reached its cluster does', async () => {
      const solo = new Bench({
        configDir: file('solo'),
        world: { ...WORLD, cluster: null, nodes: WORLD.nodes.slice(1, 2), containers: [], backups: [] },
      });
      const members = join(file('pve'), '.members');
      const clustered = readFileSync(members, 'utf8');
      copyFileSync(join(file('solo'), '.members'), members);
      solo.lab.close();
      const order: ShellCommand = { kind: 'unlock', vmid: 102 };
      assert.deepEqual(await call({ order }), { kind: 'ended', exitCode: 0, output: '' });
      writeFileSync(join(file('pve'), 'corosync.conf'), '');
      await refused(call({ order }), /pve2 has no quorum/);
      rmSync(join(file('pve'), 'corosync.conf'));
      writeFileSync(members, clustered);
    });

    test('stops an orphaned container, and refuses any other', async () => {
      program('lxc-stop', '#!/bin/sh\nprintf "%s\\n" "$@" >"$(dirname "$0")/stopped"\n');
      const stop = (vmid: number): Promise<ShellResult> => call({ order: { kind: 'stop-orphan', vmid } });
      await refused(stop(102), /CT 102 has its config on pve2, so it is not an orphan/);
      await refused(stop(104), /no node has a config for CT 104, so it may be the only copy/);
      assert.equal(existsSync(join(bin, 'stopped')), false);
      assert.deepEqual(await stop(101), { kind: 'ended', exitCode: 0, output: '' });
      assert.equal(read('stopped'), '-k\n-n\n101\n');
    });

    test('a power-off responds first, and continues without the connection', async () => {
      program('systemctl', '#!/bin/sh\necho "$@" >"$(dirname "$0")/powered"\n');
      const result = await call({ order: { kind: 'power-off' } });
      assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: '' });
      for (let n = 0; n < 100 && !existsSync(join(bin, 'powered')); n += 1) await sleep(100);
      assert.equal(read('powered'), 'poweroff\n');
    });

    test('lists the node’s guests with onboot=1, ignoring snapshots', async () => {
      const folder = (kind: string): string => join(file('pve'), 'nodes', 'pve2', kind);
      mkdirSync(folder('qemu-server'), { recursive: true });
      const config = readFileSync(join(folder('lxc'), '102.conf'), 'utf8');
      writeFileSync(join(folder('lxc'), '102.conf'), 'hostname: web\nonboot: 1\n');
      writeFileSync(join(folder('lxc'), '105.conf'), 'hostname: old\n\n[before]\nonboot: 1\n');
      writeFileSync(join(folder('qemu-server'), '200.conf'), 'name: games\nonboot: 1\n[a]\nname: b\n');
      const result = await call({ order: { kind: 'list-onboot' } });
      assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: 'CT 102 (web)\nVM 200 (games)' });
      writeFileSync(join(folder('lxc'), '102.conf'), config);
      rmSync(join(folder('lxc'), '105.conf'));
      rmSync(folder('qemu-server'), { recursive: true });
    });

    test('lowers the expected votes only on a node that has not rebooted', async () => {
      program('pvecm', '#!/bin/sh\necho "$@" >"$(dirname "$0")/votes"\n');
      const votes = (more: string): void =>
        writeFileSync(join(file('pve'), 'corosync.conf'), `quorum {\n${more}}\n`);
      const bootedAt = Date.now() - Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000;
      for (const [who, more] of [
        ['two-node', '  two_node: 1\n'],
        ['device', '  device {\n  }\n'],
        ['nodes', ''],
      ] as const) {
        votes(more);
        const said = await call({ order: { kind: 'ask-boot' } });
        assert.match(
          said.kind === 'ended' ? said.output : '',
          new RegExp(`^booted \\d+\nup \\d+\nvotes ${who}$`),
        );
        if (who !== 'nodes')
          await refused(
            call({ order: { kind: 'lower-votes', bootedAt } }),
            /configures a QDevice or two_node: 1/,
          );
      }
      for (const other of [bootedAt - 60_000, bootedAt + 60_000])
        await refused(call({ order: { kind: 'lower-votes', bootedAt: other } }), /pve2 has rebooted since/);
      assert.equal(existsSync(join(bin, 'votes')), false);
      const result = await call({ order: { kind: 'lower-votes', bootedAt } });
      assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: '' });
      assert.equal(read('votes'), 'expected 1\n');
    });

    test('thaws a container and removes its backup lock only while no backup is running', async () => {
      const config = join(file('pve'), 'nodes/pve2/lxc/102.conf');
      const unlocked = readFileSync(config, 'utf8');
      const lock = file('vzdump.lock');
      program('pvecm', "#!/bin/sh\necho 'Quorate:          Yes'\n");
      // The file that real backups lock belongs to root.
      program('flock', `#!/bin/sh\nshift 4\nexec /usr/bin/flock -n -E 99 '${lock}' "$@"\n`);
      const unlock = (): Promise<ShellResult> => call({ order: { kind: 'unlock', vmid: 102 } });
      const over = { kind: 'ended', exitCode: 0 };
      program('perl', '#!/bin/sh\necho "$@" >>"$(dirname "$0")/thawed"\n');

      behaves('');
      assert.deepEqual(await unlock(), { ...over, output: '' });
      for (const sections of ['[mine]\nlock: backup', '[vzdump]\n\n[mine]\nsnapstate: prepare']) {
        writeFileSync(config, `lock: snapshot\n${unlocked}\n${sections}\n`);
        assert.deepEqual(await unlock(), { ...over, output: '' });
      }
      untouched();

      writeFileSync(config, `lock: backup\n${unlocked}`);
      const backup = spawn('/usr/bin/flock', [lock, 'sh', '-c', 'echo; exec sleep 600'], { detached: true });
      await once(backup.stdout, 'data');
      try {
        await refused(unlock(), /a backup is running on pve2/);
        untouched();
      } finally {
        process.kill(-(backup.pid ?? 0));
        await once(backup, 'exit');
      }
      assert.equal(existsSync(join(bin, 'thawed')), false);
      assert.deepEqual(await unlock(), { ...over, output: 'extracting archive' });
      assert.equal(read('called'), 'unlock\n102\n');
      assert.match(read('thawed'), /^-MPVE::LXC -e PVE::LXC::thaw\(\$ARGV\[0]\) .* 102\n$/);
      program('perl', '#!/bin/sh\necho broken >&2\nexit 2\n');
      assert.deepEqual(await unlock(), { ...over, output: 'not thawed: broken\nextracting archive' });
      program('perl', '#!/bin/sh\n');

      const left = `lock: snapshot-delete\n${unlocked}\n[old]\n\n[vzdump]\nsnapstate: delete\n`;
      rmSync(join(bin, 'called'));
      writeFileSync(config, left);
      for (const type of ['vzdelsnapshot', 'vncproxy']) {
        const title = `task UPID:pve2:00000A4F:0004B146:6B2EC843:${type}:102:root@pam:`;
        const worker = spawn('sleep', ['600'], { argv0: title });
        try {
          await once(worker, 'spawn');
          if (type === 'vncproxy')
            assert.deepEqual(await unlock(), { ...over, output: 'extracting archive' });
          else {
            await refused(unlock(), /a task of guest 102 is running on pve2/);
            untouched();
          }
        } finally {
          worker.kill();
          await once(worker, 'exit');
        }
      }

      writeFileSync(config, unlocked);
      await refused(call({ order: { kind: 'unlock', vmid: 101 } }), /pve2 has no config for guest 101/);

      const machines = join(file('pve'), 'nodes/pve2/qemu-server');
      mkdirSync(machines, { recursive: true });
      writeFileSync(join(machines, '201.conf'), 'lock: backup\n');
      program('qm', '#!/bin/sh\necho "$@"\n');
      assert.deepEqual(await call({ order: { kind: 'unlock', vmid: 201 } }), {
        ...over,
        output: 'unlock 201',
      });
      for (const name of ['pvecm', 'flock', 'qm', 'perl']) rmSync(join(bin, name));
      rmSync(machines, { recursive: true });
    });

    test('deletes the leftover of an interrupted restore with its disks, and nothing else', async () => {
      const config = join(file('pve'), 'nodes/pve2/lxc/1103.conf');
      const lock = file('config.lock');
      program('pvecm', "#!/bin/sh\necho 'Quorate:          Yes'\n");
      program('flock', `#!/bin/sh\nshift 4\nexec /usr/bin/flock -n -E 99 '${lock}' "$@"\n`);
      const discard = (): Promise<ShellResult> => call({ order: { kind: 'discard-restore', vmid: 1103 } });

      behaves('');
      assert.deepEqual(await discard(), { kind: 'ended', exitCode: 0, output: '' });
      writeFileSync(config, 'lock: create\nrootfs: local:1103/vm-1103-disk-0.raw\n');
      await refused(discard(), /CT 1103 on pve2 is not a partial restore/);

      writeFileSync(config, 'lock: create\n');
      const restore = spawn('/usr/bin/flock', [lock, 'sh', '-c', 'echo; exec sleep 600'], { detached: true });
      await once(restore.stdout, 'data');
      try {
        await refused(discard(), /the restore of CT 1103 is still running on pve2/);
      } finally {
        process.kill(-(restore.pid ?? 0));
        await once(restore, 'exit');
      }
      // The restore was killed, and its last writes are still in progress.
      const umount = spawn('sh', ['-c', 'echo; sleep 600; exit', 'umount -d /var/lib/lxc/1103/rootfs/'], {
        detached: true,
      });
      await once(umount.stdout, 'data');
      try {
        await refused(discard(), /the restore of CT 1103 is still running on pve2/);
      } finally {
        process.kill(-(umount.pid ?? 0));
        await once(umount, 'exit');
      }
      untouched();

      assert.equal((await discard()).kind, 'ended');
      assert.equal(read('called'), 'destroy\n1103\n--destroy-unreferenced-disks\n1\n');

      // The remains of a virtual machine have a lock only if they came from a backup server.
      const machines = join(file('pve'), 'nodes/pve2/qemu-server');
      mkdirSync(machines, { recursive: true });
      program('qm', '#!/bin/sh\necho "$@"\n');
      const vm = (): Promise<ShellResult> => call({ order: { kind: 'discard-restore', vmid: 1201 } });
      for (const left of ['', 'memory: 128\n', 'memory: 128\nlock: create\n']) {
        writeFileSync(join(machines, '1201.conf'), left);
        assert.deepEqual(await vm(), {
          kind: 'ended',
          exitCode: 0,
          output: 'unlock 1201\ndestroy 1201 --destroy-unreferenced-disks 1',
        });
      }
      writeFileSync(join(machines, '1201.conf'), 'memory: 128\nscsi0: local:1201/vm-1201-disk-0.raw\n');
      await refused(vm(), /VM 1201 on pve2 is not a partial restore/);
      rmSync(machines, { recursive: true });
      for (const name of ['pvecm', 'flock', 'qm']) rmSync(join(bin, name));
    });

    test('the greet command changes nothing', async () => {
      behaves('');
      const greeted = (): Promise<ShellResult> => call({ order: { kind: 'greet' } });
      assert.deepEqual(await greeted(), { kind: 'ended', exitCode: 0, output: '' });
      writeFileSync(join(file('pve'), 'corosync.conf'), 'quorum {\n  two_node: 1\n}\n');
      assert.deepEqual(await greeted(), { kind: 'ended', exitCode: 0, output: 'two_node: 1' });
      writeFileSync(join(file('pve'), 'corosync.conf'), 'quorum {\n  device {\n    model: net\n  }\n}\n');
      program('systemctl', '#!/bin/sh\nexit 3\n');
      assert.deepEqual(await greeted(), { kind: 'ended', exitCode: 0, output: QDEVICE_STOPPED_MARKER });
      program('systemctl', '#!/bin/sh\nexit 0\n');
      assert.deepEqual(await greeted(), { kind: 'ended', exitCode: 0, output: '' });
      rmSync(join(bin, 'systemctl'));
      untouched();
    });
  });

  describe('among the programs of a node', () => {
    const TEXT = 'Schlüssel ☕ 备份 🏠 $HOME $$ %n';
    const script = (name: string, text: string): void => program(name, `#!/bin/sh\n${text}\n`);
    const onNode = (node: string, order: ShellCommand): Promise<ShellResult> =>
      rootShell(
        { shell: { kind: 'local' }, node, host: '127.0.0.1', order },
        { path: `${bin}:/usr/bin:/bin`, pmxcfs: file('pve') },
      );
    async function statesOf(paths: string[]): Promise<string[]> {
      const result = await call({ order: { kind: 'read-paths', paths } });
      assert.ok(result.kind === 'ended', JSON.stringify(result));
      return Object.values(parseHostPaths(paths, result.output)).map(({ state }) => state);
    }
    afterEach(() => {
      writeFileSync(file('bashrc'), '');
      script('uname', 'echo pve2.home.example');
      for (const name of ['sh', 'ssh', 'systemd-run']) rmSync(join(bin, name), { force: true });
    });

    test('pct decodes its arguments as UTF-8, whatever the locale of the login', async () => {
      writeFileSync(file('bashrc'), 'export LC_ALL=POSIX');
      script('pct', 'locale charmap; printf %s "$1"');
      const result = await call({ order: { kind: 'pct', args: [TEXT], paths: [] } });
      assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: `UTF-8\n${TEXT}` });
    });

    test('characters survive in output that arrives in several chunks', async () => {
      const text = '备'.repeat(100_000);
      writeFileSync(file('pve/long.conf'), text);
      const result = await call({ order: { kind: 'read-config', path: 'long.conf' } });
      assert.ok(result.kind === 'ended' && result.output.endsWith(`-\n${text}`));
    });

    test('what a login prints changes no result', async () => {
      behaves('');
      for (const bashrc of ['echo Welcome', "printf 'no line end'; trap 'echo Bye' EXIT"]) {
        writeFileSync(file('bashrc'), bashrc);
        assert.deepEqual(await call(), { kind: 'ended', exitCode: 0, output: 'extracting archive' });
      }
      writeFileSync(file('bashrc'), "echo 'motd: Permission denied' >&2");
      script('uname', 'kill -9 $PPID');
      assert.equal((await call()).kind, 'unknown');
    });

    test('a hung share fails only the lookups and restores that use it', async (t) => {
      behaves('');
      // Like a process that waits for a FUSE server, this one survives the timeout with its output open.
      const hang = `echo $$ >>${bin}/hung; exec setsid sleep 600`;
      script('sh', `case $4 in /hung/*) ${hang} ;; esac; exec /bin/sh "$@"`);
      t.after(() => {
        for (const pid of read('hung').trim().split('\n')) process.kill(Number(pid));
      });
      const hung = Array.from({ length: 28 }, (_, n) => `/hung/${n}`);
      const [states, restore] = await Promise.all([
        statesOf([...hung, '/dev/null']),
        call({ order: { kind: 'pct', args: [], paths: ['/hung/0'] } }),
      ]);
      assert.deepEqual(states, [...hung.map(() => 'unresponsive'), 'present']);
      assert.deepEqual(restore, { kind: 'not-sent', why: '/hung/0 does not respond on pve2' });
      untouched();
    });

    test('at most four pvesm run at once', async () => {
      script('pvesm', `printf + >>${bin}/marks; sleep 0.3; printf - >>${bin}/marks; echo /dev/null`);
      const volumes = Array.from({ length: 10 }, (_, n) => `nas:snippets/${n}.yaml`);
      assert.deepEqual(
        await statesOf(volumes),
        volumes.map(() => 'present'),
      );
      let running = 0;
      for (const mark of read('marks')) {
        running += mark === '+' ? 1 : -1;
        assert.ok(running <= 4, read('marks'));
      }
    });

    test('a local restore runs in a separate scope, or directly if systemd fails', async () => {
      rmSync(join(bin, 'uname'));
      script('pct', 'printf %s "$WHERE$1"');
      for (const [systemdRun, where] of [
        ['export WHERE=$1; while [ "${1#--}" != "$1" ]; do shift; done; exec "$@"', '--scope'],
        ['exit 1', ''],
      ] as const) {
        script('systemd-run', systemdRun);
        const result = await onNode(hostname().split('.')[0] ?? '', { kind: 'pct', args: [TEXT], paths: [] });
        const limits = where === '' ? { sharesLimits: true } : {};
        assert.deepEqual(result, { kind: 'ended', exitCode: 0, output: `${where}${TEXT}`, ...limits });
      }
    });

    test('the shared host keys count only for a node without its own file', async () => {
      behaves('');
      script('ssh', `exec /usr/bin/ssh -p ${port} -l ${userInfo().username} -i ${file('user')} "$@"`);
      mkdirSync(file('pve/priv'), { recursive: true });
      for (const [path, key, kind] of [
        ['priv/known_hosts', 'host', 'ended'],
        ['nodes/pve2/ssh_known_hosts', 'other-host', 'not-sent'],
        ['nodes/pve2/ssh_known_hosts', 'host', 'ended'],
      ] as const) {
        writeFileSync(file(`pve/${path}`), `pve2 ${publicKey(key)}\n`);
        assert.equal((await onNode('pve2', { kind: 'greet' })).kind, kind, `${key} in ${path}`);
      }
    });
  });

  const nothing: readonly (readonly [string, Parameters<typeof call>[0], RegExp])[] = [
    [
      'another host key',
      { known: 'known-wrong' },
      /host key of 127\.0\.0\.1 is unknown or has changed, so no command was sent/,
    ],
    ['an unknown host key', { known: 'known-none' }, /host key of 127\.0\.0\.1/],
    ['a rejected key', { key: 'stranger' }, /rejected the SSH key for user/],
    ['no key file', { key: 'nowhere' }, /cannot read the SSH file .*nowhere from the inventory \(ENOENT\)/],
    ['an invalid address', { host: '-oProxyCommand=id' }, /is not a valid SSH address/],
    ['the wrong node', { node: 'pve3' }, /connected to pve2\.home\.example instead of pve3/],
    [
      'a missing path',
      { order: { kind: 'pct', args: [], paths: ['/usr', '/srv/no such folder'] } },
      /\/srv\/no such folder does not exist on pve2/,
    ],
  ];
  for (const [what, patch, why] of nothing)
    test(`runs nothing with ${what}`, async () => {
      behaves('');
      const result = await call(patch);
      assert.equal(result.kind, 'not-sent', JSON.stringify(result));
      assert.match('why' in result ? result.why : '', why);
      untouched();
    });

  test('runs nothing if the port is closed or pct is missing', async () => {
    behaves('');
    const silent = await call({ port: await freePort() });
    assert.equal(silent.kind, 'not-sent');
    rmSync(join(bin, 'pct'));
    const result = await call();
    assert.match('why' in result ? result.why : result.kind, /pct not found on pve2/);
  });

  test('the result is unknown if the connection is lost', async () => {
    behaves('slow');
    program('uname', '#!/bin/sh\nkill -9 $(sed -n "s/^PPid:.//p" /proc/$PPID/status)\nsleep 1\n');
    const result = await call();
    program('uname', '#!/bin/sh\necho pve2.home.example\n');
    assert.equal(result.kind, 'unknown', JSON.stringify(result));
  });

  test('runs without ssh if the ProxWarden host is the node', async () => {
    behaves('refuses');
    const result = await rootShell(
      {
        shell: { kind: 'local' },
        node: hostname().split('.')[0] ?? '',
        host: '127.0.0.1',
        order: RESTORE,
      },
      { path: `${bin}:/usr/bin:/bin` },
    );
    // The script itself checks that `uname` prints the node's name.
    assert.match('why' in result ? result.why : result.kind, /connected to pve2\.home\.example instead of/);
    untouched();
    rmSync(join(bin, 'uname'));
    const own = await rootShell(
      {
        shell: { kind: 'local' },
        node: hostname().split('.')[0] ?? '',
        host: '127.0.0.1',
        order: RESTORE,
      },
      { path: `${bin}:/usr/bin:/bin` },
    );
    assert.equal(own.kind, 'ended');
    program('uname', '#!/bin/sh\necho pve2.home.example\n');
  });
});

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const at = server.address();
  const port = at !== null && typeof at === 'object' ? at.port : 0;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

async function answering(port: number): Promise<void> {
  const { connect } = await import('node:net');
  for (let look = 0; look < 200; look += 1) {
    const open = await new Promise<boolean>((resolve) => {
      const socket = connect(port, '127.0.0.1', () => resolve(true)).once('error', () => resolve(false));
      socket.once('connect', () => socket.destroy());
    });
    if (open) return;
    await sleep(25);
  }
  throw new Error('sshd does not respond');
}
