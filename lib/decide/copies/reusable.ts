/**
 * Handles copies that were fully restored but abandoned before their start, usually because the original recovered.
 * They are kept stopped until the guest is healthy. If its node fails again before that, the next failover starts such
 * a copy instead of restoring the same backup again. Pure.
 */

import { volumeBytes } from '../../model/cluster/guest-config.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { Attempts } from '../../model/copies/abandoned-copy.ts';
import type { Copy, Verdict } from '../../model/decision.ts';
import { isAttempt, type Copies } from './find-copies.ts';

/**
 * Kept copies that the next failover may reuse, or delete to free space: this state records them, and their nodes
 * respond.
 */
export function reusableCopies({
  copies,
  observation,
  record,
}: {
  readonly copies: Pick<Copies, 'kept'>;
  readonly observation: Observation;
  readonly record: Attempts;
}): readonly Copy[] {
  return copies.kept.filter(
    (copy) => isAttempt(copy, record) && apiResponds(observation.clusters[copy.cluster], copy.node),
  );
}

/** Returns the observation without the kept copies: their vmids are free, and so is their disks' space. */
export function withoutReusableCopies(observation: Observation, kept: readonly Copy[]): Observation {
  if (kept.length === 0) return observation;
  const clusters: Record<string, ClusterView> = {};
  for (const [name, view] of Object.entries(observation.clusters))
    clusters[name] = kept.filter(({ cluster }) => cluster === name).reduce(viewWithoutCopy, view);
  return { ...observation, clusters };
}

function viewWithoutCopy(view: ClusterView, { node, vmid }: Copy): ClusterView {
  const detail = detailOf(view, { node, vmid });
  const bytes = detail === undefined ? null : volumeBytes(detail.config);
  return {
    ...view,
    guests: view.guests.filter((guest) => guest.node !== node || guest.vmid !== vmid),
    storages: view.storages.map((storage) =>
      storage.used !== null && storage.node === node && detail?.storages?.includes(storage.storage) === true
        ? { ...storage, used: Math.max(storage.used - (bytes ?? 0), 0) }
        : storage,
    ),
  };
}

/** Why the kept copy will never be started; null: it may still be needed. */
export function whyNoLongerReusable(
  kept: Copy,
  {
    verdict,
    copies: { current },
    observation: { backups },
  }: {
    readonly verdict: Verdict;
    readonly copies: Pick<Copies, 'current'>;
    readonly observation: Pick<Observation, 'backups'>;
  },
): string | null {
  if (verdict.kind === 'healthy') return 'the guest is healthy';
  if (current !== null && current.epoch > kept.epoch) return 'a newer copy has replaced it';
  const own = backups.find(({ volid }) => archiveOf(volid) === archiveOf(kept.source ?? ''));
  const isOld = backups.some(
    ({ vmid, at, unfinished }) => unfinished === null && vmid === own?.vmid && at > own.at,
  );
  return isOld ? 'there is a newer backup' : null;
}
