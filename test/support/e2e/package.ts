/** Installs the package as users do: packed by npm, and installed from the tarball into a separate directory. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Ends } from './stage.ts';

export interface Installed {
  /** The directory of the installation, with its `node_modules`. */
  readonly folder: string;
  /** The directory of the package itself. */
  readonly root: string;
  /** The program, as npm has linked it. */
  readonly bin: string;
  readonly tarball: string;
}

/** Packs and installs the current build, without contacting a registry. It is deleted when the test ends. */
export function installPackage(t: Ends): Installed {
  const home = mkdtempSync(join(tmpdir(), 'proxwarden-package-'));
  t.after(() => rmSync(home, { recursive: true, force: true }));
  // `prepack` would replace the build, which other tests are using.
  npm(process.cwd(), 'pack', '--ignore-scripts', '--pack-destination', home);
  const [tarball = ''] = readdirSync(home);
  const folder = join(home, 'installed');
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
  npm(folder, 'install', '--offline', '--no-audit', '--no-fund', join(home, tarball));
  return {
    folder,
    tarball: join(home, tarball),
    root: join(folder, 'node_modules', 'proxwarden'),
    bin: join(folder, 'node_modules', '.bin', 'proxwarden'),
  };
}

function npm(cwd: string, ...words: string[]): void {
  const ran = spawnSync('npm', [...words, '--no-update-notifier'], {
    cwd,
    encoding: 'utf8',
    env: { PATH: process.env['PATH'], HOME: process.env['HOME'] },
  });
  assert.equal(ran.status, 0, `npm ${words.join(' ')}: ${ran.stdout}${ran.stderr}`);
}
