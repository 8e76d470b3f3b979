/** Whether `init --auto` can lead to unattended failovers in a cluster. Pure. */

import { quorateWithout, type VoteFacts } from '../../../decide/nodes/quorum-without.ts';
import { switchesPower } from '../../../model/inventory/fence.ts';
import type { Cluster } from '../../../model/inventory/inventory.ts';

interface Layout extends Partial<VoteFacts> {
  readonly standalone: boolean;
  readonly nodes: readonly string[];
}

/** With a spare vote, `init --auto` offers the watchdogs. Without one, only a device can prove a node off. */
export function mayFailOverUnattended(
  cluster: Pick<Cluster, 'nodes' | 'lowerVotes'>,
  { standalone, nodes, votes = null, qdevice = null }: Layout,
): boolean {
  const all = nodes.map((name) => ({ name, online: true }));
  if (!standalone && nodes.every((name) => quorateWithout(all, name, { votes, qdevice }))) return true;
  const hasDevices = nodes.every((name) => cluster.nodes[name]?.fence.some(switchesPower) === true);
  return hasDevices && (standalone || cluster.lowerVotes !== undefined);
}
