/**
 * Turns YAML text into plain data, with the position of every value. Accepts only the subset of YAML that an inventory
 * needs: mappings with text keys, lists and scalars; aliases within limits; no tags, no merge keys.
 */

import { isAlias, isMap, isScalar, isSeq, LineCounter, parseDocument, type Node, type Pair } from 'yaml';
import { hasUnprintable, isReserved } from '../../util/text.ts';
import { formatPath, quoteValue, type YamlPath, type InventoryProblem } from '../problems.ts';
import {
  describeSyntax,
  invisibleCharacterProblems,
  isMisspaced,
  NO_BREAK_SPACE,
  findExcessiveNesting,
  findExcessToken,
} from './syntax.ts';

export type Json = null | string | number | boolean | Json[] | { [key: string]: Json };
export type JsonMap = { [key: string]: Json };

interface Position {
  readonly line: number;
  readonly col: number;
}

export interface YamlFile {
  /** Undefined when there is no usable content (invalid YAML, or empty). */
  readonly data: JsonMap | undefined;
  readonly problems: readonly InventoryProblem[];
  /** The position of a scalar, of the key of a larger value, or of the nearest parent of a missing value. */
  at(path: YamlPath): Position;
  /** The position of the key itself. */
  keyAt(path: YamlPath): Position;
  /** How many values the file has, with aliases followed. */
  readonly nodes: number;
}

/** Aliases multiply values, so the limits apply to the file after alias expansion. */
const MAX_ALIASES = 100;
/** The maximum number of values in a whole inventory, which allows thousands of guests. */
export const MAX_YAML_NODES = 250_000;
const MAX_DEPTH = 32;
const MAX_KEY_LENGTH = 1024;
/** The parser needs up to a kilobyte for each. A file of 1 MiB with one short line per guest has fewer. */
const MAX_TOKENS = 400_000;
/** After a single wrong bracket, the parser reports errors for everything that follows. */
const MAX_SYNTAX_PROBLEMS = 3;
const MAX_PROBLEMS = 200;

type ReportProblem = (offset: number, path: YamlPath, message: string, fix: string) => void;

/** Reads one YAML document. Never throws: all errors are in `problems`. `maxNodes`: the maximum number of values. */
export function readYaml(file: string, written: string, maxNodes = MAX_YAML_NODES): YamlFile {
  // In YAML a lone CR also ends a line, but the parser does not treat it so.
  const text = written.replaceAll(/\r(?!\n)/g, '\n');
  const lines = new LineCounter();
  const problems: InventoryProblem[] = [];
  const positions = new PositionIndex(lines);
  const report: ReportProblem = (offset, path, message, fix) => {
    problems.push({ file, ...positions.place(offset), path: formatPath(path), message, fix });
    if (problems.length >= MAX_PROBLEMS) throw new LimitReached();
  };
  const walker = new Walker(positions, report, maxNodes);
  const data = parse(text, lines, walker, report);
  return {
    data,
    problems,
    at: (path) => positions.at(path),
    keyAt: (path) => positions.keyAt(path),
    nodes: walker.nodes,
  };
}

