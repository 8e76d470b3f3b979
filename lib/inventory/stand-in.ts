/**
 * Builds a substitute inventory while the files are broken. A container stays protected if the files still say the same about
 * it as the last valid ones. All other known containers are only watched, and nothing is cleaned up.
 */
import { createHash } from 'node:crypto';
import { basename, isAbsolute, join } from 'node:path';
import type { Cluster, Container, Inventory } from '../model/inventory.ts';
import { own } from '../lists.ts';
import { isOf } from './entries.ts';
import type { Folder } from './files.ts';
import { assemble } from './load.ts';
import { formatProblem, type Problem } from './problems.ts';
import { digestOfProgram, execs, nameOf, programDigests, programsFor } from './program-digests.ts';
import { allowedPrograms, Finder, type Found } from './programs.ts';
import { Said } from './sameness.ts';
import { readYaml, type JsonMap } from './yaml.ts';

/** The remembered content of the last valid files. Secrets are references there. */
export interface LastValid {
  readonly files: readonly { readonly file: string; readonly data: JsonMap }[];
  /** The programs' digests from `programDigests`. */
  readonly programs: Readonly<Record<string, string>>;
}

/** The content of valid files to remember. Comments are left out, since people may write anything there. */
export function rememberedOf({ sources }: Folder, inventory: Inventory): LastValid {
  const files = sources.flatMap(({ file, text }) => {
    const { data } = readYaml(file, text);
    return data === undefined ? [] : [{ file, data }];
  });
  return { files, programs: programDigests(inventory) };
}

interface Given {
  /** The broken files. */
  readonly folder: Folder;
  readonly before: LastValid;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The places where copies of a container are, or may be; null: not known. */
  readonly placesOf: (
    container: string,
  ) => readonly { readonly cluster: string; readonly node: string }[] | null;
}

const MOST_PROBLEMS = 3;

/** Returns the inventory to use. Its `standIn` names the problems, and the containers for which nothing is done automatically. */
export function standIn({ folder, before, env, placesOf }: Given): Inventory {
  const sources = before.files.map(({ file, data }) => ({ file, text: JSON.stringify(data) }));
  const old = assemble(
    { root: folder.root, sources, problems: [] },
    new Trusting(folder.root, allowedPrograms(env)),
  );
  const now = assemble(folder, new Finder(folder.root, allowedPrograms(env)));
  const [said, saidBefore] = [new Said(now.written), new Said(old.written)];
  const unread = [...folder.problems.map(({ file }) => file), ...said.unreadable];
  const isSame = sameProgram(before, folder.root, env);

  const whyHeld = (container: Container): string | null => {
    const { name, cluster, nodes } = container;
    if (!said.names(name)) return `its entry may be in ${unread.join(' or ')}, which can't be read`;
    if (said.entry(name) === null || said.entry(name) !== saidBefore.entry(name))
      return 'its entry, or a default that it uses, has changed since the inventory was last valid';
    // A newer version may refuse an entry that was valid, and has left it out.
    if (old.problems.length > 0) return "this version can't use the last valid inventory as it was";
    const clusters = [...new Set([cluster, ...nodes.map((target) => target.cluster)])];
    const changed = clusters.find((one) => said.cluster(one) !== saidBefore.cluster(one));
    if (changed !== undefined) return `cluster ${changed} is not described as it was`;
    const places =
      placesOf(name) ??
      Object.keys(old.inventory.clusters[cluster]?.nodes ?? {}).map((node) => ({ cluster, node }));
    const fence = places.find(({ cluster: at, node }) => said.node(at, node) !== saidBefore.node(at, node));
    if (fence !== undefined) return `the fence of node ${fence.node} is not as it was`;
    const canaries = clusters.flatMap((one) => execs(old.inventory.clusters[one]?.canaries ?? []));
    const program = [...programsFor(container), ...canaries].find((path) => !isSame(path));
    return program === undefined ? null : `${nameOf(program, folder.root)} is not the program that it was`;
  };

  const held: Record<string, string> = {};
  const containers: Record<string, Container> = {};
  const isClear = (name: string): boolean => {
    const isOfIt = isOf(name);
    return !now.problems.some(({ path }) => isOfIt(path));
  };
  for (const last of Object.values(old.inventory.containers)) {
    const { name } = last;
    // All files can be read, so somebody has removed the entry.
    if (!said.names(name) && unread.length === 0) continue;
    const why = whyHeld(last);
    const fresh = isClear(name) ? own(now.inventory.containers, name) : undefined;
    const asked = why === null || fresh === undefined ? last : { ...last, ...watchedBy(fresh) };
    containers[name] = { ...asked, cleanupMs: null, drill: null };
    if (why !== null && asked.mode !== 'off') held[name] = why;
  }
  for (const fresh of Object.values(now.inventory.containers)) {
    const isNew = !Object.hasOwn(old.inventory.containers, fresh.name) && isClear(fresh.name);
    if (!isNew || !Object.hasOwn(old.inventory.clusters, fresh.cluster)) continue;
    if (Object.values(containers).some((one) => mayClash(one, fresh))) continue;
    if (fresh.mode !== 'off') held[fresh.name] = 'it is new';
    containers[fresh.name] = { ...fresh, cleanupMs: null, drill: null };
  }
  return {
    ...old.inventory,
    clusters: Object.fromEntries(
      Object.entries(old.inventory.clusters).map(([name, cluster]) => [name, withoutVotes(cluster)]),
    ),
    containers,
    warnings: [],
    standIn: { why: whyOf(now.problems), held, fingerprint: fingerprintOf(folder, now.problems, held) },
  };
}

