/** Why a predicted failover is blocked, and what helps in advance. A gate's own texts assume a real failure. Pure. */

import { INTERNAL } from '../../../../model/internal.ts';
import { listed } from '../../../../util/text.ts';
import type { Consequence } from './consequence.ts';

/** The evidence of the blocking gate. The evidence of the proof gate is long, so only its first copy is named. */
export function blockReason(consequence: Consequence): string {
  const { stuck, node, cause } = consequence;
  if (cause !== undefined) return cause.text;
  if (stuck === null) return 'no action is possible';
  // The last node regains quorum once an operator has dealt with the failed node.
  if (losesQuorum(consequence) && consequence.outcome === 'by-hand')
    return `there is no proof that ${node} is off`;
  if (losesQuorum(consequence))
    return `the cluster has no quorum without ${node}, so no guest can be restored`;
  if (stuck.gate !== 'proof') return stuck.evidence;
  return isBlockedByOlderCopy(consequence)
    ? (stuck[INTERNAL]?.unproven?.summary ?? stuck.evidence)
    : `there is no proof that ${node} is off`;
}

/** Whether an older copy on a healthy node blocks. */
function isBlockedByOlderCopy({ stuck, cluster, node }: Consequence): boolean {
  const copy = stuck?.[INTERNAL]?.unproven?.copy;
  return stuck?.gate === 'proof' && (copy?.cluster !== cluster || copy.node !== node);
}

/** Whether the other nodes lose quorum without the failed node, so that no action is possible. */
function losesQuorum({ stuck, event }: Consequence): boolean {
  return event === 'node-dies' && stuck?.gate === 'quorum';
}

export function remedy(consequence: Consequence): string | null {
  if (consequence.cause !== undefined) return consequence.cause.fix;
  // `fence confirm` only works if the inventory lists `manual` as a fence.
  if (consequence.stuck?.gate === 'proof' && !isBlockedByOlderCopy(consequence))
    return `add a fence for ${consequence.node} to the inventory (a smart plug, or \`manual\` to confirm it yourself)`;
  if (!losesQuorum(consequence)) return consequence.stuck?.flip ?? null;
  if (consequence.offline.length > 0)
    return `bring ${listed(consequence.offline)} back online now, so that the cluster keeps quorum`;
  if (consequence.voteAgain !== null) return `${consequence.voteAgain}, so that the cluster keeps quorum`;
  return `bring ${consequence.node} back online; to keep quorum during such a failure, set up a QDevice in advance`;
}
