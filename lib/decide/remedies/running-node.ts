/** The only advice that powers off a node that may work: it has missed a failover, or the owner tests its fence. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { type Advice } from '../../model/remedy.ts';
import { listed } from '../../util/text.ts';
import { fenceOffCommand, type Clusters } from './failed-node.ts';

/** `nodes` have missed a failover, and would start guests with old data. */
export function powerOffOutdated(cluster: string, nodes: readonly string[]): Advice {
  return {
    text: `power off ${listed(nodes, Infinity)}`,
    remedies: nodes.map((node) => ({ kind: 'power-off', subject: nodeKey({ cluster, node }) })),
  };
}

export function fenceTestAdvice(inventory: Clusters, target: Target): string {
  return `to test its fence device, shut down its guests, then run \`${fenceOffCommand(inventory, target)}\``;
}
