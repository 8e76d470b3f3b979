/** What an upgrade of the package does to the installed units and the boot hold. */

import assert from 'node:assert/strict';
import { appendFileSync, cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RELEASED_HOLDS } from '../../../lib/features/setup/install/hold.ts';
import { managedFileStatus, writeManagedFile } from '../../../lib/features/setup/install/managed-files.ts';
import { addPairHold, lacksPairHold, removePairHold } from '../../../lib/features/setup/install/pair-hold.ts';
import { refreshFiles } from '../../../lib/features/setup/install/refresh.ts';
import { serviceFiles, type ServiceConfig } from '../../../lib/features/setup/install/service-files.ts';
import { fileDigest } from '../../../lib/inventory/read/clone.ts';
import { HOLD_FILE, HOLD_FILES, PAIR_FILE, SCRIPT_FILE } from '../../../lib/model/cluster/hold-files.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

const JOB: ServiceConfig = {
  user: 'warden',
  node: '/usr/bin/node',
  program: '/opt/prox warden/proxwarden.js',
  inventory: '/etc/proxwarden/100%',
  state: '/srv/$HOME',
  writes: ['/srv/$HOME', '/srv/a b'],
  reads: [],
  allowedHooks: '',
  every: '20s',
  confined: true,
};
const SYNC = { clone: '/srv/my clone', owner: 'git', service: '/etc/systemd/system/proxwarden.service' };
const NOTHING = { written: [], kept: [] };

for (const [name, job, sync] of [
  ['a confined service', JOB, null],
  [
    'hooks and a secret in a home',
    { ...JOB, every: null, reads: ['/root/t'], allowedHooks: '/a b:/c' },
    SYNC,
  ],
  [
    'a node',
    { ...JOB, user: 'root', confined: false, inventory: '/etc/pve/priv/proxwarden/inventory' },
    SYNC,
  ],
] as const)
  test(`a refresh keeps the settings of ${name}`, (t) => {
    const dir = tempFolder(t);
    const files = serviceFiles('systemd', job, sync);
    for (const file of files) writeManagedFile(dir, { ...file, text: `${file.text}# older\n` });
    assert.deepEqual(refreshFiles(dir, '/another/proxwarden.js'), NOTHING);
    assert.equal(refreshFiles(dir, job.program).written.length, readdirSync(dir).length);
    for (const file of files) assert.equal(managedFileStatus(dir, file), 'same', file.name);
    assert.deepEqual(refreshFiles(dir, job.program), NOTHING);

    const timer = join(dir, 'proxwarden.timer');
    appendFileSync(timer, '# mine\n');
    assert.deepEqual(refreshFiles(dir, job.program), { written: [], kept: [timer] });
    assert.match(readFileSync(timer, 'utf8'), /# mine/);
  });

test('a refresh replaces a released boot hold, keeps an edited one, and installs none', (t) => {
  const etc = tempFolder(t);
  const [dir, hold] = [join(etc, 'systemd/system'), join(etc, HOLD_FILE)];
  assert.deepEqual([refreshFiles(dir, JOB.program), readdirSync(etc)], [NOTHING, []]);
  for (const release of ['c18a7e07', '6b7da8f78', 'ce123b2d1']) {
    rmSync(join(etc, SCRIPT_FILE), { force: true });
    cpSync(`test/integration/state/read-back/${release}/proxwarden-boot-hold.conf`, hold);
    assert.deepEqual(refreshFiles(dir, JOB.program), { written: [join(etc, SCRIPT_FILE), hold], kept: [] });
  }
  for (const { name, text } of HOLD_FILES) {
    const path = join(etc, name);
    assert.equal(readFileSync(path, 'utf8'), text);
    const digest = fileDigest(path) ?? '';
    assert.ok(RELEASED_HOLDS.includes(digest), `add ${digest} to RELEASED_HOLDS, for the next upgrade`);
    appendFileSync(path, '# mine\n');
    assert.deepEqual(refreshFiles(dir, JOB.program), { written: [], kept: [path] });
    writeFileSync(path, text);
  }
});

test('the hold of a mutual pair is added once, and removed unless it was edited', (t) => {
  const etc = tempFolder(t);
  const [dir, hold, pair] = [join(etc, 'systemd/system'), join(etc, HOLD_FILE), join(etc, PAIR_FILE)];
  const script = join(etc, SCRIPT_FILE);
  assert.equal(lacksPairHold(dir), false, 'this is no node');
  mkdirSync(join(etc, 'pve'));
  assert.deepEqual([lacksPairHold(dir), removePairHold(dir)], [true, []]);
  assert.deepEqual(
    [addPairHold(dir, '/srv/100% a'), addPairHold(dir, '/srv/100% a')],
    [[script, hold, pair], []],
  );
  assert.equal(lacksPairHold(dir), false);
  assert.match(readFileSync(pair, 'utf8'), /^Environment="PROXWARDEN_PAIR_STATE=\/srv\/100%% a"$/m);
  assert.deepEqual(removePairHold(dir), [hold, script, pair]);

  addPairHold(dir, '/srv/state');
  appendFileSync(hold, '# mine\n');
  assert.deepEqual([addPairHold(dir, '/srv/other'), removePairHold(dir)], [[pair], [pair]]);
  mkdirSync(join(etc, 'corosync'));
  writeFileSync(join(etc, 'corosync/corosync.conf'), '');
  assert.equal(lacksPairHold(dir), false, 'this node is in a cluster');
});
