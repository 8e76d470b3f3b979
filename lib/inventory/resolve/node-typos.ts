/**
 * Finds node names that are probably typos. Pure; these are only warnings, since an inventory need not list every node.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Cluster, Inventory, ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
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
    const suggestion = intendedNode(node, Object.keys(clusters[cluster]?.nodes ?? {}));
    return suggestion === undefined
      ? []
      : [
          `${file}:${line}: target node ${node} of ${name} appears nowhere else; did you mean ${suggestion}? (if ${node} exists, list it under the top-level nodes)`,
        ];
  });
}

/**
 * The targets of a guest in `after` that neither its `nodes` sections nor `before` know. An inventory that has never
 * listed all of its targets may name a new one, unless that resembles a known name.
 */
export function unknownTargets({ nodes }: ProtectedGuest, before: Inventory, after: Inventory): Target[] {
  return nodes.filter(({ cluster, node }) => {
    const listed = [before, after].flatMap(({ clusters }) => Object.keys(clusters[cluster]?.nodes ?? {}));
    if (listed.includes(node)) return false;
    const used = Object.values(before.guests).flatMap((guest) =>
      guest.nodes.flatMap((target) => (target.cluster === cluster ? target.node : [])),
    );
    if (used.includes(node)) return false;
    const listsAll = listed.length > 0 && used.every((name) => listed.includes(name));
    return listsAll || intendedNode(node, [...new Set([...listed, ...used])]) !== undefined;
  });
}

/** If there are pve1 to pve3, pve4 is just another node. */
function intendedNode(node: string, known: readonly string[]): string | undefined {
  return known.some((other) => shapeOf(other) === shapeOf(node)) ? undefined : closestMatch(node, known);
}

function shapeOf(name: string): string {
  return name.replaceAll(/\d/g, '0');
}
