// Bundles the command line into dist/: one small entry and one chunk per command, loaded only when that command
// runs (cron pays the start-up every minute). `npm ci` runs it through prepare.mjs.
import { build, transform } from 'esbuild';
import { createHash } from 'node:crypto';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { licencesOf } from './licences.mjs';
import { undici } from './undici/plugin.mjs';
import { yargs } from './yargs/plugin.mjs';

/** In its place comes the digest of all chunks: what one build keeps for its next run is no other's (cache.ts). */
const BUILD_PLACE = 'build'.padEnd(64, '-');

/**
 * Files of dist/ that hold many chunks: those of these modules and of all that they import, unless a file before it has them.
 * A quiet run needs them all. To read and compile its chunks one by one would take a tenth of it.
 */
const TOGETHER = {
  'start.js': ['scripts/proxwarden.ts'],
  'status.js': ['node_modules/yargs/index.mjs', 'scripts/status.ts'],
  'quiet.js': [
    'scripts/check-and-failover.ts',
    'lib/system/own-addresses.ts',
    'lib/observe/probe.ts',
    'lib/observe/probes/http.ts',
    'lib/pve/client.ts',
    'lib/pve/http/login.ts',
    'lib/system/dispatcher.ts',
    'lib/util/undici.ts',
  ],
};

const MODULES = readdirSync('lib', { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => `lib/${path}`);
/** They make schemas when they run. They lie in schemas.js, so that `--version` need not compile them. */
const SCHEMAS = MODULES.filter((path) => /^(export )?const \w+ = z\b/m.test(readFileSync(path, 'utf8')));
/** Each has a chunk of its own, so that a run makes only the schemas by which it checks something. */
const ALONE = MODULES.filter((path) => SCHEMAS.includes(path) || path.startsWith('lib/model/'));

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const { metafile, outputFiles } = await build({
  // `warm` is for the code cache only.
  entryPoints: {
    main: 'scripts/proxwarden.ts',
    warm: 'scripts/dev/warm.ts',
    ...Object.fromEntries(ALONE.map((path) => [path.replaceAll('/', '-').replace('.ts', ''), path])),
  },
  outdir: 'dist',
  write: false,
  metafile: true,
  bundle: true,
  splitting: true,
  platform: 'node',
  format: 'esm',
  target: 'node20',
  // Without comments, most of which are of packages: a chunk whose letters are all ASCII is read in a third of the time. The
  // second pass below lays the code out again, for whoever reads a stack trace.
  minifyWhitespace: true,
  legalComments: 'external',
  sourcemap: false,
  alias: {
    assert: resolve('scripts/dev/yargs/assert.ts'),
    'escalade/sync': resolve('scripts/dev/yargs/find-up.ts'),
    y18n: resolve('scripts/dev/yargs/y18n.ts'),
  },
  plugins: [undici, yargs],
  logLevel: 'warning',
  define: { PROXWARDEN_VERSION: JSON.stringify(version), PROXWARDEN_BUILD: JSON.stringify(BUILD_PLACE) },
});
/** @satisfies {import('esbuild').TransformOptions} */
const cjs = /** @type {const} */ ({ format: 'cjs', platform: 'node', target: 'node20', logLevel: 'warning' });
// esbuild splits ES modules only, and Node 20 takes a code cache for scripts only.
/** @param {import('esbuild').OutputFile} file */
const isNotice = ({ path }) => path.endsWith('.LEGAL.txt');
const reached = reachedFrom(metafile, ['scripts/proxwarden.ts', 'scripts/dev/warm.ts']);
const files = filesOf(metafile);
const chunks = await Promise.all(
  outputFiles
    .filter(({ path }) => reached.has(basename(path)))
    .map(async ({ path, text }) => {
      const { code } = await transform(text, {
        ...cjs,
        supported: { 'dynamic-import': false },
        define: { 'import.meta.dirname': '__dirname', 'import.meta.url': '__url' },
      });
      const url = code.includes('__url')
        ? 'const __url=require("node:url").pathToFileURL(__filename).href;\n'
        : '';
      return { name: basename(path), code: url + later(code) };
    }),
);
rmSync('dist', { recursive: true, force: true });
mkdirSync('dist');
const digest = createHash('sha256');
for (const { code } of chunks) digest.update(code);
const id = digest.digest('hex');
const texts = new Map();
for (const { name, code } of chunks) {
  const file = files[`./${name}`] ?? name;
  // Strict, as the modules are that it was made of: a write to what is frozen must not pass in silence.
  const made = `"./${name}": function (exports, require, module, __filename, __dirname, later) {"use strict";\n${code}}`;
  texts.set(file, `${texts.get(file) ?? ''}${made},\n`);
}
for (const [file, text] of texts)
  writeFileSync(join('dist', file), `({\n${text.replaceAll(BUILD_PLACE, id)}})\n`);
writeFileSync('dist/THIRD-PARTY-LICENSES.txt', licencesOf(metafile, outputFiles.filter(isNotice)));
writeFileSync('dist/package.json', '{ "type": "commonjs" }\n');
const loader = await transform(readFileSync('scripts/dev/loader.ts', 'utf8'), {
  ...cjs,
  loader: 'ts',
  define: { FILES: JSON.stringify(files) },
});
writeFileSync('dist/proxwarden.js', `#!/usr/bin/env node\n${loader.code}`, { mode: 0o755 });
// It goes along: the caches fit only the Node that made them, so a package makes its own where it is installed.
copyFileSync('scripts/dev/code-cache.mjs', 'dist/code-cache.mjs');
const warmed = spawnSync(process.execPath, ['dist/code-cache.mjs'], { stdio: 'inherit' });
// Nothing is wrong without them, so an installation does not fail for it; that they are there is a test (dev/loader).
if (warmed.status !== 0) console.error('no code cache was made: each command starts a little slower');

/**
 * What a chunk imports runs when the chunk first uses it (loader.ts): a quiet run needs no failover, no YAML and no doctor, and V8
 * then need not even read them from its cache.
 * @param {string} code
 */
function later(code) {
  /** @type {string[]} */
  const names = [];
  const declared = code.replaceAll(/^var (import_\w+) = require\("([^"]+)"\);$/gm, (_all, name, path) => {
    names.push(name);
    return `var ${name} = later("${path}");`;
  });
  return names.length === 0
    ? code
    : declared.replaceAll(new RegExp(`\\b(${names.join('|')})\\.`, 'g'), '$1.it.');
}

