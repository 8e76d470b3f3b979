/** Real repositories: a forge, an author's clone, and the clone of a ProxWarden host. */

import assert from 'node:assert/strict';
import { execFileSync, execSync } from 'node:child_process';
import { mkdtempSync, chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { readSyncRecord } from '../../../lib/inventory/read/clone.ts';
import { tokenSecret } from '../../secrets.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { told, type Ends } from '../../support/e2e/stage.ts';

/** By path; null deletes the file. */
export type Files = Readonly<Record<string, string | null>>;

export function git(cwd: string, ...args: string[]): string {
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid'];
  const env = { PATH: process.env['PATH'] };
  return execFileSync('git', [...identity, ...args], { cwd, env, encoding: 'utf8', stdio: 'pipe' }).trim();
}

/** Runs the first git or rm command in the advice, as printed. */
export function follow(output: string): void {
  const command = /`((?:git|rm) [^`]*)`/.exec(output)?.[1] ?? assert.fail(output);
  execSync(command, { stdio: 'pipe', env: { PATH: process.env['PATH'] } });
}

export function write(dir: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(dir, name);
    mkdirSync(dirname(path), { recursive: true });
    if (text === null) rmSync(path);
    else writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }
}

export function guest(name: string, vmid: number, more = ''): string {
  return `cluster: home\ndefaults: { backup: { storage: nas }, failover: { restoreStorage: local } }\nguests:\n  ${name}: { vmid: ${vmid}, nodes: [pve2], checks: [tcp: '127.0.0.1:${vmid}'], ${more} }\n`;
}

export function cluster(token: string): string {
  return `cluster: home\napi: { endpoints: ['https://127.0.0.1:8006'], token: '${token}' }\n`;
}

/** Publishes what is in `clone`. Returns a function that pushes a commit from elsewhere. */
export function publish(clone: string, folder: string, below: string): (files: Files) => string {
  const [forge, author] = [join(folder, 'forge'), join(folder, 'author')];
  git(clone, 'init', '-b', 'main');
  git(clone, 'add', '.');
  git(clone, 'commit', '-m', 'first');
  git(folder, 'init', '--bare', '-b', 'main', forge);
  git(clone, 'remote', 'add', 'origin', forge);
  git(clone, 'push', '-u', 'origin', 'main');
  git(folder, 'clone', forge, author);
  return (files) => {
    write(join(author, below), files);
    git(author, 'add', '--all', '--force');
    git(author, 'commit', '-m', 'change');
    git(author, 'push', '--force');
    return git(author, 'rev-parse', 'HEAD');
  };
}

export function repository(
  t: Ends,
  files: Files = {},
  folder = mkdtempSync(join(tmpdir(), 'proxwarden-sync-')),
) {
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  chmodSync(folder, 0o755);
  const clone = join(folder, 'clone');
  const dir = join(clone, 'inventory');
  const token = join(folder, 'home.token');
  writeFileSync(token, `a@pve!b=${tokenSecret()}\n`, { mode: 0o600 });
  write(dir, { 'home.yaml': cluster(`file:${token}`), 'web.yaml': guest('web', 101), ...files });
  return {
    folder,
    clone,
    dir,
    token,
    push: publish(clone, folder, 'inventory'),
    /** Asserts the exit code, and returns the output. */
    sync: async (code = 0, ...flags: string[]): Promise<string> => {
      const ran = await inProcess(['sync', '--inventory', dir, ...flags], { env: { HOME: folder } });
      assert.equal(ran.code, code, told(ran));
      return ran.stdout + ran.stderr;
    },
    guests: () => Object.keys(loadInventory(dir).guests).toSorted(),
    revision: () => loadInventory(dir).checkout?.revision,
    titles: () => readSyncRecord(clone)?.messages.map(({ title }) => title.replace(/ [0-9a-f]{8}/, '')),
  };
}
