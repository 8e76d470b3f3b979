/**
 * Finds node names that are probably typos. Pure; these are only warnings, since an inventory need not list every node.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Cluster, ProtectedGuest } from '../../model/inventory/inventory.ts';
import { closestMatch } from '../problems.ts';

/** Finds unlisted nodes that only one guest names, and whose names are close to that of a listed node. */
export function nodeTypoWarnings(
  clusters: Readonly<Record<string, Pick<Cluster, 'nodes'>>>,
  guests: Readonly<Record<string, Pick<ProtectedGuest, 'name' | 'file' | 'line' | 'nodes'>>>,
): string[] {
  const targets = Object.values(guests).flatMap((guest) =>
    guest.nodes.map(({ cluster, node }) => ({ guest, cluster, node, key: nodeKey({ cluster, node }) })),
  );
  const mentions = new Map<string, number>();
  for (const { key } of targets) mentions.set(key, (mentions.get(key) ?? 0) + 1);
  // Names are counted first, since thousands of guests name the same few nodes.
  const mentionedOnce = targets.filter(({ key }) => mentions.get(key) === 1);
  return mentionedOnce.flatMap(({ guest: { name, file, line }, cluster, node }) => {
    const listed = Object.keys(clusters[cluster]?.nodes ?? {});
    // If there are pve1 to pve3, pve4 is just another node.
    const sibling = listed.some((other) => shapeOf(other) === shapeOf(node));
    const suggestion = sibling ? undefined : closestMatch(node, listed);
    return suggestion === undefined
      ? []
      : [
          `${file}:${line}: target node ${node} of ${name} appears nowhere else; did you mean ${suggestion}? (if ${node} exists, list it under the top-level nodes)`,
        ];
  });
}

function shapeOf(name: string): string {
  return name.replaceAll(/\d/g, '0');
}