/**
 * The names of all outputs that a run may load: esbuild also makes one of each entry point that is only to have a chunk of its own.
 * @param {import('esbuild').Metafile} built
 * @param {string[]} entries
 */
function reachedFrom({ outputs }, entries) {
  const found = new Set(
    Object.keys(outputs).filter((path) => entries.includes(outputs[path]?.entryPoint ?? '')),
  );
  for (const path of found)
    for (const { path: next, external } of outputs[path]?.imports ?? []) if (!external) found.add(next);
  return new Set([...found].map((path) => basename(path)));
}

/**
 * The file of each chunk that shares one.
 * @param {import('esbuild').Metafile} built
 */
function filesOf({ outputs }) {
  /** @type {Record<string, string>} */
  const shared = {};
  for (const [file, modules] of Object.entries(TOGETHER)) {
    const add = (/** @type {string} */ path) => {
      const name = `./${basename(path)}`;
      if (name in shared) return;
      const { inputs = {}, imports = [] } = outputs[path] ?? {};
      const makesSchemas = Object.keys(inputs).some((one) => one.includes('/zod/') || SCHEMAS.includes(one));
      shared[name] = makesSchemas ? 'schemas.js' : file;
      for (const { path: next, kind, external } of imports)
        if (kind === 'import-statement' && !external) add(next);
    };
    for (const module of modules) {
      const path = Object.keys(outputs).find((each) => outputs[each]?.entryPoint === module);
      if (path === undefined)
        throw new Error(`${module} has no chunk: it was renamed, or nothing imports it by import()`);
      add(path);
    }
  }
  return shared;
}
