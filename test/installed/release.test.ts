/**
 * Runs the steps of the release workflow, with a `docker` that only records its calls, and a `gh` as strict as the real
 * one.
 */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { readWorkflow, runWorkflow, type JobRan } from '../integration/ci/workflow.ts';
import { createSigningKey, hasGpg } from './signing-key.ts';

const skip = !(hasGpg && spawnSync('dpkg-deb', ['--version']).status === 0) && 'needs dpkg-deb and gpg';

/** The files that the packages are made of. */
const NEEDED = '.github LICENSE README.md dist docs inventory lib package.json scripts'.split(' ');

const FAKES = {
  docker: '[ -z "${APT_SIGNING_KEY:-}" ] || exit 1; [ "$1" != save ] || echo "an image of $2"',
  // Outside a checkout gh needs to be told the repository. GitHub renames uploaded files with unusual names.
  gh: `if [ -z "\${GH_TOKEN:-}" ]; then
  echo 'gh: To use GitHub CLI in a GitHub Actions workflow, set the GH_TOKEN environment variable.' >&2
  exit 4
fi
case " $* " in
*' --repo '* | *' -R '*) ;;
*) [ -n "\${GH_REPO:-}" ] || git rev-parse --git-dir >/dev/null 2>&1 || {
  echo 'failed to run git: fatal: not a git repository (or any of the parent directories): .git' >&2
  exit 1
} ;;
esac
if [ "$2" = view ]; then
  [ -n "\${RELEASED:-}" ]
  exit
fi
while [ "$1" != -- ]; do shift; done
shift
mkdir "$ASSETS"
for file; do cp -- "$file" "$ASSETS/$(basename "$file" | sed 's/[^A-Za-z0-9._+-]/./g')"; done`,
};

test(
  'a tag creates a release with packages, images and checksums, and a wrong tag creates nothing',
  { skip },
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'proxwarden-release-'));
    t.after(() => rmSync(folder, { recursive: true, force: true }));
    const [bin, asked] = [join(folder, 'bin'), join(folder, 'asked')];
    mkdirSync(bin);
    for (const [name, does] of Object.entries(FAKES))
      writeFileSync(join(bin, name), `#!/bin/sh\necho "${name} $*" >>'${asked}'\n${does}\n`, { mode: 0o755 });
    const version = execFileSync(process.execPath, ['dist/proxwarden.js', '--version'], {
      encoding: 'utf8',
    }).trim();

    /** Runs the release on a tree that was built by `built`. */
    const release = (
      tag: string,
      name: string,
      { built = version, key = '', ...more }: Record<string, string> = {},
    ): Promise<JobRan> => {
      rmSync(asked, { force: true });
      return runWorkflow('release', {
        folder,
        event: {},
        contexts: { 'github.token': 'the-token-of-the-job', 'secrets.APT_SIGNING_KEY': key },
        env: {
          PATH: `${bin}:${process.env['PATH'] ?? ''}`,
          GITHUB_REF_NAME: tag,
          GITHUB_SERVER_URL: 'https://forge.invalid',
          GITHUB_REPOSITORY: 'owner/name',
          SOURCE_DATE_EPOCH: '1766000000',
          // Compression would take three seconds each time.
          DPKG_DEB_COMPRESSOR_LEVEL: '0',
          ASSETS: join(folder, name),
          ...more,
        },
        instead: ({ uses = '', run = '' }, tree) => {
          if (uses.startsWith('actions/checkout@'))
            return () => {
              for (const path of NEEDED) cpSync(path, join(tree, path), { recursive: true });
              for (const path of ['package.json', ...readdirSync('dist').map((file) => join('dist', file))])
                if (built !== version && /\.js(on)?$/.test(path)) rename(join(tree, path), version, built);
            };
          if (run.startsWith('npm ci'))
            return () => symlinkSync(resolve('node_modules'), join(tree, 'node_modules'));
          return uses !== '' || run.startsWith('sudo ') ? () => undefined : undefined;
        },
      });
    };

    const wrong = await release('v99.0.0', 'none');
    assert.equal(wrong.code, 2, wrong.log);
    assert.match(wrong.log, /::error::the tag v99\.0\.0 is not v\d/);
    assert.ok(!existsSync(asked) && !existsSync(join(folder, 'none')));

    const ran = await release(`v${version}`, 'new');
    assert.equal(ran.code, 0, ran.log);
    const assets = join(folder, 'new');
    offers(assets, version);
    assert.match(readFileSync(asked, 'utf8'), new RegExp(`^gh release create v${version} --verify-tag`, 'm'));
    const tarball = join(assets, `proxwarden-${version}.tgz`);
    // npm warns about install scripts at every installation.
    const manifest = execFileSync('tar', ['-xOzf', tarball, 'package/package.json'], { encoding: 'utf8' });
    assert.doesNotMatch(manifest, /"(preinstall|install|postinstall|prepare)":/);

    const early = `${version}-rc.1`;
    const again = await release(`v${early}`, 'again', {
      built: early,
      RELEASED: 'yes',
      key: createSigningKey(),
    });
    assert.equal(again.code, 0, again.log);
    offers(join(folder, 'again'), early, `${version}.rc.1`, ['InRelease', 'Packages', 'proxwarden.sources']);
    const offered = (file: string): string[] => readFileSync(join(folder, 'again', file), 'utf8').split('\n');
    assert.ok(offered('Packages').includes(`Filename: proxwarden_${version}.rc.1_all.deb`));
    assert.ok(
      offered('proxwarden.sources').includes(
        'URIs: https://forge.invalid/owner/name/releases/latest/download/',
      ),
    );
    assert.match(readFileSync(asked, 'utf8'), new RegExp(`^gh release upload v${early} --clobber`, 'm'));
    assert.equal(readWorkflow('release').concurrency?.['cancel-in-progress'], false);
  },
);

function rename(file: string, version: string, built: string): void {
  const text = readFileSync(file, 'utf8');
  if (text.includes(`"${version}"`))
    writeFileSync(file, text.replaceAll(`"${version}"`, JSON.stringify(built)));
}

/** Checks the release assets, and that the checksums match them under their download names. */
function offers(assets: string, version: string, debian = version, more: readonly string[] = []): void {
  const files = [
    `proxwarden-${version}-image-amd64.tar.gz`,
    `proxwarden-${version}-image-arm64.tar.gz`,
    `proxwarden-${version}.tgz`,
    `proxwarden_${debian}_all.deb`,
    ...more,
  ].toSorted();
  assert.deepEqual(readdirSync(assets), ['SHA256SUMS', ...files].toSorted());
  const sums = readFileSync(join(assets, 'SHA256SUMS'), 'utf8').trimEnd().split('\n');
  assert.deepEqual(
    sums.map((line) => line.replace(/^\S+ [ *]/, '')),
    files,
  );
  execFileSync('sha256sum', ['--check', '--strict', '--quiet', 'SHA256SUMS'], { cwd: assets });
}
