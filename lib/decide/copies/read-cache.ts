/**
 * Decides whether a copy's cached lineage line is still valid: for a while, as long as the cluster's lists show no
 * change. This spares an operation from reading the copies of all other guests. Polls never use the cache. Pure.
 */

import { isHaSidOf } from '../../model/cluster/guest-kind.ts';
import type { ClusterView, GuestView } from '../../model/cluster/observation.ts';
import type { CachedCopy } from '../../model/state/state.ts';
import { MINUTE_MS } from '../../util/units.ts';

/** Copies are read again after 30 to 60 minutes, staggered by vmid. */
const MIN_CACHE_MINUTES = 30;

type ClusterLists = Pick<ClusterView, 'nodes' | 'ha'>;

/** Whether the cached response for an older copy is still valid. */
export function isStoppedCacheValid(
  known: CachedCopy,
  guest: GuestView,
  lists: ClusterLists,
  now: number,
): boolean {
  const node = lists.nodes.find((n) => n.name === guest.node);
  return (
    isUnchanged(known, guest, lists, now) &&
    guest.status === 'stopped' &&
    node?.netstat?.includes(guest.vmid) === false
  );
}

/** Whether the cached response for the current copy is still valid. */
export function isRunningCacheValid(
  known: CachedCopy,
  guest: GuestView,
  lists: ClusterLists,
  now: number,
): boolean {
  return isUnchanged(known, guest, lists, now) && guest.status === 'running';
}

function isUnchanged(known: CachedCopy, guest: GuestView, { nodes, ha }: ClusterLists, now: number): boolean {
  const age = now - known.readAt;
  const node = nodes.find((n) => n.name === guest.node);
  return (
    age >= 0 &&
    age < (MIN_CACHE_MINUTES + (guest.vmid % MIN_CACHE_MINUTES)) * MINUTE_MS &&
    guest.type === (known.type ?? 'lxc') &&
    guest.lock === null &&
    // The line of a migrated copy is about to be updated.
    (known.line === null || known.line.node === guest.node) &&
    guest.tags.toSorted().join() === known.tags.toSorted().join() &&
    node?.apiAnswers === true &&
    // A node that has booted since may be about to start the copy.
    (node.uptimeSeconds ?? 0) * 1_000 > age &&
    !ha.some((entry) => isHaSidOf(entry.sid, guest.vmid))
  );
}
