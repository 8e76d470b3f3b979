/** One side of a comparison: the program of a commit or of the working tree, with the working tree's lab and stories. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
} from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { build, type Plugin } from 'esbuild';
import { V8_FLAGS } from '../../scripts/dev/v8-flags.ts';
import { YARGS_REPLACEMENTS } from '../../scripts/dev/yargs/replacements.mjs';
import { extractSources } from '../support/harness/previous-release.ts';
import { STALE } from '../support/switches.ts';
import { Result } from './outcome.ts';

export const CACHE = '.build/compare';

/**
 * The lab's model of the boot hold. The hold is a part of the program, so each side plays with its own. A release from
 * before this file plays with the working tree's.
 */
const HOLD = 'lib/lab/cluster/boot-hold.ts';

/** Lets the harness run the commands and the boot hold of the sources in `dir`. */
function programFrom(dir: string): Plugin {
  return {
    name: 'program',
    setup(bundler) {
      bundler.onResolve({ filter: /\/(lib\/cli\/main|scripts\/commands)\.ts$/ }, ({ path, importer }) =>
        relative('.', importer).startsWith('test/') ? { path: join(dir, path.replace(/^[./]+/, '')) } : null,
      );
      bundler.onLoad({ filter: /boot-hold\.ts$/ }, ({ path }) =>
        relative('.', path) === HOLD && existsSync(join(dir, HOLD))
          ? { contents: readFileSync(join(dir, HOLD)), loader: 'ts' }
          : null,
      );
    },
  };
}

export class Side {
  /** By seed. */
  readonly results = new Map<number, Result>();
  /** Some results are from before the lab or the harness changed. */
  isStale = false;
  readonly #worker: string;
  readonly #cache: string;

  /** `commit`: its full hash; null: the working tree. `work`: a temporary directory inside the clone. */
  static async build(commit: string | null, work: string): Promise<Side> {
    const dir = mkdtempSync(resolve(work, 'side-'));
    const outfile = join(dir, 'worker.mjs');
    if (commit !== null) extractSources(commit, dir);
    const { metafile } = await build({
      entryPoints: ['test/compare/worker.ts'],
      outfile,
      metafile: true,
      logLevel: 'error',
      bundle: true,
      platform: 'node',
      format: 'esm',
      target: 'node20',
      ...YARGS_REPLACEMENTS,
      plugins: [...YARGS_REPLACEMENTS.plugins, ...(commit === null ? [] : [programFrom(dir)])],
      define: { PROXWARDEN_VERSION: '"test"', PROXWARDEN_BUILD: '"test"' },
      banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
    });
    // A commit's results stay valid while only the program changes.
    const matters = commit === null ? /^(test|lib|scripts)\// : /^(test|lib\/lab)\//;
    const hash = createHash('sha256').update(commit ?? '');
    for (const file of ['package-lock.json', ...Object.keys(metafile.inputs).filter((f) => matters.test(f))])
      hash.update(readFileSync(file));
    mkdirSync(CACHE, { recursive: true });
    const cache = join(CACHE, `${commit?.slice(0, 9) ?? 'tree'}-${hash.digest('hex').slice(0, 16)}.jsonl`);
    const side = new Side(outfile, cache);
    if (STALE && commit !== null) side.#loadStale(commit);
    side.#load(cache);
    return side;
  }

  private constructor(worker: string, cache: string) {
    this.#worker = worker;
    this.#cache = cache;
  }

  /** The newest result of a seed counts. */
  #loadStale(commit: string): void {
    const files = readdirSync(CACHE)
      .filter((name) => name.startsWith(`${commit.slice(0, 9)}-`))
      .map((name) => join(CACHE, name))
      .filter((file) => file !== this.#cache);
    for (const file of files.toSorted((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs)) this.#load(file);
    this.isStale = files.length > 0;
  }

  #load(cache: string): void {
    if (!existsSync(cache)) return;
    // An interrupted run may have left half a line.
    for (const line of readFileSync(cache, 'utf8').split('\n'))
      if (/^\{"seed.*(true|false)\}$/.test(line)) this.#add(line);
  }

  resultOf(seed: number): Result {
    return this.results.get(seed) ?? assert.fail(`seed ${seed} was not played`);
  }

  #add(line: string): void {
    const result = Result.parse(JSON.parse(line));
    this.results.set(result.seed, result);
  }

  /** Plays those seeds in one process. `beyond`: the file in which it records connections beyond loopback. */
  async play(seeds: readonly number[], beyond: string, onResult: () => void): Promise<void> {
    const worker = spawn(process.execPath, [...V8_FLAGS, this.#worker, ...seeds.map(String)], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, TZ: 'UTC', PROXWARDEN_BEYOND: beyond },
    });
    const closed = once(worker, 'close');
    for await (const line of createInterface({ input: worker.stdout })) {
      this.#add(line);
      appendFileSync(this.#cache, `\n${line}\n`);
      onResult();
    }
    await closed;
    // A crash ends only the story in which it happens.
    const [seed, ...rest] = seeds.filter((each) => !this.results.has(each));
    if (seed === undefined) return;
    const outcome = `its process ended with ${worker.exitCode}`;
    const transcript = { guests: [], messages: [], changes: [] };
    this.results.set(seed, { seed, outcome, faults: [], transcript, timeline: '', hasFired: false });
    if (rest.length > 0) await this.play(rest, beyond, onResult);
  }
}
