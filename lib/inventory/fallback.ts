/**
 * Builds a fallback inventory while the files are invalid. A guest stays protected if its definition is the same as in
 * the last valid files. All other known guests are only monitored, and nothing is cleaned up.
 */

import { createHash } from 'node:crypto';
import { basename, isAbsolute, join } from 'node:path';
import type { Cluster, ProtectedGuest, Inventory } from '../model/inventory/inventory.ts';
import { getOwn } from '../util/lists.ts';
import { assembleInventory } from './load.ts';
import { formatProblem, type InventoryProblem } from './problems.ts';
import { digestOfProgram, execPaths, programName, programDigests, guestPrograms } from './program-digests.ts';
import type { InventoryDirectory } from './read/files.ts';
import { RawInventoryIndex } from './read/raw-index.ts';
import { localPartOf } from './read/shared-inventory.ts';
import { readYaml, type JsonMap } from './read/yaml.ts';
import { entryPathMatcher } from './resolve/entries.ts';
import { allowedPrograms, FileFinder, type LookupResult } from './resolve/programs.ts';

/** The stored content of the last valid files. It contains only references to secrets. */
export interface LastValid {
  readonly files: readonly { readonly file: string; readonly data: JsonMap }[];
  /** The programs' digests from `programDigests`. */
  readonly programs: Readonly<Record<string, string>>;
}

/** The content of valid files, for storage. Comments are dropped, since they may contain anything. */
export function lastValidSnapshot({ sources }: InventoryDirectory, inventory: Inventory): LastValid {
  const files = sources.flatMap(({ file, text }) => {
    const { data } = readYaml(file, text);
    return data === undefined ? [] : [{ file, data }];
  });
  return { files, programs: programDigests(inventory) };
}

export interface RefusedRename {
  readonly from: string;
  readonly to: string;
  readonly problem: InventoryProblem;
}

interface FallbackInput {
  /** The broken files. */
  readonly folder: InventoryDirectory;
  readonly before: LastValid;
  /** The files are read with the earlier names of these clusters. */
  readonly renamed?: readonly RefusedRename[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The nodes where copies of a guest are, or may be; null: unknown. */
  readonly placesOf: (guest: string) => readonly { readonly cluster: string; readonly node: string }[] | null;
}

const MAX_PROBLEMS = 3;

/**
 * Returns the inventory to use. Its `standIn` lists the problems, and the guests for which nothing is done
 * automatically.
 */
export function buildFallbackInventory({
  folder,
  before,
  env,
  placesOf,
  renamed = [],
}: FallbackInput): Inventory {
  const earlierName = (name: unknown): string | undefined => renamed.find(({ to }) => to === name)?.from;
  const sources = before.files.map(({ file, data }) => ({
    file,
    text: JSON.stringify({ ...data, cluster: earlierName(data['cluster']) ?? data['cluster'] }),
  }));
  const old = assembleInventory(
    { ...folder, sources, problems: [] },
    new LenientFinder(folder.root, allowedPrograms(env)),
  );
  const withEarlierNames = folder.sources.map((source) => {
    const data = renamed.length === 0 ? undefined : readYaml(source.file, source.text).data;
    const cluster = earlierName(data?.['cluster']);
    return cluster === undefined ? source : { ...source, text: JSON.stringify({ ...data, cluster }) };
  });
  const now = assembleInventory(
    { ...folder, sources: withEarlierNames },
    new FileFinder(folder.root, allowedPrograms(env), folder.snapshot),
  );
  const problems = [...renamed.map(({ problem }) => problem), ...now.problems];
  const [currentIndex, previousIndex] = [
    new RawInventoryIndex(now.written),
    new RawInventoryIndex(old.written),
  ];
  const unread = [...folder.problems.map(({ file }) => file), ...currentIndex.unreadable];
  const isSame = unchangedProgramTest(before, folder.root, env);

  const whySuspended = (guest: ProtectedGuest): string | null => {
    const { name, cluster, nodes } = guest;
    if (!currentIndex.hasEntry(name))
      return unread.length === 0
        ? 'its entry is missing'
        : `its entry may be in ${unread.join(' or ')}, which cannot be read`;
    if (currentIndex.entry(name) === null || currentIndex.entry(name) !== previousIndex.entry(name))
      return 'its entry, or a default that it uses, has changed since the inventory was last valid';
    // A newer version may reject an entry that used to be valid, and would have dropped it.
    if (old.problems.length > 0) return 'this version of ProxWarden rejects part of the last valid inventory';
    const clusters = [...new Set([cluster, ...nodes.map((target) => target.cluster)])];
    const changed = clusters.find(
      (candidate) => currentIndex.cluster(candidate) !== previousIndex.cluster(candidate),
    );
    if (changed !== undefined) return `the settings of cluster ${changed} have changed`;
    const places =
      placesOf(name) ??
      Object.keys(old.inventory.clusters[cluster]?.nodes ?? {}).map((node) => ({ cluster, node }));
    const fence = places.find(
      ({ cluster: at, node }) => currentIndex.node(at, node) !== previousIndex.node(at, node),
    );
    if (fence !== undefined) return `the fence settings of node ${fence.node} have changed`;
    const canaries = clusters.flatMap((clusterName) =>
      execPaths(old.inventory.clusters[clusterName]?.canaries ?? []),
    );
    const program = [...guestPrograms(guest), ...canaries].find((path) => !isSame(path));
    return program === undefined ? null : `${programName(program, folder.root)} has changed`;
  };

  const held: Record<string, string> = {};
  const guests: Record<string, ProtectedGuest> = {};
  const hasNoProblems = (name: string): boolean => {
    const matchesPath = entryPathMatcher(name);
    return !now.problems.some(({ path }) => matchesPath(path));
  };
  for (const last of Object.values(old.inventory.guests)) {
    const { name } = last;
    // All files are readable, so the entry was removed, perhaps by mistake. That must not prevent its autostart.
    if (!currentIndex.mentions(name) && unread.length === 0 && last.failover.autostart !== 'proxwarden')
      continue;
    const why = whySuspended(last);
    const fresh = hasNoProblems(name) ? getOwn(now.inventory.guests, name) : undefined;
    const effective = why === null || fresh === undefined ? last : { ...last, ...checkSettingsOf(fresh) };
    guests[name] = { ...effective, cleanupMs: null, drill: null };
    if (why !== null && effective.mode !== 'off') held[name] = why;
  }
  for (const fresh of Object.values(now.inventory.guests)) {
    const isNew = !Object.hasOwn(old.inventory.guests, fresh.name) && hasNoProblems(fresh.name);
    if (!isNew || !Object.hasOwn(old.inventory.clusters, fresh.cluster)) continue;
    if (Object.values(guests).some((guest) => mayClash(guest, fresh))) continue;
    if (fresh.mode !== 'off') held[fresh.name] = 'its entry is new';
    guests[fresh.name] = { ...fresh, cleanupMs: null, drill: null };
  }
  return {
    ...old.inventory,
    clusters: Object.fromEntries(
      Object.entries(old.inventory.clusters).map(([name, cluster]) => [name, withoutLowerVotes(cluster)]),
    ),
    guests,
    warnings: [],
    standIn: {
      why: summarizeProblems(problems),
      held,
      fingerprint: fingerprintOf(folder, problems, held),
    },
  };
}

/** A finder that also accepts programs that it can't find. Their digests are checked separately. */
class LenientFinder extends FileFinder {
  readonly #dir: string;
  constructor(root: string, allowed: readonly string[]) {
    super(root, allowed);
    this.#dir = localPartOf(root);
  }

