/** Determines whether invalid files still define a guest the same way as the last valid ones. Pure. */

import { getOwn } from '../../util/lists.ts';
import { canonicalJson } from '../digest.ts';
import type { RawFile } from '../load.ts';
import { entryPathMatcher, rawGuestEntries } from '../resolve/entries.ts';
import { isJsonMap, type JsonMap } from './yaml.ts';

/** Keys that determine how a cluster is reached and assessed. Its nodes are compared individually. */
const CLUSTER_KEYS = ['api', 'canaries', 'shell', 'orphans', 'lowerVotes'] as const;

/**
 * The entries of the files as they are written, by their subject. Files with the same content, such as a copy, count
 * once.
 */
export class RawInventoryIndex {
  /** Names of the files that can't be read. */
  readonly unreadable: readonly string[];
  readonly #files: readonly JsonMap[];
  /** By name: entries with everything that they inherit. */
  readonly #entries = new Map<string, Set<string>>();

  constructor(written: readonly RawFile[]) {
    const readable = written.flatMap((file) => {
      const names = ambiguousGuests(file);
      return file.data === undefined || names === null ? [] : [{ data: file.data, names }];
    });
    this.unreadable = written
      .filter((file) => file.data === undefined || ambiguousGuests(file) === null)
      .map(({ file }) => file);
    this.#files = readable.map(({ data }) => data);
    const hooks = this.#all(this.#files, 'hooks');
    const inherited = new Map<string, string>();
    for (const { data, names } of readable) {
      const cluster = canonicalJson(data['cluster']);
      const mainFiles = this.#files.filter(
        (jsonMap) => jsonMap['api'] !== undefined && canonicalJson(jsonMap['cluster']) === cluster,
      );
      const from = inherited.get(cluster) ?? this.#all(mainFiles, 'defaults');
      inherited.set(cluster, from);
      const inheritedText = [cluster, canonicalJson(data['defaults']), from, hooks].join('\n');
      for (const { name, entry } of rawGuestEntries(data)) {
        const variants = this.#entries.get(name) ?? new Set();
        variants.add(`${canonicalJson(entry)}\n${inheritedText}`);
        // A name that a file defines twice has two entries, but the parser returns only the first.
        if (names.has(name)) variants.add('?');
        this.#entries.set(name, variants);
      }
    }
  }

  /** Whether any readable file has an entry of this name. */
  hasEntry(guest: string): boolean {
    return this.#entries.has(guest);
  }

  /** Whether the name occurs anywhere, as it does if a mistyped key or a wrong indentation hides its entry. */
  mentions(guest: string): boolean {
    return this.hasEntry(guest) || JSON.stringify(this.#files).includes(JSON.stringify(guest));
  }

  /** The one entry of that name; null: there is none, or several differ. */
  entry(guest: string): string | null {
    const [only, second] = this.#entries.get(guest) ?? [];
    return only === undefined || second !== undefined ? null : only;
  }

  cluster(name: string): string {
    return CLUSTER_KEYS.map((key) => this.#all(this.#of(name), key)).join('\n');
  }

  node(cluster: string, node: string): string {
    const all = this.#of(cluster).map(({ nodes }) => (isJsonMap(nodes) ? getOwn(nodes, node) : undefined));
    return distinct(all);
  }

  #of(cluster: string): JsonMap[] {
    return this.#files.filter((data) => data['cluster'] === cluster);
  }

  #all(files: readonly JsonMap[], key: string): string {
    return distinct(files.map((data) => data[key]));
  }
}

function distinct(values: readonly unknown[]): string {
  return [...new Set(values.filter((value) => value !== undefined).map((value) => canonicalJson(value)))]
    .toSorted()
    .join(' ');
}

/** Guests whose entries are ambiguous in YAML (a duplicate key); null: the whole file is ambiguous. */
function ambiguousGuests({ data, problems }: RawFile): Set<string> | null {
  const within = rawGuestEntries(data).map(({ name }) => [name, entryPathMatcher(name)] as const);
  const found = problems.map(({ path }) => within.find(([, matchesPath]) => matchesPath(path))?.[0]);
  const known = found.filter((name) => name !== undefined);
  return known.length < found.length ? null : new Set(known);
}
