/** Ends a boot hold at an operator's request. It waits for a witness, or for a peer on which ProxWarden does not run. */

import { mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { twoNodesOf } from '../../decide/two-nodes/lone-node.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { readMembership } from '../../state/directory/members.ts';
import { removeMarker } from '../../state/on-nodes/lone-record.ts';
import { BlockedError, orUnknown } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestsFresh } from '../operation/observe-fresh.ts';
import { heldSince } from '../two-nodes/marker-rule.ts';
import { recordNewerCopies } from '../two-nodes/newer-copies.ts';
import { applyBootRule, askWitness, type BootResult } from './answer-hold.ts';
import { heldMinority } from './held-node.ts';

/**
 * First turns onboot off for each guest of this node that runs on the peer, has a backup of a newer copy, or responds
 * although it is stopped. Returns the lines to print.
 * Throws BlockedError and PveError; the hold then continues.
 */
export async function endHold(
  context: ActContext,
  { dryRun }: { readonly dryRun: boolean },
): Promise<string[]> {
  const minority = heldMinority(context);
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
  const { clusters, probes } = await observeGuestsFresh(context, guests, { backups: false });
  const onPeer = await orUnknown(api.netstat(other, { signal }), signal);
  const view = clusters[cluster];
  if (unlisted === null || onPeer === undefined || view?.quorate !== true)
    throw new BlockedError(`the boot hold continues, because the running guests cannot be listed`, {
      hint: `run \`systemctl restart pveproxy pvedaemon\` on ${unlisted === null ? node : other}, then repeat the command`,
    });
  const lines =
    unlisted.length === 0 ? [] : [`the backups on ${listed(unlisted)} could not be checked for newer copies`];
  for (const guest of guests) {
    const isCopy = (vmid: number): boolean => mayHaveVmid(guest, cluster, vmid);
    const isOnPeer = onPeer.some(isCopy) || state.read().containers[guest.name]?.current?.node === other;
    if (!isOnPeer && probes[guest.name]?.some(({ ok }) => ok) !== true) continue;
    for (const own of view.guests.filter((g) => g.node === node && isCopy(g.vmid))) {
      const { onboot, status } = await api.guestDetail(node, own.vmid, { signal });
      // An operator may have started the guest during the hold, and then the response is its own.
      if (!onboot || (!isOnPeer && status === 'running')) continue;
      const why = isOnPeer ? `${other} has another copy` : 'something else passes its checks';
      await api.setConfig(node, own.vmid, { onboot: false }, { signal });
      lines.push(`${guest.name}: ${guestLabel(own)} now has onboot=0, because ${why}`);
    }
  }
  removeMarker(node);
  return [...lines, hasEnded(node)];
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
  if (why !== undefined)
    throw new BlockedError(`the boot hold continues, because ${why}`, {
      hint: 'run `systemctl restart pveproxy pvedaemon`, then repeat the command',
    });
  return result;
}
