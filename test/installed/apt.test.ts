/**
 * Runs real apt against releases on a local server that redirects as GitHub does. apt and dpkg have their own root
 * directory, and the package is a stand-in with one file; debian.test.ts installs the real one.
 */

import assert from 'node:assert/strict';
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import * as z from 'zod';
import { addAptRepository } from '../../scripts/package/apt-repository.ts';
import { scratchFolder } from '../scratch.ts';
import { createSigningKey, hasGpg } from './signing-key.ts';

const skip = !(hasGpg && spawnSync('apt-get', ['--version']).status === 0) && 'needs apt and gpg';

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

async function listen(t: TestContext, respond: RequestListener): Promise<string> {
  const server = createServer(respond).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${z.object({ port: z.number() }).parse(server.address()).port}`;
}

/** Serves the directories of `folder` as releases. Returns the URL of the latest one. */
async function serveReleases(t: TestContext, folder: string, latest: () => string): Promise<string> {
  const storage = await listen(t, ({ url = '' }, response) => {
    const [, path = ''] = /^\/asset\/(.+)\?sig=a%2Bb&expires=1$/.exec(url) ?? [];
    if (path !== '' && existsSync(join(folder, path))) response.end(readFileSync(join(folder, path)));
    else response.writeHead(404).end();
  });
  const forge: string = await listen(t, ({ url = '' }, response) => {
    const [, file] = /^\/releases\/latest\/download\/([^/]+)$/.exec(url) ?? [];
    const [, asset] = /^\/releases\/download\/([^/]+\/[^/]+)$/.exec(url) ?? [];
    if (file !== undefined)
      response.writeHead(302, { location: `${forge}/releases/download/${latest()}/${file}` });
    else if (asset !== undefined)
      response.writeHead(302, { location: `${storage}/asset/${asset}?sig=a%2Bb&expires=1` });
    else response.writeHead(404);
    response.end();
  });
  return `${forge}/releases/latest/download/`;
}

/** Returns an apt-get that reads no configuration of this machine, and installs below `root`. */
function aptIn(root: string): (...words: string[]) => Promise<unknown> {
  for (const dir of [
    'etc/apt/apt.conf.d',
    'etc/apt/preferences.d',
    'etc/apt/sources.list.d',
    'var/lib/apt/lists/partial',
    'var/cache/apt/archives/partial',
    'var/log/apt',
  ])
    mkdirSync(join(root, dir), { recursive: true });
  write(join(root, 'var/lib/dpkg/status'), '');
  write(
    join(root, 'apt.conf'),
    `Dir "${root}/";
Dir::State::status "${root}/var/lib/dpkg/status";
APT::Sandbox::User "root";
DPkg::Options { "--root=${root}"; "--log=${root}/var/log/dpkg.log"; "--force-not-root"; };
`,
  );
  const env = { PATH: `${process.env['PATH']}:/usr/sbin:/sbin`, APT_CONFIG: join(root, 'apt.conf') };
  return (...words) => promisify(execFile)('apt-get', ['-y', ...words], { env, timeout: 60_000 });
}

test('apt installs and upgrades from the latest release, and refuses a forged one', { skip }, async (t) => {
  const folder = scratchFolder('apt');
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const [root, key] = [join(folder, 'root'), createSigningKey()];
  let latest = '';
  const url = await serveReleases(t, folder, () => latest);
  const release = async (version: string, signingKey = key): Promise<string> => {
    const [tree, dir] = [join(folder, 'tree'), join(folder, version)];
    const fields = `Version: ${version}+20260101000000\nArchitecture: all\nMaintainer: Test <test@example.invalid>`;
    write(join(tree, 'DEBIAN/control'), `Package: proxwarden\n${fields}\nDescription: one line\n and more\n`);
    write(join(tree, 'version'), version);
    mkdirSync(dir);
    const deb = join(dir, `proxwarden_${version}_all.deb`);
    execFileSync('dpkg-deb', ['--root-owner-group', '-Znone', '--build', tree, deb]);
    await addAptRepository(dir, url, signingKey);
    latest = version;
    return deb;
  };
  const apt = aptIn(root);
  const update = (): Promise<unknown> => apt('update', '--error-on=any');
  const installed = (): string => readFileSync(join(root, 'version'), 'utf8');

  await release('1.0.0');
  copyFileSync(
    join(folder, latest, 'proxwarden.sources'),
    join(root, 'etc/apt/sources.list.d/proxwarden.sources'),
  );
  await update();
  await apt('install', 'proxwarden');
  assert.equal(installed(), '1.0.0');

  await release('1.1.0');
  await update();
  await apt('upgrade');
  assert.equal(installed(), '1.1.0');

  await release('1.2.0', createSigningKey());
  await assert.rejects(update(), /NO_PUBKEY|Missing key/);
  await apt('upgrade');
  assert.equal(installed(), '1.1.0');

  appendFileSync(await release('1.3.0'), 'altered');
  await update();
  await assert.rejects(apt('upgrade'), /unexpected size|Hash Sum mismatch/);
  assert.equal(installed(), '1.1.0');
});
