/** The remedies that remove a safeguard. Each is null unless the cluster is in the state that justifies it. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { advice, type Advice } from '../../model/remedy.ts';
import { unplug } from './failed-node.ts';

function unplugIn(view: ClusterView, node: string): Advice | null {
  return unplug({ observation: { clusters: { [view.cluster]: view } } }, { cluster: view.cluster, node });
}

/** Lets `node` continue without `other`, unless a node has quorum. The caller checks that `node` is not outdated. */
export function lowerVotes(
  view: ClusterView,
  { node, other }: { readonly node: string; readonly other: string },
): Advice | null {
  if (view.quorate) return null;
  const command = 'pvecm expected 1';
  const subject = nodeKey({ cluster: view.cluster, node });
  const lower: Advice = {
    text: `run \`${command}\` on ${node}`,
    remedies: [{ kind: 'lower-votes', subject, command, runOn: node }],
  };
  return advice`${unplugIn(view, other)}, then ${lower}`;
}

/** The last resort for an original on a failed node. There is no risk while that node has no power. */
export function acceptReturnRisk(view: ClusterView, node: string, guest: string): Advice | null {
  const accept: Advice = {
    text: `set failover.returnRisk: accepted for ${guest}`,
    remedies: [{ kind: 'accept-risk', subject: guest }],
  };
  return advice`${unplugIn(view, node)} so that it stays off, then ${accept}`;
}
