/** In each state of the clone and of the remote, `sync` recovers, or names the cause and a command that loses nothing. */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { remoteOf } from '../../../lib/features/setup/install/git.ts';
import { partialDownloads } from '../../../lib/features/sync/act/leftovers.ts';
import { readSyncRecord } from '../../../lib/inventory/read/clone.ts';
import { listen } from '../../support/observe/probe-helpers.ts';
import { follow, git, guest, repository, write } from './repository.ts';

const DB = { 'db.yaml': guest('db', 102) };

function shell(cwd: string, line: string): void {
  const identity = 'git() { command git -c user.name=test -c user.email=test@example.invalid "$@"; }';
  execSync(`${identity}; ${line}`, { cwd, stdio: 'pipe', env: { PATH: process.env['PATH'] } });
}

const pushed = (line: string): string =>
  `cd ../author && ${line} && git add . && git commit -m more && git push`;

/** The command that causes the state, in the clone. Without an exit code and a cause, `sync` must recover. */
const STATES: Readonly<Record<string, readonly [string, number?, RegExp?]>> = {
  'old locks and downloads': [
    "cd .git; touch -d '1 hour ago' index.lock HEAD.lock refs/remotes/origin/main.lock objects/pack/tmp_pack_a",
  ],
  'file names in Latin-1': [pushed(String.raw`touch "$(printf 'a\374')" "$(printf 'inventory/a\337')"`)],
  'a new lock': ['touch .git/index.lock', 75, /another git command/],
  'a renamed branch': ['git -C ../forge branch -m main trunk', 4, /no longer exists[^]*follow trunk/],
  'a detached HEAD': ['git switch --detach', 2, /not on a branch/],
  'another branch': ['git switch -c try', 2, /no upstream/],
  'no upstream': ['git branch --unset-upstream', 2, /no upstream/],
  'an unfinished merge': ['git fetch && git merge --no-ff --no-commit origin/main', 4, /merge is unfinished/],
  'an empty index': [': >.git/index', 1, /is damaged/],
  'an empty HEAD': [': >.git/HEAD', 1, /is damaged/],
  'an empty branch': [': >.git/refs/heads/main', 1, /is damaged/],
  'an empty remote branch': [': >.git/refs/remotes/origin/main', 1, /is damaged/],
  'empty objects': ['chmod -R u+w .git; truncate -s 0 .git/objects/??/*', 1, /is damaged/],
};

for (const [state, [line, code, cause]] of Object.entries(STATES))
  test(`a merge arrives after ${state}`, async (t) => {
    const { clone, dir, push, sync, guests } = repository(t);
    await sync();
    write(dir, { 'web.yaml': guest('edited', 101) });
    push(DB);
    shell(clone, line);
    if (cause !== undefined) {
      const output = await sync(code);
      assert.match(output, cause);
      follow(output);
    }
    await sync();
    assert.deepEqual([guests(), partialDownloads(clone)], [['db', 'edited'], []]);
  });

test('an emptied repository gets its branch back, and a new default branch is reported', async (t) => {
  const { clone, sync, titles } = repository(t);
  shell(clone, 'git -C ../forge update-ref -d refs/heads/main');
  follow(await sync(4));
  await sync();
  shell(clone, 'cd ../forge && git branch trunk && git symbolic-ref HEAD refs/heads/trunk');
  const file = '.git/proxwarden/sync.json';
  write(clone, {
    [file]: readFileSync(join(clone, file), 'utf8').replace(/(?<="remoteHead"[^}]*"at": )\d+/, '0'),
  });
  await sync();
  assert.match(titles()?.at(-1) ?? '', /default branch has changed/);
});

test('a clone that was left on the branch of a pull request is reported once', async (t) => {
  const { clone, sync } = repository(t);
  await sync();
  shell(clone, 'git switch -qc proposal && git push -qu origin HEAD');
  const file = '.git/proxwarden/sync.json';
  for (let hour = 0; hour < 2; hour += 1) {
    write(clone, {
      [file]: readFileSync(join(clone, file), 'utf8').replace(/(?<="remoteHead"[^}]*"at": )\d+/, '0'),
    });
    await sync();
  }
  const [warning, ...others] = readSyncRecord(clone)?.messages.filter(({ isWarning }) => isWarning) ?? [];
  assert.deepEqual(others, []);
  assert.match(`${warning?.text} ${warning?.next}`, /follows origin\/proposal.* switch main`/);
});

test('a broken download leaves no file, and a commit that unpacks to too much is refused', async (t) => {
  const { clone, sync } = repository(t);
  shell(clone, pushed('head -c 2000000 /dev/urandom >photo'));
  git(
    clone,
    'config',
    'remote.origin.uploadpack',
    'cut() { git upload-pack "$@" | dd bs=1000 count=500; }; cut',
  );
  await sync(5);
  assert.deepEqual(partialDownloads(clone), []);
  git(clone, 'config', '--unset', 'remote.origin.uploadpack');
  const copies = 'id=$(git rev-parse :photo); seq -f "100644 $id\tcopy%g" 60 | git update-index --index-info';
  shell(clone, `cd ../author; ${copies}; git commit -m copies; git push`);
  assert.match(await sync(2), /changes more than 100 MiB/);
});

test('no form of a credential in the URL is shown, and a readable one is reported', async (t) => {
  const { clone, sync, titles } = repository(t);
  const host = `127.0.0.1:${await listen(
    t,
    createServer((_, response) => response.writeHead(500).end()),
  )}`;
  // Stands in for a transport that quotes its whole address, and pieces of it.
  write(clone, { '.git/ssh': '#!/bin/sh\necho "$@" >&2; git config remote.origin.url >&2; exit 1\n' });
  git(clone, 'config', 'core.sshCommand', join(clone, '.git/ssh'));
  for (const url of [
    `http://me:hidden@${host}/a`,
    `http://hidden-0123456789@${host}/a`,
    `http://${host}/a?access_token=hidden`,
    'ssh://me:hidden1/hidden2@hidden3@127.0.0.1/a',
  ]) {
    git(clone, 'remote', 'set-url', 'origin', url);
    const output = await sync(5);
    assert.doesNotMatch(output + JSON.stringify(remoteOf(clone)), /hidden/);
    assert.match(output, /other users can read/);
  }
  chmodSync(join(clone, '.git/config'), 0o600);
  await sync(5);
  assert.deepEqual(titles(), ['a git credential is exposed', 'Resolved: no git credential is exposed']);
});
