/** Resolves `pair`: two stand-alone nodes, each of which is the witness of the other. */
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Cluster, Target } from '../../model/inventory/inventory.ts';
import type { ResolvedClusters } from './clusters.ts';
import type { ResolveContext } from './named-files.ts';
import type { ParsedFile } from '../read/parsed-file.ts';

/** Returns the clusters, with `pair` set on the members of each valid pair. */
export function withPairs(
  clusters: ResolvedClusters,
  parts: readonly ParsedFile[],
  { report, incomplete }: ResolveContext,
): ResolvedClusters {
  const byName = { ...clusters.byName };
  const claimed = new Set<string>();
  for (const part of parts) {
    const { pair } = part.input;
    if (pair === undefined) continue;
    const [first, second] = pair.nodes.flatMap((name, index): Target[] => {
      const refuse = (message: string, fix: string): [] => {
        report.add(part, ['pair', 'nodes', index], message, fix);
        return [];
      };
      if (claimed.has(name)) return refuse(`${name} is already in a pair`, 'list each node once');
      claimed.add(name);
      const cluster = byName[name];
      // A cluster whose file is invalid is reported separately.
      if (cluster === undefined && (incomplete || clusters.mainFiles.has(name))) return [];
      if (cluster === undefined)
        return refuse(`no file defines cluster ${name}`, 'use the value of cluster in the node’s file');
      const node = onlyFencedNode(cluster);
      return node === null
        ? refuse(
            `${name} must have exactly one node, with a fence that switches its power`,
            `add its plug under nodes in ${cluster.file}`,
          )
        : [{ cluster: name, node }];
    });
    if (first === undefined || second === undefined) continue;
    const plugsRestoreLastState = pair.plugsRestoreLastState === true;
    for (const [{ cluster: name, node }, peer] of [
      [first, second],
      [second, first],
    ] as const) {
      const cluster = byName[name];
      if (cluster !== undefined) byName[name] = { ...cluster, pair: { node, peer, plugsRestoreLastState } };
    }
  }
  return { ...clusters, byName };
}

function onlyFencedNode({ nodes }: Cluster): string | null {
  const [only, another] = Object.entries(nodes);
  return only !== undefined && another === undefined && only[1].fence.some(switchesPower) ? only[0] : null;
}
