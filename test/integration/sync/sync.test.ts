/** Tests what `sync` applies, refuses and reports. */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { writeFileSync, chmodSync, existsSync, readFileSync, renameSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import { syncClone } from '../../../lib/features/sync/act/sync.ts';
import { readService } from '../../../lib/features/sync/observe/service.ts';
import { openGit } from '../../../lib/features/sync/system/git.ts';
import { loadInventoryDirectory } from '../../../lib/inventory/load.ts';
import { withPinnedFiles } from '../../../lib/inventory/pin-files.ts';
import { readSyncRecord } from '../../../lib/inventory/read/clone.ts';
import { readInventoryDirectory } from '../../../lib/inventory/read/files.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { password, tokenSecret } from '../../secrets.ts';
import { listen } from '../../support/observe/probe-helpers.ts';
import { cluster, follow, git, guest, repository, write } from './repository.ts';

const REFUSED = 'an inventory change was not applied';
const APPLIED = 'inventory commit was applied';
const DB = { 'db.yaml': guest('db', 102) };
const HOOKED = { 'web.yaml': guest('web', 101, 'hooks: { after: [hooks/a.sh] }') };

test('a commit is applied, and names the guests that gain and lose protection', async (t) => {
  const { clone, push, sync, guests, revision, titles } = repository(t);
  const commit = push({ ...DB, 'web.yaml': null });
  assert.match(await sync(0, '--dry-run'), /would apply/);
  assert.deepEqual([guests(), revision()], [['web'], undefined]);
  assert.match(await sync(), /Lost protection: web\. Gained protection: db\./);
  assert.equal(await sync(0, '--quiet'), '');
  assert.deepEqual(
    [guests(), revision(), titles()],
    [['db'], { commit, edited: false }, [`web is no longer protected: ${APPLIED}`]],
  );
  assert.equal(git(clone, 'status', '--short', '--branch'), '## main...origin/main');
});

for (const [what, files, reason] of [
  ['an unknown key', { 'db.yaml': guest('db', 102, 'vmdi: 1') }, /clone\/inventory\/db\.yaml:4:.*vmdi/],
  ['no guest', { 'web.yaml': null }, /has no guests/],
  ['no directory', { 'web.yaml': null, 'home.yaml': null, 'hooks/a.sh': null }, /has no guests/],
  ['a deleted hook', { 'hooks/a.sh': null }, /hooks.*does not exist/],
  ['a hook with CRLF', { 'hooks/a.sh': '#!/bin/sh\r\n' }, /Windows line endings/],
  ['a missing interpreter', { 'hooks/a.sh': '#!/usr/bin/env nosuchshell\n' }, /needs nosuchshell/],
  ['a missing secret', { 'home.yaml': cluster('file:token') }, /token does not exist/],
  ['a committed secret', { 'home.yaml': cluster('file:token'), token: 'x' }, /keep it out of git/],
  ['an unset variable', { 'home.yaml': cluster('env:UNSET') }, /UNSET is not set/],
] as const)
  test(`a commit with ${what} changes nothing, and alerts once`, async (t) => {
    const { clone, push, sync, titles } = repository(t, { ...HOOKED, 'hooks/a.sh': '#!/bin/sh\n' });
    push(files);
    assert.match(await sync(2), reason);
    await sync(2);
    assert.equal(git(clone, 'status', '--short', '--branch'), '## main...origin/main [behind 1]');
    assert.deepEqual(titles(), [REFUSED]);
  });

test('rewound or rewritten history is refused until it is accepted', async (t) => {
  const { folder, push, sync, guests, titles } = repository(t);
  push(DB);
  await sync();
  git(join(folder, 'author'), 'reset', '--hard', 'HEAD~');
  git(join(folder, 'author'), 'push', '--force');
  assert.match(await sync(4), /was rewritten.*Lost protection: db/);
  push({ 'dns.yaml': guest('dns', 103) });
  const output = await sync(4);
  assert.deepEqual(guests(), ['db', 'web']);
  follow(output);
  await sync();
  assert.deepEqual(guests(), ['dns', 'web']);
  assert.deepEqual(titles(), [APPLIED, REFUSED, `db is no longer protected: ${APPLIED}`]);
});

test('local edits are shown at once, kept, and validated together with the commit', async (t) => {
  const { dir, push, sync, guests, revision } = repository(t);
  await sync();
  write(dir, { ...HOOKED, 'hooks/a.sh': '#!/bin/sh\n' });
  assert.equal(revision()?.edited, true);
  write(dir, { 'local.yaml': guest('local', 102) });
  push(DB);
  assert.match(await sync(2), /vmid/);
  push({ 'db.yaml': guest('db', 103) });
  assert.match(await sync(), /edited locally/);
  assert.deepEqual(guests(), ['db', 'local', 'web']);
  assert.equal(readFileSync(join(dir, 'web.yaml'), 'utf8'), HOOKED['web.yaml']);
});

test('a conflict with an edited or ignored file changes nothing', async (t) => {
  const { dir, push, sync, titles } = repository(t, { '.gitignore': 'notes\n' });
  write(dir, { 'web.yaml': guest('web', 111), notes: 'mine' });
  push({ 'web.yaml': guest('web', 121), notes: 'theirs' });
  assert.match(await sync(4), /local edits of inventory\/notes and inventory\/web\.yaml/);
  push(DB);
  const output = await sync(4);
  assert.equal(readFileSync(join(dir, 'notes'), 'utf8'), 'mine');
  follow(output);
  await sync();
  assert.deepEqual(titles(), [REFUSED, APPLIED]);
});

for (const isReplaced of [false, true])
  test(`a commit that removes the token from git keeps the ${isReplaced ? 'replaced ' : ''}file`, async (t) => {
    const old = `a@pve!old=${tokenSecret()}\n`;
    const { clone, dir, push, sync, guests, revision } = repository(t, {
      'home.yaml': cluster('file:home.token'),
      'home.token': old,
    });
    const [file, token] = [join(dir, 'home.token'), isReplaced ? old.replace('old', 'new') : old];
    writeFileSync(file, token);
    chmodSync(file, 0o600);
    const commit = push({ ...DB, 'home.token': null, '.gitignore': '*.token\n' });
    await sync();
    assert.deepEqual([guests(), revision()], [['db', 'web'], { commit, edited: false }]);
    assert.equal(readFileSync(file, 'utf8'), token);
    assert.equal(git(clone, 'status', '--porcelain'), '');
  });

test('a commit that deletes a hook in use is refused for that reason', async (t) => {
  const { dir, push, sync } = repository(t, { ...HOOKED, 'hooks/a.sh': '#!/bin/sh\n' });
  push({ 'hooks/a.sh': null });
  assert.match(await sync(2), /it deletes \S+a\.sh/);
  assert.ok(existsSync(join(dir, 'hooks/a.sh')));
});

test('local edits that were merged unchanged are no conflict', async (t) => {
  const { dir, push, sync, revision } = repository(t);
  const files = { ...DB, 'web.yaml': guest('web', 111) };
  write(dir, files);
  const commit = push(files);
  await sync();
  assert.deepEqual(revision(), { commit, edited: false });
});

test('a local commit counts as an edit, and is kept', async (t) => {
  const { dir, push, sync, guests } = repository(t);
  write(dir, { 'web.yaml': guest('www', 101) });
  git(dir, 'commit', '-am', 'local');
  assert.match(await sync(), /up to date.*edited locally/);
  push(DB);
  follow(await sync(4));
  await sync();
  assert.deepEqual(guests(), ['db', 'www']);
});

test('no program of the commit runs, even where git is set up to run it', async (t) => {
  const { folder, clone, push, sync } = repository(t);
  git(clone, 'config', 'core.hooksPath', 'inventory/hooks');
  git(clone, 'config', 'core.fsmonitor', 'inventory/hooks/a.sh');
  const program = `#!/bin/sh\ntouch ${folder}/ran\n`;
  push({ ...HOOKED, 'hooks/a.sh': program, 'hooks/post-merge': program });
  await sync();
  assert.ok(!existsSync(join(folder, 'ran')));
});

test('a poll that has read the old files finds their programs after a sync', async (t) => {
  const hook = '#!/bin/sh\ncat "$(dirname "$0")/../../common"\n';
  const { dir, push, sync } = repository(t, { ...HOOKED, 'hooks/a.sh': hook, '../common': 'found' });
  await sync();
  const read = readInventoryDirectory(dir);
  const { digest } = loadInventoryDirectory(read, {}).inventory;
  push({ 'web.yaml': guest('web', 101), 'hooks/a.sh': null });
  await sync();
  const { inventory } = loadInventoryDirectory(read, {});
  assert.equal(inventory.digest, digest);
  const request = { file: join(dir, 'hooks/a.sh'), args: [], env: {}, stdin: '', timeoutMs: 20_000 };
  assert.equal((await withPinnedFiles(systemRuntime({}), inventory).exec(request)).stdout, 'found');
});

test(
  'a .git in a shared directory is ignored unless it belongs to the owner',
  { skip: process.getuid?.() !== 0 },
  async (t) => {
    const { clone, sync, revision } = repository(t);
    await sync();
    chmodSync(clone, 0o1777);
    execSync('chown 1 .git', { cwd: clone });
    assert.equal(revision(), undefined);
  },
);

test('an unreachable remote alerts after an hour, and then daily', async (t) => {
  const { folder, clone, dir, sync, titles } = repository(t);
  renameSync(join(folder, 'forge'), join(folder, 'away'));
  const clock = new VirtualClock();
  const context = { git: openGit(clone, process.env, t.signal), service: await readService(undefined, {}) };
  for (const [minutes, alerts] of [
    [0, 0],
    [59, 0],
    [1, 1],
    [600, 1],
    [800, 2],
    [1, 2],
  ] as const) {
    await clock.run(clock.sleep(minutes * 60_000));
    await assert.rejects(syncClone({ ...context, dir, clock, dryRun: false }), { exitCode: 5 });
    assert.equal(titles()?.length, alerts);
  }
  renameSync(join(folder, 'away'), join(folder, 'forge'));
  await sync();
  assert.equal(titles()?.at(-1), 'Resolved: the repository is reachable');
});

test("git's stored credentials are used, and nobody is asked for them", async (t) => {
  const { folder, clone, push, sync, guests } = repository(t);
  const server = createServer(({ headers, url = '' }, response) => {
    const file = join(folder, 'forge', url.replace(/\?.*/, ''));
    if (headers.authorization !== `Basic ${Buffer.from(`reader:${password()}`).toString('base64')}`)
      response.writeHead(401, { 'WWW-Authenticate': 'Basic realm="git"' }).end();
    else if (existsSync(file)) response.end(readFileSync(file));
    else response.writeHead(404).end();
  });
  const host = `127.0.0.1:${await listen(t, server)}`;
  push(DB);
  git(join(folder, 'forge'), 'update-server-info');
  git(clone, 'remote', 'set-url', 'origin', `http://reader@${host}/`);
  write(folder, {
    ask: `#!/bin/sh\ntouch ${folder}/asked\n`,
    '.gitconfig': `[credential]\nhelper = store --file ${folder}/git.password\n[core]\naskPass = ${folder}/ask\n`,
  });
  assert.doesNotMatch(await sync(5), /reader/);
  assert.ok(!existsSync(join(folder, 'asked')));
  writeFileSync(join(folder, 'git.password'), `http://reader:${encodeURIComponent(password())}@${host}\n`, {
    mode: 0o600,
  });
  await sync();
  assert.deepEqual(guests(), ['db', 'web']);
});

const notify = (...topics: string[]): Record<string, string> => ({
  'notify.yaml': `notify: { to: [{ exec: hooks/a.sh, when: [${topics.join(', ')}] }] }\n`,
});

test('a commit is reported by its effect', async (t) => {
  const { clone, token, push, sync } = repository(t, {
    ...HOOKED,
    ...notify('needs-person', 'down'),
    'hooks/a.sh': '#!/bin/sh\n',
  });
  const home = cluster(`file:${token}`);
  for (const [files, level, text] of [
    [
      { Dockerfile: 'FROM wiki', 'stacks/compose.yaml': 'services: {}', 'home.yaml': `# A comment\n${home}` },
      'none',
      /Nothing that/,
    ],
    [{ 'hooks/a.sh': '#!/bin/sh\ntrue\n' }, 'info', /Changed: hooks\/a\.sh\./],
    [{ 'home.yaml': `${home}nodes: { pve1: { fence: [manual] } }\n` }, 'info', /Changed: cluster home/],
    [{ 'home.yaml': `${home}nodes: { pve1: { fence: [] } }\n` }, 'warning', /pve1 loses its last fence/],
    [
      { 'guests/db.yaml': DB['db.yaml'], 'db.yaml.txt': DB['db.yaml'] },
      'warning',
      /txt is not read.*guests\/db\.yaml is not read/,
    ],
    [notify('needs-person'), 'warning', /loses the topics down/],
    [
      { 'web.yaml': HOOKED['web.yaml'].replace('checks: [', 'checks: [ping: 127.0.0.1, ') },
      'info',
      /web \(checks: tcp \S+ → ping \S+, tcp \S+\)\./,
    ],
  ] as const) {
    const commit = push(files);
    assert.match(await sync(), text);
    const message = readSyncRecord(clone)?.messages.find(({ event }) => event === commit);
    assert.equal(
      message === undefined ? 'none' : message.isWarning ? 'warning' : 'info',
      level,
      String(text),
    );
  }
  push(notify('down'));
  follow(await sync(2));
  assert.match(await sync(), /up to date/);
});
