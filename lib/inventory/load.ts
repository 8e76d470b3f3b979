/** Loads an inventory directory. Runs nothing, needs no network and reads no secret. */

import type { Inventory } from '../model/inventory/inventory.ts';
import { inventoryDigest } from './digest.ts';
import { formatProblem, InventoryError, type InventoryProblem } from './problems.ts';
import { readInventoryDirectory, type InventoryDirectory } from './read/files.ts';
import { maskLiteralSecrets } from './read/literal-secrets.ts';
import { parseInventoryFile, type ParsedFile } from './read/parsed-file.ts';
import { MAX_YAML_NODES, readYaml, type JsonMap } from './read/yaml.ts';
import { resolveClusters } from './resolve/clusters.ts';
import { checkDependencies } from './resolve/dependencies.ts';
import { rawGuestEntries } from './resolve/entries.ts';
import { HookLists, resolveLimits } from './resolve/global-settings.ts';
import { resolveGuests } from './resolve/guests.ts';
import { resolveKeepApart } from './resolve/keep-apart.ts';
import type { ResolveContext } from './resolve/named-files.ts';
import { nodeTypoWarnings } from './resolve/node-typos.ts';
import { resolveHeartbeat, resolveNotify } from './resolve/notify-resolve.ts';
import { withPairs } from './resolve/pairs.ts';
import { ProblemCollector } from './resolve/problem-collector.ts';
import { allowedPrograms, FileFinder, type FileLookup } from './resolve/programs.ts';
import { VmidClaims } from './resolve/vmids.ts';

export { InventoryError, type InventoryProblem } from './problems.ts';

/** Ten times what is tested in the lab. Each guest costs far more memory than its entry. */
const MAX_GUESTS = 5_000;

export interface LoadOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
}

/**
 * Reads all `*.yaml` and `*.yml` directly in the directory (except dotfiles) and assembles the inventory. Throws
 * InventoryError with every problem of every file.
 */
export function loadInventory(dir: string, options: LoadOptions = {}): Inventory {
  return loadInventoryDirectory(readInventoryDirectory(dir), options.env ?? {}).inventory;
}

/**
 * Assembles a directory that has already been read, and records the file look-ups on this host. Throws InventoryError.
 */
export function loadInventoryDirectory(
  folder: InventoryDirectory,
  env: NonNullable<LoadOptions['env']>,
): { readonly inventory: Inventory; readonly sought: readonly FileLookup[] } {
  const finder = new FileFinder(folder.root, allowedPrograms(env), folder.snapshot);
  const { inventory, problems } = assembleInventory(folder, finder);
  if (problems.length > 0) throw new InventoryError(problems);
  return { inventory, sought: finder.sought };
}

/** A file as it was written. */
export interface RawFile {
  readonly file: string;
  /** Undefined: the file is not valid YAML, or is empty. */
  readonly data: JsonMap | undefined;
  /** Problems with the YAML itself. */
  readonly problems: readonly InventoryProblem[];
}

