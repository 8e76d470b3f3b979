/** Checks a guest's settings against the supported combinations. */

import { whyUnsupported, type Combination } from '../../model/inventory/combinations.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import type { GuestResolveContext } from './layers.ts';

export function topologyOf(
  home: string,
  { cluster }: Target,
  { clusters }: GuestResolveContext,
): Combination['topology'] {
  if (clusters.mutual !== undefined) return 'mutual';
  if (cluster === home) return 'cluster';
  return clusters.byName[home]?.pair?.peer.cluster === cluster ? 'pair' : 'separate';
}

/** A warning and not an error: `nodes` is often inherited, and a failover skips such a target. */
export function warnAboutUnsupportedTargets(
  { name, file, line, cluster, nodes, mode, failover: { identity } }: ProtectedGuest,
  shared: GuestResolveContext,
): void {
  if (mode !== 'protect') return;
  for (const target of nodes) {
    const why = whyUnsupported({ topology: topologyOf(cluster, target, shared), identity });
    if (why !== null)
      shared.context.report.warn(
        `${file}:${line}: ${name} will not fail over to ${target.cluster}/${target.node} because ${why}; remove that target, or set failover.identity: new-vmid`,
      );
  }
}
