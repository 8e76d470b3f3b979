/**
 * The source of dist/proxwarden.js. It loads the bundle's chunks with V8's code cache, so that each cron run need not
 * compile a megabyte. (Node 22 and later can do this with module.enableCompileCache; this is for Node 20.) A cache that
 * is damaged, or was created from another file or by another Node, is ignored: V8 would run it and crash.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

/** The bundle is CommonJS, which has these names. */
declare const __dirname: string;
declare const require: { (id: string): unknown; main: unknown };
declare const module: unknown;
/** Defined by the bundler: the file of each chunk that shares its file with other chunks. */
declare const FILES: Readonly<Record<string, string>>;

const HEAD_BYTES = 8;
/** For each file, the factory functions of its chunks. */
const compiled = new Map<string, object>();
const modules = new Map<string, { readonly exports: unknown }>();

/** The scripts that this process has compiled, by file. code-cache.mjs writes their caches. */
export const scripts = new Map<string, { readonly script: Script; readonly source: Buffer }>();

/** V8 checks its version but not its build: a cache from another Node 20 build would cause a segmentation fault. */
const NODE = crc32(JSON.stringify([process.arch, process.versions]));

/** The header of a cache: a checksum of its source file and the Node build, and a checksum of the cached data. */
export function sums(source: Buffer, data: Buffer): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32LE(crc32(source, NODE), 0);
  head.writeUInt32LE(crc32(data), 4);
  return head;
}

function cacheOf(file: string, source: Buffer): Buffer | undefined {
  let bytes: Buffer;
  try {
    bytes = readFileSync(`${file}.cache`);
  } catch {
    // The file is rarely loaded, and without a cache it is only slower.
    return undefined;
  }
  const data = bytes.subarray(HEAD_BYTES);
  return bytes.subarray(0, HEAD_BYTES).equals(sums(source, data)) ? data : undefined;
}

const sources = new Map<string, Buffer>();

function sourceOf(file: string): Buffer {
  const source = sources.get(file) ?? readFileSync(join(__dirname, file));
  sources.set(file, source);
  return source;
}

/** Compiles a file of dist/, and runs nothing of it. */
export function compile(file: string): Script {
  const filename = join(__dirname, file);
  const source = sourceOf(file);
  const script = new Script(source.toString('utf8'), { filename, cachedData: cacheOf(filename, source) });
  scripts.set(filename, { script, source });
  return script;
}

function chunksOf(file: string): object {
  const known = compiled.get(file);
  if (known !== undefined) return known;
  const made: unknown = compile(file).runInThisContext();
  if (typeof made !== 'object' || made === null) throw new Error(`bug: ${file} holds no chunks`);
  compiled.set(file, made);
  return made;
}

/** A lazy import: its code runs when one of its exports is first used. */
class Later {
  readonly #run: () => unknown;

  constructor(run: () => unknown) {
    this.#run = run;
  }

  get it(): unknown {
    const value = this.#run();
    // A plain property replaces the getter, since it costs nothing in loops over large fleets.
    Object.defineProperty(this, 'it', { value });
    return value;
  }
}

/** The exports of a chunk. The chunk runs on first use, and errors from its code propagate. */
export function load(name: string): unknown {
  const known = modules.get(name);
  if (known !== undefined) return known.exports;
  const chunk = { exports: {} };
  modules.set(name, chunk);
  const inner = (id: string): unknown => (id.startsWith('./') ? load(id) : require(id));
  const later = (id: string): Later => {
    // The source is read now, since an upgrade may replace the file before it is needed, as under `status --watch`.
    if (id.startsWith('./')) sourceOf(FILES[id] ?? id);
    return new Later(() => inner(id));
  };
  const run: unknown = Reflect.get(chunksOf(FILES[name] ?? name), name);
  if (typeof run !== 'function') throw new Error(`bug: there is no chunk ${name}`);
  try {
    Reflect.apply(run, undefined, [chunk.exports, inner, chunk, join(__dirname, name), __dirname, later]);
  } catch (error) {
    // Don't leave a half-loaded module in the cache.
    modules.delete(name);
    throw error;
  }
  return chunk.exports;
}

if (require.main === module) load('./main.js');