/** A finder that accepts programs with a known digest without looking for them again. */
class Trusting extends Finder {
  readonly #dir: string;
  constructor(root: string, allowed: readonly string[]) {
    super(root, allowed);
    this.#dir = root;
  }

  override program(written: string): Found {
    const found = super.program(written);
    return 'path' in found ? found : { path: isAbsolute(written) ? written : join(this.#dir, written) };
  }
}

/** Whether a program may be run, and is unchanged. */
function sameProgram({ programs }: LastValid, root: string, env: Given['env']): (path: string) => boolean {
  const finder = new Finder(root, allowedPrograms(env));
  const known = new Map<string, boolean>();
  const look = (path: string): boolean => {
    const name = nameOf(path, root);
    try {
      return 'path' in finder.program(name) && own(programs, name) === digestOfProgram(path);
    } catch {
      return false;
    }
  };
  return (path) => {
    const same = known.get(path) ?? look(path);
    known.set(path, same);
    return same;
  };
}

/** The new checks of a changed entry. The container's identity and place stay as they were. */
function watchedBy({ mode, checks, require }: Container): Pick<Container, 'mode' | 'checks' | 'require'> {
  return { mode, checks, require };
}

/** Whether the copies of two containers could have the same vmids. The vmids of a container's copies end alike (model/vmid-pool.ts). */
function mayClash(one: Container, other: Container): boolean {
  return one.cluster === other.cluster && one.vmid % 1_000_000 === other.vmid % 1_000_000;
}

function withoutVotes(cluster: Cluster): Cluster {
  return { ...cluster, lowerVotes: undefined };
}

function fingerprintOf({ sources }: Given['folder'], problems: readonly Problem[], held: object): string {
  const places = problems.map(({ file, line, col, path }) => [basename(file), line, col, path]);
  const facts = [sources.map(({ text }) => text), places, Object.keys(held)];
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex').slice(0, 12);
}

function whyOf(problems: readonly Problem[]): string {
  const more = problems.length - MOST_PROBLEMS;
  return [
    ...problems.slice(0, MOST_PROBLEMS).map(formatProblem),
    ...(more > 0 ? [`and ${more} more`] : []),
  ].join('; ');
}
