import type { LocalNode } from '../../model/cluster/local-node.ts';
import type { World } from '../world.ts';

export function localNodeOf({ nodes }: World, node: string): LocalNode {
  return { hasCurrentHold: () => nodes.get(node).bootHold };
}
