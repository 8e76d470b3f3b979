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

/** Replaced by the digest of all chunks, so that one build never uses the cache of another (cache.ts). */
const BUILD_PLACE = 'build'.padEnd(64, '-');

/**
 * Files in dist/ that combine many chunks: those of these modules and their imports, unless an earlier file has them.
 * A quiet run needs them all, and would spend a tenth of its time reading and compiling them one by one.
 */
const TOGETHER = {
  'start.js': ['scripts/proxwarden.ts'],
  'status.js': ['node_modules/yargs/index.mjs', 'scripts/status.ts'],
  'quiet.js': [
    'scripts/check-and-failover.ts',
    'lib/system/own-addresses.ts',
    'lib/observe/checks/probe.ts',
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
/** These modules build schemas when they run. They go into schemas.js, so that `--version` need not compile them. */
const SCHEMAS = MODULES.filter((path) => /^(export )?const \w+ = z\b/m.test(readFileSync(path, 'utf8')));
/** Each gets a separate chunk, so that a run builds only the schemas that it uses. */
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
  // Strip comments, most of which come from packages: an ASCII-only chunk is read in a third of the time. The second
  // pass below formats the code again, to keep stack traces readable.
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
  // Strict mode, as in the source modules: a write to a frozen object must throw.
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
// Shipped with the build: caches are valid only for the Node that created them, so each installation creates its own.
copyFileSync('scripts/dev/code-cache.mjs', 'dist/code-cache.mjs');
const warmed = spawnSync(process.execPath, ['dist/code-cache.mjs'], { stdio: 'inherit' });
// The caches are optional, so a failure must not break an installation. A test (dev/loader) checks that they exist.
if (warmed.status !== 0)
  console.error('could not create the code cache; commands will start slightly slower');

/**
 * Makes a chunk's imports lazy (loader.ts). A quiet run needs no failover, YAML or doctor code, so V8 need not even
 * read that code from its cache.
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
 * The names of all outputs that a run may load. esbuild also emits one for each entry point that only forces a chunk.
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
 * Maps each chunk that shares a file to that file.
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