function parse(text: string, lines: LineCounter, walker: Walker, report: ReportProblem): JsonMap | undefined {
  const deep = findExcessiveNesting(text);
  const excess = deep ?? findExcessToken(text, MAX_TOKENS);
  if (excess !== undefined) {
    lines.addNewLine(0);
    for (let at = text.indexOf('\n'); at !== -1 && at < excess; at = text.indexOf('\n', at + 1))
      lines.addNewLine(at + 1);
    if (deep === undefined)
      report(
        excess,
        [],
        `has more than ${MAX_TOKENS} keys, values and punctuation marks`,
        'split it into several files',
      );
    else report(deep, [], 'is nested too deeply', `use at most ${MAX_DEPTH} levels`);
    return undefined;
  }
  let document;
  // The parser creates an Error for every misplaced token, and their stack traces would exhaust the memory.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    document = parseDocument(text, {
      lineCounter: lines,
      prettyErrors: false,
      uniqueKeys: false,
    });
  } catch {
    // The parser is recursive, and some kinds of nesting are only noticed here. Its message may repeat a secret.
    report(0, [], 'cannot be parsed as YAML (possibly nested too deeply)', 'write plain YAML');
    return undefined;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  const root = document.contents;
  if (document.errors.length > 0 || isScalar(root)) {
    const hidden = invisibleCharacterProblems(text);
    const errors = document.errors
      .slice(0, MAX_SYNTAX_PROBLEMS)
      .map((error) => ({ offset: error.pos[0], ...describeSyntax(error) }));
    const found = hidden.length > 0 ? hidden : errors;
    for (const { offset, message, fix } of found.slice(0, MAX_SYNTAX_PROBLEMS))
      report(offset, [], message, fix);
    if (found.length > 0) return undefined;
  }
  if (root === null || (isScalar(root) && root.value === null)) {
    report(0, [], 'is empty', 'start with `cluster: NAME`, or delete the file');
    return undefined;
  }
  if (!isMap(root)) {
    report(root.range?.[0] ?? 0, [], 'must be a mapping', 'start with `cluster: NAME`');
    return undefined;
  }
  const data = walker.walk(root, []);
  return isJsonMap(data) ? data : undefined;
}

