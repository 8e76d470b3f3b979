/** Why a predicted failover is blocked, and what helps in advance. A gate's own texts assume a real failure. Pure. */

import { gateCause } from '../../../../decide/gate.ts';
import type { Gate } from '../../../../model/decision.ts';
import { ruleOf } from '../../../../model/gate-rules.ts';
import { subjectsOf } from '../../../../model/steps/remedy.ts';
import { textOf } from '../../../../util/advice.ts';
import { listed } from '../../../../util/text.ts';
import type { Consequence } from './consequence.ts';

const SEE_STATUS = 'run `proxwarden status`, and fix what it reports';

/** The evidence of the blocking gate. The evidence of the proof gate is long, so only its first copy is named. */
export function blockReason(consequence: Consequence): string {
  const { stuck, node, cause } = consequence;
  if (cause !== undefined) return cause.text;
  if (stuck === null) return 'no action is possible';
  const isManual = consequence.outcome === 'by-hand';
  const unproven = `${isManual ? 'only you can confirm' : 'nothing can prove'} that ${node} is off`;
  // The last node regains quorum once an operator has dealt with the failed node.
  if (losesQuorum(consequence) && isManual) return unproven;
  if (losesQuorum(consequence))
    return `the cluster has no quorum without ${node}, so no guest can be restored`;
  if (stuck.gate === 'nodes' && !consequence.isDown)
    return `more than half of the nodes would be offline without ${node}`;
  if (stuck.gate !== 'proof') return stuck.evidence;
  return isBlockedByOlderCopy(consequence)
    ? (gateCause(stuck, 'unproven')?.summary ?? stuck.evidence)
    : unproven;
}

/** Whether an older copy on a healthy node blocks. */
function isBlockedByOlderCopy({ stuck, cluster, node }: Consequence): boolean {
  const copy = gateCause(stuck ?? undefined, 'unproven')?.copy;
  return stuck?.gate === 'proof' && (copy?.cluster !== cluster || copy.node !== node);
}

/** Whether the other nodes lose quorum without the failed node, so that no action is possible. */
function losesQuorum({ stuck, event }: Consequence): boolean {
  return event === 'node-dies' && stuck?.gate === 'quorum';
}

/** `hasFence`: the node's fences are known to be in order. */
export function remedy(consequence: Consequence, hasFence = false): string | null {
  const { cause, stuck, isDown, node } = consequence;
  if (cause !== undefined) return cause.fix;
  if (stuck === null) return null;
  if (losesQuorum(consequence)) return quorumRemedy(consequence);
  if (consequence.isUnseen === true && stuck.gate === 'proof')
    return `make cluster ${consequence.cluster} reachable`;
  if (isDown) return textOf(stuck.flip);
  // `fence confirm` only works if the inventory lists `manual` as a fence.
  if (stuck.gate === 'proof' && !isBlockedByOlderCopy(consequence))
    return hasFence
      ? SEE_STATUS
      : `add a fence for ${node} to the inventory (a smart plug, or \`manual\` to confirm it yourself)`;
  const helps =
    ruleOf(stuck).helpsInAdvance === true && stuck.flip !== null && subjectsOf(stuck.flip).length === 0;
  return helps ? textOf(stuck.flip) : precaution(consequence, stuck);
}

/** What the real cluster lacks; null: the gate passes with time. */
function precaution({ offline, container }: Consequence, stuck: Gate): string | null {
  if (stuck.waits === true || ruleOf(stuck).expires === true) return null;
  const older = gateCause(stuck, 'unproven')?.copy.node;
  if (older !== undefined || offline.length > 0) return `bring ${older ?? listed(offline)} back online`;
  if (stuck.gate === 'return')
    return `set failover.autostart: proxwarden for ${container}, and disable its "Start at boot"`;
  if (stuck.gate === 'clusters') return `make all clusters of ${container} reachable`;
  return SEE_STATUS;
}

function quorumRemedy(consequence: Consequence): string {
  if (consequence.offline.length > 0)
    return `bring ${listed(consequence.offline)} back online now, so that the cluster keeps quorum`;
  if (consequence.voteAgain !== null) return `${consequence.voteAgain}, so that the cluster keeps quorum`;
  const repair = consequence.isDown ? `bring ${consequence.node} back online; ` : '';
  return `${repair}to keep quorum during such a failure, set up a QDevice in advance`;
}
