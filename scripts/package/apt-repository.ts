/** Makes a directory with Debian packages a flat, signed apt repository. Flat, because a release has no directories. */

import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { $ } from '../dev/sh.ts';
import { refuseIfMain } from '../run-if-main.ts';

const sha256 = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex');

/**
 * Adds `Packages`, `InRelease`, and `proxwarden.sources` with the public key. `url`: where the files will be served.
 * `secretKey`: an armored OpenPGP key without a passphrase.
 */
export async function addAptRepository(dir: string, url: string, secretKey: string): Promise<void> {
  const debs = readdirSync(dir).filter((file) => file.endsWith('.deb'));
  const packages = Buffer.from((await Promise.all(debs.map((file) => entryOf(dir, file)))).join('\n'));
  // Without Valid-Until, since nothing signs a release again.
  const { signed, publicKey } = await sign(
    `Origin: ProxWarden
Label: ProxWarden
Date: ${new Date().toUTCString()}
SHA256:
 ${sha256(packages)} ${packages.length} Packages
`,
    secretKey,
  );
  writeFileSync(join(dir, 'Packages'), packages);
  writeFileSync(join(dir, 'InRelease'), signed);
  const key = publicKey
    .trim()
    .split('\n')
    .map((line) => ` ${line === '' ? '.' : line}\n`);
  // With the usual `./`, apt would put a dot into each path.
  writeFileSync(
    join(dir, 'proxwarden.sources'),
    `Types: deb\nURIs: ${url}\nSuites: /\nSigned-By:\n${key.join('')}`,
  );
}

async function entryOf(dir: string, file: string): Promise<string> {
  const bytes = readFileSync(join(dir, file));
  const { stdout: control } = await $`dpkg-deb --field ${join(dir, file)}`;
  return `${control}Filename: ${file}\nSize: ${bytes.length}\nSHA256: ${sha256(bytes)}\n`;
}

async function sign(text: string, secretKey: string): Promise<{ signed: string; publicKey: string }> {
  const home = mkdtempSync(join(tmpdir(), 'proxwarden-gpg-'));
  const gpg = async (input: string, ...words: string[]): Promise<string> =>
    (await $({ input, quiet: true })`gpg --homedir ${home} --batch --pinentry-mode loopback ${words}`).stdout;
  try {
    await gpg(secretKey, '--import');
    return {
      signed: await gpg(text, '--digest-algo', 'SHA512', '--clearsign'),
      publicKey: await gpg('', '--armor', '--export'),
    };
  } finally {
    await $`gpgconf --homedir ${home} --kill gpg-agent`;
    rmSync(home, { recursive: true, force: true });
  }
}

refuseIfMain(import.meta.url);
