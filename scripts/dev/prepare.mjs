// npm's `prepare` step: builds the command after `npm ci`, before `npm pack`, and in an installation from a git URL.
// It imports no package, because it may have to install them first. `prepack` and `postpack` keep this step out of the
// tarball's package.json: npm would warn about it at every installation.

import './node-version.mjs';
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { join, sep } from 'node:path';

const { npm_execpath: npm = '', npm_config_cache: cache, npm_config_global_prefix: prefix } = process.env;

/** @param {string[]} args */
function node(...args) {
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * `npm install -g git+…` runs an inner install in a temporary clone. That install inherits `--global`, and so puts a link to
 * the clone where the package belongs. npm would unpack the package through the link, and then delete the clone.
 * A link to any other clone is what `npm link` and `npm install -g .` are meant to make.
 */
function replaceLinkToTemporaryClone() {
  if (cache === undefined || prefix === undefined || !existsSync(cache)) return;
  const clone = realpathSync('.');
  if (!clone.startsWith(realpathSync(cache) + sep)) return;
  const link = join(prefix, 'lib', 'node_modules', 'proxwarden');
  if (!existsSync(link) || !lstatSync(link).isSymbolicLink() || realpathSync(link) !== clone) return;
  unlinkSync(link);
  mkdirSync(link);
}

// Up to npm 10, `npm pack --ignore-scripts` runs `prepare` anyway.
if (process.env['npm_config_ignore_scripts'] === 'true') process.exit(0);
// A global install skips the dev dependencies, which are all that the build needs.
if (!existsSync('node_modules/esbuild'))
  node(npm, 'ci', '--global=false', '--location=project', '--include=dev', '--ignore-scripts', '--no-audit');
node('scripts/dev/build.mjs');
replaceLinkToTemporaryClone();
