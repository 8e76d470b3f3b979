/**
 * Decides whether the remaining node of a mutual pair may restart a guest without proof that the other node is off.
 * That node takes a guest over only while this one is off. So it has no newer copy of a guest that has run here since
 * this node booted, provided that it has responded or was proven off since then. Pure.
 */

import { isTask } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { isUnread } from '../../model/cluster/last-task.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { ownMember, peerOf } from '../../model/inventory/mutual.ts';
import type { Situation } from '../../model/situation.ts';
import { bootTimeOf } from '../nodes/booting.ts';
import { hasProxyError, isUnreachableStandalone } from '../nodes/unreachable-cluster.ts';

/** `isOwnStop`: the restart that asks has stopped the copy, or is about to. */
export function mayRestartAlone(
  { inventory, observation, state, guest }: Situation & { readonly guest: ProtectedGuest },
  copy: Pick<Copy, 'cluster' | 'node' | 'vmid'>,
  isOwnStop = false,
): boolean {
  const peer = ownMember(inventory)?.cluster === copy.cluster ? peerOf(inventory, copy.cluster) : null;
  const [bootedAt, detail] = [bootTimeOf(observation, copy), detailOfCopy(observation, copy)];
  if (peer === null || bootedAt === null || detail === undefined) return false;
  const view = observation.clusters[peer.cluster];
  if (!isUnreachableStandalone(view) || view?.nodes.some(({ pingAnswers }) => pingAnswers === true) === true)
    return false;
  if (peerKnownAt(state, nodeKey(peer), hasProxyError(view)) < bootedAt) return false;
  if (isOwnStop || detail.status === 'running') return true;
  const { lastTask, status } = detail;
  if (status === null || isUnread(lastTask)) return false;
  // Any other stop may be that of the other instance, in favor of its own copy.
  return lastTask === null
    ? (state.containers[guest.name]?.lastHealthyAt ?? -Infinity) >= bootedAt
    : lastTask.endedAt >= bootedAt && !isTask(lastTask, 'stop', 'shutdown');
}

/** When the other node last responded or was proven off; -Infinity: that does not count. */
function peerKnownAt(state: Situation['state'], place: string, isProxyError: boolean): number {
  const seenAt = state.lastSeenOnline[place] ?? -Infinity;
  const offAt = Math.max(state.fenceConfirmed[place]?.at ?? -Infinity, state.fenced[place]?.at ?? -Infinity);
  // A proxy's error does not show that the other instance has stopped acting.
  return isProxyError && offAt < seenAt ? -Infinity : Math.max(seenAt, offAt);
}
