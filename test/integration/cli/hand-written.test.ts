/** Advice for the owner of a hand-written inventory, and what `init` says when it adds to one. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { examplePorts } from '../../../lib/lab/control/example.ts';
import { scratchFolder } from '../../scratch.ts';
import { inProcess, openInside } from '../../support/e2e/in-process.ts';
import { told, type Ends } from '../../support/e2e/stage.ts';
import { git, write } from '../sync/repository.ts';

/** The README's inventory without its target, in a git repository. The lab has a third node, and no storage local-lvm. */
async function homelab(t: Ends) {
  const stage = await openInside(t, { speed: 20 });
  const endpoints = readFileSync(join(stage.dir, 'home.yaml'), 'utf8').match(/https:\/\/127\S+/g) ?? [];
  const [, yaml = ''] = /```yaml\n(.*?)```/s.exec(readFileSync('README.md', 'utf8')) ?? [];
  const cwd = scratchFolder('homelab');
  t.after(() => rmSync(cwd, { recursive: true }));
  const file = join(cwd, 'inventory', 'home.yaml');
  write(cwd, {
    'inventory/pve-root-ca.pem': readFileSync(join(stage.dir, '.lab', 'ca.pem'), 'utf8'),
    'inventory/home.yaml': yaml
      .replace(/\[https.*\]/, `[${endpoints.slice(0, 2).join(', ')}]`)
      .replace('10.0.0.53:53', `127.0.0.1:${examplePorts(stage.portBase).dns}`)
      .replace(/^notify:.*\n/m, '')
      .replace(/file:.*/, `file:${join(stage.dir, '.lab', 'token')}`),
  });
  git(cwd, 'init');
  return {
    cwd,
    edit: (change: (text: string) => string) => writeFileSync(file, change(readFileSync(file, 'utf8'))),
    run: async (line: string): Promise<string> =>
      told(await inProcess([...line.split(' '), '--inventory', 'inventory'], { cwd })),
  };
}

test('doctor and status show the YAML of a missing setting, and the storages that exist', async (t) => {
  const { run, edit } = await homelab(t);
  const [doctor, status] = [await run('doctor'), await run('status')];
  assert.match(doctor, /local-lvm was not found\s+→ .*such as local;/);
  assert.doesNotMatch(doctor + status, /proxwarden init(`|$)|`proxwarden doctor`/m);
  const settings = [/`(notify: .*?)`/.exec(status)?.[1], /`(canaries: .*?)`/.exec(doctor)?.[1]];
  edit((text) => `${text}${settings.join('\n')}\n`);
  assert.match(await run('validate'), /exit 2.*example topic.*openssl rand/s);
  edit((text) => text.replace('SECRET-TOPIC', '5f1c9a7e3b8d40269c7e1a3f5b9d8042'));
  assert.match(await run('validate'), /1 guest: 1 protected/);
});

test('doctor warns of a committed state', async (t) => {
  const { cwd, run } = await homelab(t);
  await run('pause');
  git(cwd, 'add', '--force', 'state');
  assert.match(await run('doctor'), /WARN +state-tracked/);
});

test('init says what will happen to a guest that it adds, and that the edit must be committed', async (t) => {
  const { run, edit } = await homelab(t);
  edit((text) => text.replace('local-lvm', 'local'));
  const output = await run('init --add 103 --skip-ports');
  const [outlook = '?'] = /If a service fails.*a restart, then.*/.exec(await run('validate')) ?? [];
  assert.match(output, /add db to the inventory/);
  assert.ok(output.includes(outlook), output);
  assert.match(output, /Commit and push home-\S+\.yaml/);
});

test('a path with ~ is named as the cause, and only that of the API makes the inventory invalid', async (t) => {
  const { run, edit } = await homelab(t);
  edit(
    (text) => `${text}notify: { to: [{ gotify: { url: 'https://127.0.0.1:1', token: 'file:~/gotify' } }] }\n`,
  );
  assert.match(await run('validate'), /^(?=.*starts with ~)(?=.*1 protected)/s);
  edit((text) => text.replace(/file:.*/, 'file:~/home.token'));
  const output = await run('check');
  assert.match(output, /api\.token.*starts with ~/);
  assert.doesNotMatch(output, /--new-token/);
});
