/** Runs the real script that writes `onboot` into a failed node's config, in dash and in bash, and compares it with the lab. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import type { QuickOrder } from '../../../lib/lab/guests/shell.ts';
import { formatOnbootNote, parseOnbootNote } from '../../../lib/model/copies/onboot-note.ts';
import { configFacts, configFromText } from '../../../lib/pve/replies/parse.ts';
import { scriptOf } from '../../../lib/shell/scripts.ts';
import { Bench } from '../../support/lab/world.ts';

const PATH = 'nodes/pve1/lxc/101.conf';
const NOTE = formatOnbootNote({ was: true, by: ['op-20261122T120411-072cec', 'op-2'] });
const CONFIG = [
  "#it's a %22note%22 with $HOME, `id` and \\ in it",
  '#onboot: 1',
  'arch: amd64',
  'onboot: 1',
  "lxc.environment: A='b c' $(id)",
  'parent: before',
  '',
  '[before]',
  '#proxwarden-onboot: of then',
  'arch: amd64',
  'onboot: 1',
  '',
].join('\n');

const sha1 = (text: string): string => createHash('sha1').update(text).digest('hex');
const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

for (const kind of ['dash', 'bash'])
  describe(`setting onboot through a root shell, in ${kind}`, () => {
    const root = mkdtempSync(join(tmpdir(), 'pw-onboot-'));
    const bench = new Bench({ configDir: root });
    const file = join(root, PATH);
    const bin = mkdtempSync(join(tmpdir(), 'pw-bin-'));
    const program = (name: string, text: string): void => {
      writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`);
      chmodSync(join(bin, name), 0o755);
    };
    program('uname', 'echo pve2');
    program('sh', `exec /usr/bin/${kind} "$@"`);
    program('systemctl', `echo "$@" >>${quoted(join(bin, 'called'))}`);
    after(() => {
      bench.lab.close();
      for (const folder of [root, bin]) rmSync(folder, { recursive: true });
    });

    /** Runs the command as sshd passes it to the login shell of a node. */
    function run(order: QuickOrder): string {
      const command = ['sh', '-c', ...scriptOf(order, 'pve2', root)].map(quoted).join(' ');
      const { stdout, stderr } = spawnSync(`/usr/bin/${kind}`, ['-c', command], {
        env: { PATH: `${bin}:/usr/bin:/bin` },
        // If this were a socket, bash would assume a remote login.
        stdio: ['ignore', 'pipe', 'pipe'],
        encoding: 'utf8',
      });
      assert.equal(stderr, '');
      return stdout.trim();
    }
    const order = (text: string, onboot: boolean, note: string): QuickOrder => ({
      kind: 'set-onboot',
      path: PATH,
      sha1: sha1(text),
      onboot,
      note,
    });

    test('programs do not inherit the strict umask of the service', () => {
      const script = ['sh', '-c', ...scriptOf({ kind: 'greet' }, 'pve2', root)].map(quoted).join(' ');
      program('uname', 'umask >&2; echo pve2');
      const { stderr } = spawnSync('/bin/sh', ['-c', `umask 077; ${script}`], {
        env: { PATH: `${bin}:/usr/bin:/bin` },
        stdio: ['ignore', 'pipe', 'pipe'],
        encoding: 'utf8',
      });
      program('uname', 'echo pve2');
      assert.equal(stderr.trim(), '0022');
    });

    test('disables onboot with a note and enables it again, leaving snapshots and other lines unchanged', async () => {
      writeFileSync(file, CONFIG);
      assert.equal(run(order(CONFIG, false, NOTE)), 'proxwarden: ended 0');
      const off = readFileSync(file, 'utf8');
      const facts = configFacts(configFromText(off));
      assert.equal(facts.onboot, false);
      assert.deepEqual(parseOnbootNote(facts.description), {
        was: true,
        by: ['op-20261122T120411-072cec', 'op-2'],
      });
      assert.equal(off.slice(off.indexOf('[')), CONFIG.slice(CONFIG.indexOf('[')));
      assert.equal(run(order(off, true, '')), 'proxwarden: ended 0');
      const on = readFileSync(file, 'utf8');
      assert.deepEqual(on.split('\n').toSorted(), CONFIG.split('\n').toSorted());
      assert.deepEqual(
        readdirSync(join(root, 'nodes/pve1/lxc')).filter((name) => name.includes('tmp')),
        [],
      );

      // The lab writes the same text.
      writeFileSync(file, CONFIG);
      assert.equal((await bench.lab.shell('pve2', order(CONFIG, false, NOTE))).kind, 'ended');
      assert.equal(readFileSync(file, 'utf8'), off);
      assert.equal((await bench.lab.shell('pve2', order(off, true, ''))).kind, 'ended');
      assert.equal(readFileSync(file, 'utf8'), on);
    });

    test('writes nothing if the file has changed or the node has no quorum', () => {
      writeFileSync(file, CONFIG);
      assert.match(
        run(order(`${CONFIG}x`, false, NOTE)),
        /has changed since it was read\nproxwarden: not begun$/,
      );
      const members = readFileSync(join(root, '.members'), 'utf8');
      writeFileSync(join(root, '.members'), members.replace('"quorate": 1', '"quorate": 0'));
      assert.match(run(order(CONFIG, false, NOTE)), /pve2 has no quorum/);
      assert.match(run({ kind: 'disarm' }), /pve2 has no quorum/);
      writeFileSync(join(root, '.members'), members);
      assert.equal(readFileSync(file, 'utf8'), CONFIG);
    });

    test('restarts the HA service only if all nodes are online and it manages no guest on the node', () => {
      const members = readFileSync(join(root, '.members'), 'utf8');
      const called = (): string => readFileSync(join(bin, 'called'), 'utf8');
      writeFileSync(join(root, '.members'), `${members}"pve1": { "id": 1, "online": 0, "ip": "10.0.0.11"}`);
      assert.match(run({ kind: 'disarm' }), /pve2 cannot reach all other nodes/);
      writeFileSync(join(root, '.members'), `${members}"pve1": { "id": 1, "online": 1, "ip": "10.0.0.11"}`);
      const ha = join(root, 'ha');
      spawnSync('mkdir', [ha]);
      writeFileSync(join(ha, 'resources.cfg'), 'vm: 400\n\tstate started\n\nct: 102\n\tstate started\n');
      assert.match(run({ kind: 'disarm' }), /has an entry for guest 102 on pve2/);
      assert.throws(called, /ENOENT/);
      writeFileSync(join(ha, 'resources.cfg'), 'ct: 103\n\tstate disabled\n');
      assert.equal(run({ kind: 'disarm' }), 'proxwarden: ended 0');
      assert.equal(called(), 'restart pve-ha-lrm\n');
      writeFileSync(join(root, '.members'), members);
    });
  });
