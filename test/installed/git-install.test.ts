/** `npm install -g` from a git URL and from a tarball. npm stays offline: its cache has the packages since `npm ci`. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';

const SOURCES = ['.gitignore', 'lib', 'package-lock.json', 'package.json', 'scripts', 'tsconfig.json'];

describe('npm install -g', () => {
  let home = '';
  let clone = '';
  before(() => {
    home = mkdtempSync(join(tmpdir(), 'proxwarden-install-'));
    clone = join(home, 'clone');
    for (const path of SOURCES) cpSync(path, join(clone, path), { recursive: true });
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args], {
        cwd: clone,
      });
    git('init', '--quiet');
    git('add', '.');
    git('commit', '--quiet', '--message', 'Sources');
  });
  after(() => rmSync(home, { recursive: true, force: true }));

  /** Runs npm in the clone, and returns its stderr. */
  function npm(...args: string[]): string {
    const { PATH, HOME, npm_config_cache, npm_config_registry } = process.env;
    const ran = spawnSync('npm', [...args, '--offline', '--no-audit', '--no-fund', '--no-update-notifier'], {
      cwd: clone,
      encoding: 'utf8',
      env: { PATH, HOME, npm_config_cache, npm_config_registry },
    });
    assert.equal(ran.status, 0, `npm ${args.join(' ')}: ${ran.stdout}${ran.stderr}`);
    return ran.stderr;
  }

  function assertInstalled(prefix: string, { linked = false } = {}): void {
    const help = execFileSync(join(prefix, 'bin', 'proxwarden'), ['--help'], { encoding: 'utf8' });
    assert.match(help, /^proxwarden <command>/);
    assert.equal(lstatSync(join(prefix, 'lib', 'node_modules', 'proxwarden')).isSymbolicLink(), linked);
  }

  test('from a git URL installs the command, also over an earlier installation', () => {
    const prefix = join(home, 'from-git');
    for (let time = 0; time < 2; time++) {
      npm('install', '--global', '--prefix', prefix, `git+file://${clone}`);
      assertInstalled(prefix);
    }
  });

  test('from the tarball of npm pack installs the command without a warning', () => {
    const manifest = readFileSync(join(clone, 'package.json'), 'utf8');
    npm('pack', '--pack-destination', home);
    assert.equal(readFileSync(join(clone, 'package.json'), 'utf8'), manifest, 'npm pack changes nothing');
    const tarball = readdirSync(home).find((name) => name.endsWith('.tgz')) ?? '';
    const prefix = join(home, 'from-tarball');
    assert.equal(npm('install', '--global', '--prefix', prefix, join(home, tarball)), '');
    assertInstalled(prefix);
  });

  test('from a directory keeps the link to it', () => {
    const prefix = join(home, 'from-directory');
    npm('install', '--global', '--prefix', prefix, '--install-links=false', '.');
    assertInstalled(prefix, { linked: true });
  });
});
