/** Resolves `pair`: two stand-alone nodes, which are either each other's witness, or protect each other (`mutual`). */

import { switchesPower } from '../../model/inventory/fence.ts';
import type { Cluster, Target } from '../../model/inventory/inventory.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import type { ResolvedClusters } from './clusters.ts';
import type { ResolveContext } from './named-files.ts';

type PairInput = NonNullable<ParsedFile['input']['pair']>;

/** Returns the clusters, with `pair` set on the members of each valid automatic pair, or with the mutual pair. */
export function withPairs(
  clusters: ResolvedClusters,
  parts: readonly ParsedFile[],
  context: ResolveContext,
): ResolvedClusters {
  const byName = { ...clusters.byName };
  const claimed = new Set<string>();
  let mutual: ResolvedClusters['mutual'];
  for (const part of parts) {
    const { pair } = part.input;
    if (pair === undefined) continue;
    checkKeys(part, pair, context);
    const [first, second] = resolveMembers(part, pair, { clusters, claimed }, context);
    if (first === undefined || second === undefined) continue;
    if (pair.mutual === true) {
      mutual = { nodes: [first, second] };
      checkMutual(part, mutual.nodes, clusters, context);
      continue;
    }
    const plugsRestoreLastState = pair.plugsRestoreLastState === true;
    for (const [{ cluster: name, node }, peer] of [
      [first, second],
      [second, first],
    ] as const) {
      const cluster = byName[name];
      if (cluster !== undefined) byName[name] = { ...cluster, pair: { node, peer, plugsRestoreLastState } };
    }
  }
  return { ...clusters, byName, mutual };
}

function checkKeys(part: ParsedFile, pair: PairInput, { report }: ResolveContext): void {
  if (pair.mutual === true) {
    for (const key of ['acceptRisk', 'plugsRestoreLastState'] as const)
      if (pair[key] !== undefined)
        report.add(part, ['pair', key], 'does not apply to a mutual pair', 'remove it', true);
  } else if (pair.acceptRisk === undefined)
    report.missing(
      part,
      ['pair', 'acceptRisk'],
      'add acceptRisk: unseen-power-on, or mutual: true if ProxWarden runs on both nodes',
      [[part, ['pair', 'mutual']]],
    );
}

function resolveMembers(
  part: ParsedFile,
  pair: PairInput,
  { clusters, claimed }: { readonly clusters: ResolvedClusters; readonly claimed: Set<string> },
  { report, incomplete }: ResolveContext,
): Target[] {
  return pair.nodes.flatMap((name, index): Target[] => {
    const refuse = (message: string, fix: string): [] => {
      report.add(part, ['pair', 'nodes', index], message, fix);
      return [];
    };
    if (claimed.has(name)) return refuse(`${name} is already in a pair`, 'list each node once');
    claimed.add(name);
    const cluster = clusters.byName[name];
    // A cluster whose file is invalid is reported separately.
    if (cluster === undefined && (incomplete || clusters.mainFiles.has(name))) return [];
    if (cluster === undefined)
      return refuse(`no file defines cluster ${name}`, 'use the value of cluster in the node’s file');
    if (pair.mutual === true) {
      const [node = name, another] = Object.keys(cluster.nodes);
      return another === undefined
        ? [{ cluster: name, node }]
        : refuse(`${name} must be a stand-alone node`, `list only that node under nodes in ${cluster.file}`);
    }
    const node = onlyFencedNode(cluster);
    return node === null
      ? refuse(
          `${name} must have exactly one node, with a fence that switches its power`,
          `add its plug under nodes in ${cluster.file}`,
        )
      : [{ cluster: name, node }];
  });
}

function checkMutual(
  part: ParsedFile,
  [first, second]: readonly [Target, Target],
  { mainFiles }: ResolvedClusters,
  { report }: ResolveContext,
): void {
  for (const [name, { file }] of mainFiles)
    if (name !== first.cluster && name !== second.cluster)
      report.add(
        part,
        ['pair', 'mutual'],
        `cannot be combined with cluster ${name}, because both nodes would act on its guests`,
        `move ${file} to a separate inventory`,
      );
}

function onlyFencedNode({ nodes }: Cluster): string | null {
  const [only, another] = Object.entries(nodes);
  return only !== undefined && another === undefined && only[1].fence.some(switchesPower) ? only[0] : null;
}
