/** The remedies that remove a safeguard. Each is null unless the cluster is in the state that justifies it. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { sentinelsIn } from '../../model/cluster/sentinel.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { onNode, shellStep } from '../../model/steps/steps.ts';
import { advice, commandOf, type Advice, type Step } from '../../util/advice.ts';
import { failOver, unplug, unplugStep, type Observed } from './failed-node.ts';
import { unlessLastNode } from './last-node.ts';

/** Only for a guest of a mutual pair without which ProxWarden could not ask for the confirmation to start it. */
export const KEEP_ONBOOT =
  'set failover: { autostart: pve, returnRisk: accepted } and enable "Start at boot"';

export const LOWER_VOTES = shellStep('pvecm expected 1', 'lower-votes');

/** The same step for a prediction's list of commands. */
export function lowerVotesLine(node: string, other: string): string {
  return `${commandOf(LOWER_VOTES)}   # on ${node}, once ${other} is unplugged`;
}

/** Lets `node` continue without `other`, unless a node has quorum. The caller checks that `node` is not outdated. */
export function lowerVotes(
  view: ClusterView,
  { node, other }: { readonly node: string; readonly other: string },
): Advice | null {
  if (view.quorate) return null;
  const subject = nodeKey({ cluster: view.cluster, node });
  const lower = { ...onNode(node, LOWER_VOTES), subject };
  const peer = { cluster: view.cluster, node: other };
  return advice`${unlessLastNode({ survivor: node }, peer, unplugStep(other))}, then run ${lower}`;
}

/** The operator's way to continue without one of two nodes. Quorum alone recovers no guest. */
export function continueManually(inventory: Observed['inventory'], view: ClusterView): Advice | null {
  const { cluster, awaitsVotes: nodes } = view;
  if (nodes === undefined) return null;
  const recover = failOver(
    { inventory, observation: { clusters: { [cluster]: view } } },
    { cluster, node: nodes.other },
  );
  return advice`${lowerVotes(view, nodes)}${advice`. To recover its guests, ${recover}` ?? ''}`;
}

/** The last resort for an original on a failed node. There is no risk while that node has no power. */
export function acceptReturnRisk(
  seen: Pick<Observed, 'observation'>,
  target: Target,
  guest: string,
): Advice | null {
  return advice`${unplug(seen, target)} so that it stays off, then ${acceptRisk('returnRisk', guest)}`;
}

/** The last resort for clusters that have never responded, so that no node of theirs can be confirmed off. */
export function acceptUnseenRisk(views: readonly (ClusterView | undefined)[], guest: string): Advice | null {
  return views.some((view) => view !== undefined && view.nodes.length > 0)
    ? null
    : advice`${acceptRisk('unseenRisk', guest)}`;
}

function acceptRisk(key: 'returnRisk' | 'unseenRisk', guest: string): Step {
  return { harm: 'accept-risk', byHand: `set failover.${key}: accepted for ${guest}`, subject: guest };
}

/**
 * The commands that take resources out of HA, and so disarm their nodes. There are none while a node is offline, whose
 * recovery may rest on them, and none for a sentinel.
 */
export function leaveHaCommands({ nodes, ha }: ClusterView, sids: readonly string[]): string[] {
  if (nodes.some(({ online }) => !online)) return [];
  const sentinels = sentinelsIn(ha).map(({ vmid }) => `vm:${vmid}`);
  return sids.filter((sid) => !sentinels.includes(sid)).map((sid) => `ha-manager remove ${sid}`);
}
