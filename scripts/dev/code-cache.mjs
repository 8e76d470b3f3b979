// Runs a few commands against the simulated cluster in a temporary directory, then writes V8's code cache next to each
// chunk (loader.ts). build.mjs copies this script into dist/:
//   node dist/code-cache.mjs
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import v8 from 'node:v8';

const { compile, load, scripts, sums } = createRequire(import.meta.url)('./proxwarden.js');
const dist = import.meta.dirname;
const folder = mkdtempSync(join(tmpdir(), 'proxwarden-build-'));
/** @type {Set<string>} */
const written = new Set();

/** Writes the missing caches, which contain the functions that have run so far. */
function write() {
  for (const [file, { script, source }] of scripts) {
    if (written.has(file)) continue;
    written.add(file);
    const data = script.createCachedData();
    writeFileSync(`${file}.cache`, Buffer.concat([sums(source, data), data]));
  }
}

// Otherwise V8 discards the code of functions that ran only once.
v8.setFlagsFromString('--no-flush-bytecode');
const { setFlagsFromString } = v8;
// A run changes V8 flags after loading, and V8 rejects a cache that was created with other flags.
v8.setFlagsFromString = () => undefined;
try {
  const { stage, warm } = load('./warm.js');
  const flags = await stage(folder);
  const run = async (/** @type {string[]} */ ...words) => {
    const code = await warm(words);
    if (code !== 0) throw new Error(`${words.join(' ')} exited with ${code}`);
  };
  // The first run executes one-time code, so it is left out of the cache.
  await promisify(execFile)(process.execPath, [join(dist, 'proxwarden.js'), 'check-and-failover', ...flags]);
  await run('--version');
  await run('check-and-failover', ...flags);
  await run('status', '--json', ...flags);
  setFlagsFromString('--flush-bytecode');
  write();
  for (const command of ['check', 'decide', 'status']) await run(command, ...flags);
  // The chunks that no run has loaded: main.js, which would exit this process, and the rarer commands.
  for (const name of readdirSync(dist))
    if (name.endsWith('.js') && name !== 'proxwarden.js' && !scripts.has(join(dist, name))) compile(name);
  write();
} finally {
  rmSync(folder, { recursive: true, force: true });
}
// Exit without waiting for pending work.
process.exit();