/** Assembles an inventory regardless of its problems. Invalid parts are omitted. */
export function assembleInventory(
  { root, sources, problems: readProblems, checkout }: InventoryDirectory,
  finder: FileFinder,
): {
  readonly inventory: Inventory;
  readonly problems: readonly InventoryProblem[];
  readonly written: readonly RawFile[];
} {
  const problems = [...readProblems];
  const parts: ParsedFile[] = [];
  const written: RawFile[] = [];
  let incomplete = problems.length > 0;
  let nodes = MAX_YAML_NODES;
  let guests = 0;
  for (const { file, text } of sources) {
    if (nodes < 0 || guests > MAX_GUESTS) {
      written.push({ file, data: undefined, problems: [] });
      continue;
    }
    const yaml = readYaml(file, text, nodes);
    nodes -= yaml.nodes;
    guests += rawGuestEntries(yaml.data).length;
    if (guests > MAX_GUESTS) {
      const message = `brings the inventory to more than ${MAX_GUESTS} guests`;
      const problem = { file, line: 0, col: 0, path: '', message, fix: 'split it into several inventories' };
      written.push({ file, data: undefined, problems: [problem] });
      problems.push(problem);
      incomplete = true;
      continue;
    }
    written.push({ file, data: yaml.data, problems: yaml.problems });
    problems.push(...maskLiteralSecrets(yaml.problems, yaml.data));
    const read = yaml.data === undefined ? undefined : parseInventoryFile(file, yaml, yaml.data);
    problems.push(...maskLiteralSecrets(read?.problems ?? [], yaml.data));
    if (read?.part === undefined) incomplete = true;
    else parts.push(read.part);
    if (read?.part?.broken.some((path) => path[0] === 'cluster') === true) incomplete = true;
  }
  const report = new ProblemCollector();
  const resolved = resolve(parts, { finder, report, incomplete });
  const all = written.flatMap(({ data }) => data ?? []);
  problems.push(...maskLiteralSecrets(report.problems, all));
  const warnings = [
    ...new Set([...report.warnings, ...nodeTypoWarnings(resolved.clusters, resolved.guests)]),
  ];
  const inventory = {
    dir: root,
    files: sources.map(({ file }) => file),
    digest: inventoryDigest({ dir: root, ...resolved }),
    ...resolved,
    warnings,
    ...(checkout === undefined ? {} : { checkout }),
  };
  return { inventory, problems: unique(problems), written };
}

function resolve(
  parts: readonly ParsedFile[],
  context: ResolveContext,
): Pick<Inventory, 'clusters' | 'guests' | 'mutual' | 'limits' | 'keepApart' | 'notify' | 'heartbeat'> {
  const claims = new VmidClaims(context.report);
  claims.claimOriginals(parts);
  const clusters = withPairs(resolveClusters(parts, context), parts, context);
  const hooks = new HookLists(parts, context);
  const guests = resolveGuests(parts, { context, clusters, hooks, claims });
  checkDependencies(parts, context);
  warnAboutFences({ clusters: clusters.byName, guests }, context.report);
  return {
    clusters: clusters.byName,
    guests,
    ...(clusters.mutual === undefined ? {} : { mutual: clusters.mutual }),
    limits: resolveLimits(parts, context),
    keepApart: resolveKeepApart(parts, context),
    notify: resolveNotify(parts, context),
    heartbeat: resolveHeartbeat(parts, context),
  };
}

function warnAboutFences(
  { clusters, guests }: Pick<Inventory, 'clusters' | 'guests'>,
  report: ProblemCollector,
): void {
  for (const guest of Object.values(guests)) {
    const nodes = Object.values(clusters[guest.cluster]?.nodes ?? {});
    if (guest.mode !== 'protect' || guest.failover.proof !== 'fenced') continue;
    if (nodes.length === 0 || nodes.some((node) => node.hasNoFence !== true)) continue;
    report.warn(
      `${guest.name}: cannot be failed over from a failed node, because failover.proof is fenced and no node of ${guest.cluster} has a fence`,
    );
  }
}

/** Removes repeated problems: a wrong default appears once per guest, but one line is enough. */
function unique(problems: readonly InventoryProblem[]): InventoryProblem[] {
  return [...new Map(problems.map((problem) => [formatProblem(problem), problem])).values()];
}

/** The valid parts of the inventory in a directory, for a question that must not fail with it. */
export function loadValidParts(
  dir: string,
  { env = {} }: LoadOptions,
  unwritten: InventoryDirectory['sources'] = [],
): Inventory {
  const read = readInventoryDirectory(dir);
  const folder = { ...read, sources: [...read.sources, ...unwritten] };
  return assembleInventory(folder, new FileFinder(folder.root, allowedPrograms(env), folder.snapshot))
    .inventory;
}
