/** Ends a boot hold at an operator's request. It waits for a witness, or for a peer on which ProxWarden does not run. */

import { dueCopies, type DueCopy } from '../../decide/boot/boot-rule.ts';
import { mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { twoNodesOf } from '../../decide/two-nodes/lone-node.ts';
import { onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import { readMembership } from '../../state/directory/members.ts';
import { removeMarker } from '../../state/on-nodes/lone-record.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError, orUnknown } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestsFresh } from '../operation/observe-fresh.ts';
import { heldSince } from '../two-nodes/marker-rule.ts';
import { recordNewerCopies } from '../two-nodes/newer-copies.ts';
import { applyBootRule } from './answer-hold.ts';
import { askWitness } from './ask-witness.ts';
import { heldMinority } from './held-node.ts';
import { settle, type BootResult } from './settle.ts';

/**
 * First turns onboot off for each guest of this node that runs on the peer, has a backup of a newer copy, or responds
 * although it is stopped. Returns the lines to print.
 * Throws BlockedError and PveError; the hold then continues.
 */
export async function endHold(
  context: ActContext,
  { dryRun }: { readonly dryRun: boolean },
): Promise<string[]> {
  const minority = await heldMinority(context);
  if (minority === null) return endWaitForPeer(context, dryRun);
  return dryRun
    ? [wouldEnd(minority.node)]
    : [...(await answerHoldNow(context, true)).blocked, hasEnded(minority.node)];
}

async function endWaitForPeer(context: ActContext, dryRun: boolean): Promise<string[]> {
  const { inventory, apis, state, runtime, signal } = context;
  const isHeld = (await heldSince(state.dir, runtime)) !== null;
  const nodes = isHeld ? twoNodesOf(state.read(), readMembership().node) : null;
  const api = apis.get(nodes?.cluster ?? '');
  if (nodes === null || api === undefined) return ['no boot hold on this host is waiting for another node'];
  const { cluster, node, other } = nodes;
  if (dryRun) return [wouldEnd(node)];
  const unlisted = await recordNewerCopies(context, nodes);
  const guests = Object.values(inventory.guests);
  const observation = await observeGuestsFresh(context, guests, { backups: false });
  const onPeer = await orUnknown(api.netstat(other, { signal }), signal);
  if (unlisted === null || onPeer === undefined || observation.clusters[cluster]?.quorate !== true)
    throw new BlockedError(`the boot hold continues, because the running guests cannot be listed`, {
      hint: advice`${toRun(onNode(unlisted === null ? node : other, shellStep('systemctl restart pveproxy pvedaemon', 'none')))}, then repeat the command`,
    });
  const situation = { inventory, observation, state: state.read(), now: runtime.clock.now() };
  const nodeOfRival = ({ guest }: DueCopy): string | null =>
    onPeer.some((vmid) => mayHaveVmid(guest, cluster, vmid)) ||
    situation.state.containers[guest.name]?.current?.node === other
      ? other
      : null;
  const { held, blocked } = await settle(
    context,
    { ...situation, nodeOfRival, doubtMs: 0, doubtAbout: () => `${other} has not checked`, isAnswered: true },
    { cluster, node, absent: [], obeys: true },
    dueCopies(situation, nodes, { isHolding: true }),
  );
  if (held[0] !== undefined) throw holdContinues(held[0].why);
  removeMarker(node);
  return [
    ...(unlisted.length === 0
      ? []
      : [`the backups on ${listed(unlisted)} could not be checked for newer copies`]),
    ...blocked,
    hasEnded(node),
  ];
}

const wouldEnd = (node: string): string =>
  `would keep superseded guests stopped, and end the boot hold of ${node}`;
const hasEnded = (node: string): string => `the boot hold has ended, and ${node} starts its remaining guests`;

/**
 * Polls, and applies the boot rule. `isAnswered`: an operator has ruled out the failovers that no witness shows. Throws
 * BlockedError if the hold continues in spite of that, or cannot be answered.
 */
export async function answerHoldNow(context: ActContext, isAnswered: boolean): Promise<BootResult> {
  const search = await askWitness(context);
  const observation = await observeGuestsFresh(context, Object.values(context.inventory.guests), {
    backups: false,
  });
  const result = await applyBootRule(context, observation, search, isAnswered);
  const why = result.hasAnswered
    ? isAnswered
      ? result.held[0]?.why
      : undefined
    : 'the guests cannot be listed';
  if (why !== undefined) throw holdContinues(why);
  return result;
}

function holdContinues(why: string): BlockedError {
  return new BlockedError(`the boot hold continues, because ${why}`, {
    hint: advice`${toRun(shellStep('systemctl restart pveproxy pvedaemon', 'none'))}, then repeat the command`,
  });
}
