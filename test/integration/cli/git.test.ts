/** The state and the secrets stay out of the inventory's git repository, or `validate` warns. */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isStateEntry } from '../../../lib/state/directory/git-ignore.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { told, type Ends } from '../../support/e2e/stage.ts';
import { AUTOMATIC, playHome } from '../../support/harness/one-guest.ts';
import { cluster, follow, git, repository, write, type Files } from '../sync/repository.ts';

function homelab(t: Ends, files: Files = {}) {
  const { clone, dir } = repository(t, files);
  const state = join(clone, 'state');
  const run = async (...words: string[]): Promise<string> => {
    const ran = await inProcess([...words, '--inventory', dir, '--state', state]);
    assert.equal(ran.code, 0, told(ran));
    return ran.stdout + ran.stderr;
  };
  const untracked = (): string[] => git(clone, 'ls-files', '-o', '--exclude-standard').match(/.+/g) ?? [];
  return { clone, dir, state, run, untracked };
}

for (const [what, before] of [
  ['a new state directory', {}],
  ['that of an earlier release', { 'days/2026-11-22.json': '{}', 'events.1.ndjson': '' }],
] as const)
  test(`${what} ignores itself, so a pause survives git stash -u`, async (t) => {
    const { clone, dir, state, run, untracked } = homelab(t);
    write(state, before);
    await run('pause');
    assert.deepEqual(untracked(), []);
    const paused = readFileSync(join(state, 'state.json'), 'utf8');
    write(dir, { draft: 'text' });
    git(clone, 'stash', '-u');
    assert.equal(readFileSync(join(state, 'state.json'), 'utf8'), paused);
    write(state, { 'notes.json': 'added later' });
    assert.deepEqual(untracked(), ['state/notes.json']);
  });

test('the files of a command that only reads stay out of git too', async (t) => {
  const { dir, state, untracked } = homelab(t);
  // Only the built program caches the inventory.
  write(state, { 'inventory.json': '{}', 'prediction.json': '{}' });
  await inProcess(['status', '--inventory', dir, '--state', state]);
  assert.deepEqual(untracked(), []);
});

test("a directory with the owner's files, or the owner's .gitignore, is left alone", async (t) => {
  const mixed = homelab(t);
  write(mixed.state, { 'notes.txt': 'mine', 'plans/garden.md': 'mine' });
  await mixed.run('pause');
  assert.ok(!existsSync(join(mixed.state, '.gitignore')));
  const own = homelab(t);
  write(own.state, { '.gitignore': 'lock\n' });
  await own.run('pause');
  assert.equal(readFileSync(join(own.state, '.gitignore'), 'utf8'), 'lock\n');
});

test('the ignored names cover what a failover and earlier releases write', async () => {
  const versions = 'test/integration/state/versions';
  const names = readdirSync(versions, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? readdirSync(join(versions, entry.name)) : [],
  );
  await playHome(AUTOMATIC, [
    'cron 2 --for 55s --every 10s',
    'kill pve1',
    'cron 4',
    'expect running web on pve2',
    (stage) => void names.push(...readdirSync(stage.stateOf('a'))),
  ]);
  assert.deepEqual(
    names.filter((name) => !isStateEntry(name)),
    [],
  );
});

test('validate warns of a tracked state, until its advice is followed', async (t) => {
  const { clone, state, run } = homelab(t);
  await run('pause');
  git(clone, 'add', '--force', 'state');
  await run('unpause');
  const output = await run('validate');
  assert.match(output, /warning: git tracks the state/);
  follow(output);
  assert.doesNotMatch(await run('validate'), /git tracks/);
  assert.ok(existsSync(join(state, 'state.json')));
});

test('validate warns of a tracked secret, also when it compares, until its advice is followed', async (t) => {
  const { dir, run } = homelab(t, { 'home.yaml': cluster('file:home.token'), 'home.token': 'text' });
  const output = await run('validate');
  const warning = /warning: git tracks the secret file \S+home\.token.*replace the token/;
  assert.match(output, warning);
  assert.match(await run('validate', '--against', 'HEAD'), warning);
  execSync(/`(git .*?)`/.exec(output)?.[1] ?? 'false', { cwd: dir, stdio: 'pipe' });
  assert.doesNotMatch(await run('validate'), /git tracks/);
});

for (const [file, isWarned] of [
  ['ca.pem', true],
  ['certs/ca.pem', true],
  ['home.token', false],
] as const)
  test(`a comparison ${isWarned ? 'warns' : 'does not warn'} that ${file} is deleted and still in use`, async (t) => {
    const ca = isWarned ? file : 'ca.pem';
    const { dir, run } = homelab(t, {
      'home.yaml': cluster('file:home.token').replace(' }', `, tls: { ca: ${ca} } }`),
      'home.token': 'text',
      [ca]: 'text',
    });
    assert.doesNotMatch(await run('validate', '--against', 'HEAD'), /is deleted/);
    git(dir, 'rm', file);
    const output = await run('validate', '--against', 'HEAD', '--markdown');
    assert.equal(output.includes(`⚠️ \`${file} is deleted`), isWarned, output);
    // A file that git has never had may exist on the ProxWarden host.
    git(dir, 'commit', '-m', 'delete');
    assert.doesNotMatch(await run('validate', '--against', 'HEAD'), /is deleted/);
  });
