/**
 * Builds and uploads the release files for a tag: npm package, Debian package, container images, checksums.
 * GITHUB_REF_NAME is the tag, GITHUB_REPOSITORY its repository, GH_TOKEN a token that may write its releases.
 * With APT_SIGNING_KEY, the release is also an apt repository.
 *   node --import=tsx scripts/package/release.ts
 */

import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { $ } from '../dev/sh.ts';
import { addAptRepository } from './apt-repository.ts';

const { GITHUB_REF_NAME: tag = '', GITHUB_REPOSITORY: repository = '' } = process.env;
const { GITHUB_SERVER_URL: server = '', APT_SIGNING_KEY: signingKey = '' } = process.env;
// No other program may inherit the key.
delete process.env['APT_SIGNING_KEY'];
/** The output of these commands goes to the job's log. */
const shown = $({ stdio: 'inherit' });

/** Builds all release files in the directory `out`. `context` is an empty directory for docker. */
async function build(version: string, out: string, context: string): Promise<void> {
  // As `prepack` does, but without building again.
  await $`npm pkg delete scripts.prepare`;
  await $`npm pack --ignore-scripts --silent --pack-destination ${out}`;
  const made = await $`${process.execPath} --import=tsx scripts/package/deb.ts ${out}`;
  await $`cp ${made.stdout.trim()} scripts/package/Containerfile scripts/package/minutely.sh ${context}`;
  for (const arch of ['amd64', 'arm64']) {
    const [image, platform] = [`proxwarden:${version}`, `linux/${arch}`];
    const tar = join(out, `proxwarden-${version}-image-${arch}.tar`);
    await shown`docker build --platform ${platform} --tag ${image} --file ${context}/Containerfile ${context}`;
    await shown`docker run --rm --platform ${platform} ${image} proxwarden --version`;
    await $`docker save ${image} >${tar}`;
    await $`gzip -9n ${tar}`;
  }
}

/** Adds the apt repository and the checksums, and uploads everything to GitHub. */
async function offer(out: string): Promise<void> {
  // GitHub replaces the `~` in the Debian version of a pre-release with a dot. The checksums need the names of the
  // downloads.
  for (const file of readdirSync(out)) renameSync(join(out, file), join(out, file.replaceAll('~', '.')));
  if (signingKey !== '')
    await addAptRepository(out, `${server}/${repository}/releases/latest/download/`, signingKey);
  // gh can't find the repository in a checkout here, so it needs the variable.
  const options = { cwd: out, env: { ...process.env, GH_REPO: repository } };
  await $(options)`sha256sum -- ${readdirSync(out).toSorted()} >SHA256SUMS`;
  await shown(options)`cat SHA256SUMS`;
  const files = readdirSync(out);
  // A pre-release must not become the latest one, from which apt upgrades.
  const kind = tag.includes('-') ? ['--prerelease'] : [];
  // A manually created release keeps its notes.
  if ((await $({ ...options, nothrow: true, quiet: true })`gh release view ${tag}`).ok)
    await shown(options)`gh release upload ${tag} --clobber -- ${files}`;
  else await shown(options)`gh release create ${tag} --verify-tag --generate-notes ${kind} -- ${files}`;
}

const version = (await $`${process.execPath} dist/proxwarden.js --version`).stdout.trim();
if (tag === `v${version}`) {
  const work = mkdtempSync(join(tmpdir(), 'proxwarden-release-'));
  const [out, context] = [join(work, 'out'), join(work, 'context')];
  try {
    for (const folder of [out, context]) mkdirSync(folder);
    await build(version, out, context);
    await offer(out);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
} else {
  console.log(`::error::the tag ${tag} is not v${version}, the version in package.json`);
  process.exitCode = 2;
}