  override program(written: string): LookupResult {
    const found = super.program(written);
    return 'path' in found ? found : { path: isAbsolute(written) ? written : join(this.#dir, written) };
  }
}

/** Whether a program may be run, and is unchanged. */
function unchangedProgramTest(
  { programs }: LastValid,
  root: string,
  env: FallbackInput['env'],
): (path: string) => boolean {
  const finder = new FileFinder(root, allowedPrograms(env));
  const known = new Map<string, boolean>();
  const checkProgram = (path: string): boolean => {
    const name = programName(path, root);
    try {
      return 'path' in finder.program(name) && getOwn(programs, name) === digestOfProgram(path);
    } catch {
      return false;
    }
  };
  return (path) => {
    const same = known.get(path) ?? checkProgram(path);
    known.set(path, same);
    return same;
  };
}

/** The new checks of a changed entry. The guest's identity and placement stay unchanged. */
function checkSettingsOf({
  mode,
  checks,
  require,
}: ProtectedGuest): Pick<ProtectedGuest, 'mode' | 'checks' | 'require'> {
  return { mode, checks, require };
}

/**
 * Whether the copies of two guests could have the same vmids. The vmids of a guest's copies end in the same digits
 * (model/inventory/vmid-pool.ts).
 */
function mayClash(guest: ProtectedGuest, other: ProtectedGuest): boolean {
  return guest.cluster === other.cluster && guest.vmid % 1_000_000 === other.vmid % 1_000_000;
}

function withoutLowerVotes(cluster: Cluster): Cluster {
  return { ...cluster, lowerVotes: undefined };
}

function fingerprintOf(
  { sources }: FallbackInput['folder'],
  problems: readonly InventoryProblem[],
  held: object,
): string {
  const places = problems.map(({ file, line, col, path }) => [basename(file), line, col, path]);
  const facts = [sources.map(({ text }) => text), places, Object.keys(held)];
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex').slice(0, 12);
}

function summarizeProblems(problems: readonly InventoryProblem[]): string {
  const more = problems.length - MAX_PROBLEMS;
  return [
    ...problems.slice(0, MAX_PROBLEMS).map(formatProblem),
    ...(more > 0 ? [`and ${more} more`] : []),
  ].join('; ');
}
