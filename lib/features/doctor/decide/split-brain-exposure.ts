/**
 * Calculates how long two copies of a container could run together at most, for each kind of setup. The test of the
 * same name compares the figures with what the lab measures. Pure.
 */
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { autostartBlockObstacle } from '../../../decide/proof/autostart-block.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { Copy } from '../../../model/decision.ts';

/** Older reads prove nothing, so this is the time that a run needs to see that an original is back. */
const POLL_MS = 10_000;
/**
 * A hard stop takes 1.9 s (PROXMOX.md, “Quorum” of the lab's times); a guard that has to be removed first takes a
 * moment more.
 */
const STOP_MS = 5_000;
/** While all is well the clusters are read once a minute, however often the services are asked. */
const MIN_INTERVAL_MS = 60_000;

/** How long a second copy runs until it is stopped: the next run sees it, and reconcile ends it. */
export function reactionMs({ intervalMs }: Pick<ProtectedGuest, 'intervalMs'>): number {
  return Math.max(intervalMs, MIN_INTERVAL_MS) + POLL_MS + STOP_MS;
}

/**
 * A case in which two copies can run. `returns`: a dead node comes back and starts its original, which nothing
 * prevents. `cut-off`: a node that is alive was taken for dead (P1), and goes on running its original until it can be
 * reached again. `unseen`: a node of a pair is powered on while ProxWarden is down or can't reach it.
 */
export interface Exposure {
  readonly when: 'returns' | 'cut-off' | 'unseen';
  /** For `cut-off`: counted from the moment that the node is back; nobody knows how long it is away. */
  readonly ms: number;
}

/**
 * All such cases for a container. `onboot`: as its config says. Empty: it never happens, unless somebody starts a
 * superseded copy by hand (then for `reactionMs`, guard or not).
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