export function isJsonMap(value: Json | undefined): value is JsonMap {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

interface Offsets {
  readonly key: number;
  readonly value: number;
  children?: Map<string, Offsets>;
}

/** Remembers where each path of the data was written. A tree, since whole paths would repeat their keys for every value. */
class PositionIndex {
  readonly #lines: LineCounter;
  readonly #root: Offsets = { key: 0, value: 0 };
  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  place(offset: number): Position {
    const { line, col } = this.#lines.linePos(offset);
    return { line: Math.max(1, line), col: Math.max(1, col) };
  }

  note(path: YamlPath, key: number, value: number): void {
    const parent = this.#nearest(path.slice(0, -1));
    parent.children ??= new Map();
    parent.children.set(String(path.at(-1)), { key, value });
  }

  at(path: YamlPath): Position {
    return this.place(this.#nearest(path).value);
  }

  keyAt(path: YamlPath): Position {
    return this.place(this.#nearest(path).key);
  }

  #nearest(path: YamlPath): Offsets {
    let found = this.#root;
    for (const step of path) {
      const child = found.children?.get(String(step));
      if (child === undefined) break;
      found = child;
    }
    return found;
  }
}

/** Ends the walk through a file that breaks a limit. Never thrown out of this module. */
class LimitReached extends Error {}

class Walker {
  readonly #places: PositionIndex;
  readonly #report: ReportProblem;
  readonly #anchors = new Map<string, Node>();
  readonly #open = new Set<Node>();
  readonly #most: number;
  #aliases = 0;
  nodes = 0;
  constructor(positions: PositionIndex, report: ReportProblem, maxNodes: number) {
    this.#places = positions;
    this.#report = report;
    this.#most = maxNodes;
  }

  walk(root: Node, path: YamlPath): Json | undefined {
    try {
      return this.#value(root, path, 0);
    } catch (error) {
      if (error instanceof LimitReached) return undefined;
      throw error;
    }
  }

  #stop(offset: number, path: YamlPath, message: string, fix: string): never {
    this.#report(offset, path, message, fix);
    throw new LimitReached();
  }

  #value(node: Node | null, path: YamlPath, fallback: number): Json {
    const offset = node?.range?.[0] ?? fallback;
    if (++this.nodes > this.#most)
      this.#stop(
        offset,
        path,
        `exceeds the limit of ${MAX_YAML_NODES} values per inventory`,
        'split it into several inventories',
      );
    if (path.length > MAX_DEPTH)
      this.#stop(offset, path.slice(0, 3), 'is nested too deeply', `use at most ${MAX_DEPTH} levels`);
    if (node === null) return null;
    if (isAlias(node)) return this.#alias(node.source, offset, path);
    this.#spaces(node, offset, path);
    if (node.tag !== undefined)
      this.#report(offset, path, 'has a YAML tag', 'write the plain value without the !tag');
    if ((isScalar(node) || isMap(node) || isSeq(node)) && node.anchor !== undefined)
      this.#anchors.set(node.anchor, node);
    this.#open.add(node);
    try {
      if (isMap(node)) return this.#map(node.items, path, offset);
      if (isSeq(node)) return node.items.map((item, index) => this.#item(item, [...path, index], offset));
      return isScalar(node) ? this.#scalar(node.value, path, offset) : null;
    } finally {
      this.#open.delete(node);
    }
  }

  #alias(name: string, offset: number, path: YamlPath): Json {
    if (++this.#aliases > MAX_ALIASES) {
      this.#stop(offset, path, `uses more than ${MAX_ALIASES} aliases`, 'use `defaults` for shared settings');
    }
    const target = this.#anchors.get(name);
    if (target === undefined || this.#open.has(target)) {
      this.#stop(offset, path, 'is a recursive alias', 'replace the alias with a value');
    }
    return this.#value(target, path, offset);
  }

  #item(item: unknown, path: YamlPath, fallback: number): Json {
    const node = isNodeLike(item) ? item : null;
    const offset = node?.range?.[0] ?? fallback;
    this.#places.note(path, offset, offset);
    return this.#value(node, path, offset);
  }

  #map(items: readonly Pair[], path: YamlPath, fallback: number): JsonMap {
    const result: JsonMap = {};
    for (const { key: keyNode, value } of items) {
      const offset = isNodeLike(keyNode) ? (keyNode.range?.[0] ?? fallback) : fallback;
      const key = this.#key(keyNode, offset, path);
      if (key === undefined) continue;
      const here = [...path, key];
      if (Object.hasOwn(result, key)) {
        const { line } = this.#places.keyAt(here);
        this.#report(offset, here, `is defined twice (first on line ${line})`, 'keep one of them');
        continue;
      }
      const valueNode = isNodeLike(value) ? value : null;
      // The problem of a large value is shown at its key: the value begins on a later line, often far from the error.
      const scalar = isScalar(valueNode) && valueNode.value !== null;
      this.#places.note(here, offset, scalar ? (valueNode.range?.[0] ?? offset) : offset);
      result[key] = this.#value(valueNode, here, offset);
    }
    return result;
  }

  #key(node: unknown, offset: number, path: YamlPath): string | undefined {
    if (!isScalar(node) || node.value === null || typeof node.value === 'object') {
      this.#report(offset, path, 'has a key that is not plain text', 'write `key: value`');
      return undefined;
    }
    this.#spaces(node, offset, path);
    const key = typeof node.value === 'string' ? node.value : (node.source ?? '');
    if (key.length > MAX_KEY_LENGTH)
      this.#stop(offset, path, `has a key of more than ${MAX_KEY_LENGTH} characters`, 'shorten it');
    if (key === '<<') {
      this.#report(
        offset,
        [...path, key],
        'is a YAML merge key, which is not supported',
        'use `defaults` instead',
      );
      return undefined;
    }
    if (isReserved(key)) {
      this.#report(offset, path, `has the key ${quoteValue(key)}, which is reserved`, 'choose another name');
      return undefined;
    }
    if (hasUnprintable(key)) {
      this.#report(offset, path, `has the key ${quoteValue(key)} with control characters`, 'remove them');
      return undefined;
    }
    return key;
  }

  #spaces(node: Node, offset: number, path: YamlPath): void {
    if (isScalar(node) && node.type === 'PLAIN' && isMisspaced(node.source ?? ''))
      this.#report(offset, path, NO_BREAK_SPACE.message, NO_BREAK_SPACE.fix);
  }

  #scalar(value: unknown, path: YamlPath, offset: number): Json {
    if (typeof value === 'string') {
      if (hasUnprintable(value, '\n\t')) {
        this.#report(offset, path, 'contains control characters', 'write printable text');
      }
      return value;
    }
    if (value === null || typeof value === 'number' || typeof value === 'boolean') return value;
    this.#report(offset, path, 'must be text, a number, true or false', 'write a plain value');
    return null;
  }
}

function isNodeLike(value: unknown): value is Node {
  return isMap(value) || isSeq(value) || isScalar(value) || isAlias(value);
}
