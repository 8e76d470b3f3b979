/**
 * Calculates the longest time for which two copies of a guest could run together, for each kind of setup. The test of
 * the same name compares the figures with lab measurements. Pure.
 */

import { autostartBlockObstacle } from '../../../../decide/proof/autostart-block.ts';
import type { ClusterView } from '../../../../model/cluster/observation.ts';
import type { Copy } from '../../../../model/decision.ts';
import type { ProtectedGuest } from '../../../../model/inventory/inventory.ts';

/** The time that a run needs to detect that an original is back, since older reads prove nothing. */
const POLL_MS = 10_000;
/**
 * A hard stop takes 1.9 s on a real node, and slightly longer if an autostart block has
 * to be removed first.
 */
const STOP_MS = 5_000;
/** While all guests are healthy, the clusters are read once a minute, however often the services are polled. */
const MIN_INTERVAL_MS = 60_000;

/** How long a second copy can run: the next run detects it, and reconcile stops it. */
export function reactionMs({ intervalMs }: Pick<ProtectedGuest, 'intervalMs'>): number {
  return Math.max(intervalMs, MIN_INTERVAL_MS) + POLL_MS + STOP_MS;
}

/**
 * A case in which two copies can run. `returns`: a failed node recovers, and nothing prevents it from starting its
 * original. `cut-off`: a running node was considered failed, and keeps running its original until it is reachable
 * again. `unseen`: a node of a pair is powered on while ProxWarden is down or can't reach it.
 */
export interface Exposure {
  readonly when: 'returns' | 'cut-off' | 'unseen';
  /** For `cut-off`, counted from when the node is reachable again, since the length of the partition is unknown. */
  readonly ms: number;
}

/**
 * All such cases for a guest. `onboot` is the value in its config. Empty: two copies never run, unless someone starts a
 * superseded copy manually. That lasts for `reactionMs`, with or without an autostart block.
 */
export function splitBrainExposures(
  guest: ProtectedGuest,
  current: Copy,
  view: ClusterView,
  onboot: boolean | undefined,
  isPaired = false,
): Exposure[] {
  const { identity, proof, returnRisk, autostart } = guest.failover;
  const ms = reactionMs(guest);
  const found: Exposure[] = [];
  // With same-vmid the original's config is moved away.
  const starts = identity === 'new-vmid' && autostart === 'pve' && onboot !== false;
  if (isPaired && starts) found.push({ when: 'unseen', ms });
  else if (returnRisk === 'accepted' && starts && autostartBlockObstacle(guest, view, current) !== null)
    found.push({ when: 'returns', ms });
  if (proof === 'offline-accepted' && !view.standalone) found.push({ when: 'cut-off', ms });
  return found;
}
