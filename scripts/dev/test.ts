/**
 * Bundles every test file (shared chunks, source maps) and runs them with Node's own test runner. Their output and
 * files are searched for secrets, and they stay on loopback (preload/). `npm test` runs all files but REST, `--rest`
 * runs those, and `--fast` leaves out SLOW as well. `npm test -- inventory decide` runs all files whose path contains
 * one of the words.
 */
import { build } from 'esbuild';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isBuilt, node } from './built.ts';

function walk(dir: string): string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((e) =>
    e.isDirectory() ? walk(join(dir, e.name)) : e.name.endsWith('.test.ts') ? [join(dir, e.name)] : [],
  );
}
const words = process.argv.slice(2).filter((a) => !a.startsWith('-'));
const rest = process.argv.includes('--rest');
const fast = process.argv.includes('--fast');
const flags = process.argv.slice(2).filter((a) => a.startsWith('-') && a !== '--rest' && a !== '--fast');
/**
 * Files that test nothing without an extra dependency: sshd, curl, ping, a browser, ntfy, dpkg, network namespaces, or npm's
 * cache. In the other files, the few tests that need one are skipped if it is missing.
 */
const REST =
  /^test\/(act\/root-shell|drill\/(agent-check|isolated-checks)|shell\/check-vm-copy|ci\/release|e2e\/(deb|git-install|init-shapes|newcomer-installs)|phone\/ntfy|tell\/report\/page)\./;
/** Skipped by `--fast`, which also runs only a sample of the scenarios and kill points (PROXWARDEN_TESTS). */
const SLOW = [
  /^test\/(ci|contract|fuzz|random|real|waits)\//,
  /^test\/e2e\/(?!cli\.)/,
  /^test\/(doctor\/(audit|faults|truth)|scenarios\/(batch|clusters|lost|overlap|own-time|rehearse|removal|runners|slow-api|standby-runners|two-copies|typed)|state\/(crowd|cut))\./,
  /^test\/(act\/(backups|broken-disk|failover\/failover|original\/ha-guard|copy\/restore\/pct|run\/reconcile)|fence\/agent|cli\/init[\w-]*|security\/install|docs\/(runbook|commands))\./,
];
function isSelected(file: string): boolean {
  if (words.length > 0) return words.some((word) => file.includes(word));
  return REST.test(file) === rest && !(fast && SLOW.some((pattern) => pattern.test(file)));
}
const files = walk('test').filter(isSelected).toSorted();
if (files.length === 0) {
  console.error(`no test file matches ${words.join(' ')}`);
  process.exit(2);
}
/**
 * The slowest test files, slowest first. Each gets a separate process, and they start first so that none is left
 * running alone at the end.
 */
const LONGEST = [
  'scenarios/scenarios',
  'real/lab',
  'faults/kill',
  'state/cut',
  'scenarios/typed',
  'random/ordinary',
  'random/random',
  'random/year',
  'scenarios/lost',
].map((name) => `test/${name}.test.ts`);
/**
 * The other files run eight to a process, since each process needs half a second to load the program and longer to warm
 * up. Files in these directories are slower than the rest, and start earlier.
 */
const LONG = /^test\/(scenarios|e2e|doctor|state|rules)\//;
const TOGETHER = 8;
const outdir = `.build/test-${process.pid}`;

/** Writes entry files that load the test files. Node runs them in the order of their names. */
function entries(): string[] {
  const groups = new Map<string, string[]>();
  for (const file of files) {
    const place = LONGEST.indexOf(file);
    const folder = `${LONG.test(file) ? 'long' : 'short'}-${/^test\/([^/]+)\//.exec(file)?.[1] ?? 'top'}`;
    const name = place === -1 ? folder : String(place);
    groups.set(name, [...(groups.get(name) ?? []), file]);
  }
  return [...groups].flatMap(([name, members]) =>
    Array.from({ length: Math.ceil(members.length / TOGETHER) }, (_, n) => {
      const entry = join(outdir, `${name}-${n + 1}.mjs`);
      const loads = members.slice(n * TOGETHER, (n + 1) * TOGETHER);
      writeFileSync(entry, loads.map((f) => `import './${f.replace(/\.ts$/, '.js')}';\n`).join(''));
      return entry;
    }),
  );
}
/** The coverage of the contract tests, which is printed at the end (test/integration/contract/count.ts). */
const counts = `${outdir}/counts.txt`;
const leaks = resolve(outdir, 'leaks');
const beyond = resolve(outdir, 'beyond');
const preload = resolve(outdir, 'preload.cjs');

/** Fails the run if a preloaded monitor has recorded a violation. */
function failFor(notes: string, what: string): void {
  const found = [...new Set(readFileSync(notes, 'utf8').split('\n').filter(Boolean))];
  if (found.length === 0) return;
  console.error(`${what}:\n  ${found.join('\n  ')}`);
  process.exitCode = 1;
}

const COMMON = { bundle: true, platform: 'node', target: 'node20', logLevel: 'warning' } as const;

function bundleTests(): Promise<unknown> {
  return build({
    ...COMMON,
    entryPoints: files,
    outdir,
    outbase: '.',
    splitting: true,
    packages: 'external',
    format: 'esm',
    sourcemap: 'inline',
    sourcesContent: false,
    // With a build ID, commands use the inventory cache, as they do in production.
    define: { PROXWARDEN_VERSION: '"test"', PROXWARDEN_BUILD: '"test"' },
  });
}

/** Bundles the preloaded files into one small file, since each process of the run loads it. */
function bundlePreload(): Promise<unknown> {
  return build({
    ...COMMON,
    entryPoints: ['scripts/dev/preload/index.ts'],
    outfile: preload,
    format: 'cjs',
    minifyWhitespace: true,
  });
}

/** Runs the bundled tests; returns the exit code. */
async function run(): Promise<number> {
  const env = {
    ...process.env,
    // The program prints times in the local time zone.
    TZ: 'UTC',
    PROXWARDEN_COUNTS: counts,
    PROXWARDEN_LEAKS: leaks,
    PROXWARDEN_BEYOND: beyond,
    // The process of each test file inherits this, and so do the processes that the tests start.
    NODE_OPTIONS: `--require ${JSON.stringify(preload)}`,
    PROXWARDEN_TESTS: fast ? 'fast' : 'all',
  };
  const how = ['--enable-source-maps', '--test', '--test-concurrency=4', ...flags];
  return node([...how, ...entries()], env);
}

try {
  const [built] = await Promise.all([isBuilt(), bundleTests(), bundlePreload()]);
  for (const notes of [leaks, beyond]) writeFileSync(notes, '');
  process.exitCode = built ? await run() : 1;
  if (existsSync(counts)) console.log(`\ncovered:\n${readFileSync(counts, 'utf8')}`);
  failFor(leaks, 'secrets of tests have leaked');
  failFor(beyond, 'tests have tried to reach beyond loopback');
} finally {
  rmSync(outdir, { recursive: true, force: true });
}
