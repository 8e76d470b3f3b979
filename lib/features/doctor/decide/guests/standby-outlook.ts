/** Predicts how much of the time a standby is recent enough for a failover, given its backup jobs and its limit. Pure. */

import { newestBackup, observedLagMs } from '../../../../decide/standby/lag.ts';
import { refreshBytes, refreshSpacingMs } from '../../../../decide/standby/write-limit.ts';
import { createEstimator, type DurationEstimator } from '../../../../decide/times/estimates.ts';
import { diskUsedBy } from '../../../../model/cluster/guest-lookup.ts';
import { plannedSource } from '../../../../model/copies/copy-source.ts';
import type { Copy } from '../../../../model/decision.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import type { Inventory, ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import { once } from '../../../../util/once.ts';
import type { DoctorFacts } from '../facts.ts';
import type { Consequence } from '../predictions/consequence.ts';
import { longestBackupInterval } from '../predictions/data-loss.ts';

/** The end of a backup is noticed by the next full run. */
const NOTICE_MS = 60_000;
/** A standby that is usable less often than this is left out of the predicted downtime. */
const DEPENDABLE_SHARE = 0.9;

export interface StandbyOutlook {
  /** The time between backups. */
  readonly backupGapMs: number;
  /** The time between refreshes; Infinity: the limit allows none. */
  readonly refreshGapMs: number;
  /** The daily limit on written bytes sets that time. */
  readonly isLimited: boolean;
  /** What one refresh writes. */
  readonly bytes: number;
  /** The lag that a failover has to accept in order to use the standby at any time. */
  readonly worstLagMs: number;
  /** The share of the time, from 0 to 1, in which a failover would use the standby. */
  readonly usableShare: number;
  readonly isDependable: boolean;
}

/** Adds the state of its standby to the failover of each guest that should have one. */
export function withStandbys(
  { guests }: Inventory,
  facts: DoctorFacts,
  found: readonly Consequence[],
): readonly Consequence[] {
  const times = once(() => createEstimator(facts.journals ?? []));
  return found.map((consequence) => {
    const { container, event, action } = consequence;
    const guest = guests[container];
    if (event !== 'node-dies' || action === null || guest?.standby === undefined) return consequence;
    const standby = {
      lagMs: observedLagMs(guest, action.from, facts.observation, facts.state.containers[container]),
      isUsed: !plannedSource(action).restores,
      isDependable: standbyOutlook(guest, action.from, facts, times())?.isDependable ?? true,
    };
    return { ...consequence, standby };
  });
}

/** Null: the guest has no standby, no usable backup or no backup job. */
export function standbyOutlook(
  guest: ProtectedGuest,
  current: Copy,
  { observation, state, clusters }: DoctorFacts,
  times: DurationEstimator,
): StandbyOutlook | null {
  const { name, standby } = guest;
  if (standby === undefined) return null;
  const { cluster, vmid, type } = current;
  const chosen = newestBackup(guest, current, observation, state.containers[name]);
  const jobs = clusters[cluster]?.jobs ?? [];
  const backupGapMs = longestBackupInterval(jobs, vmid, backupStoragesIn(guest, cluster));
  if (chosen?.archived == null || backupGapMs === null) return null;
  const bytes = refreshBytes(
    chosen,
    chosen.archived.config,
    diskUsedBy(observation.clusters[cluster], current),
  );
  const work = { container: name, type, node: standby.target.node, storage: chosen.storage };
  const delayMs = NOTICE_MS + (times.task({ ...work, verb: 'restore', bytes: chosen.size }) ?? 0);
  const spacingMs = refreshSpacingMs(guest, bytes);
  const refreshGapMs = Math.max(backupGapMs, spacingMs, delayMs);
  const isLimited = spacingMs > Math.max(backupGapMs, delayMs);
  // A refresh that is not started by the end of a backup begins with one that is up to a whole gap old.
  const readyMs = delayMs + (refreshGapMs > backupGapMs ? backupGapMs / 2 : 0);
  // The standby is overtaken by the first backup that is more than the accepted lag ahead of it.
  const overtakenMs = (Math.floor((standby.maxLagMs ?? 0) / backupGapMs) + 1) * backupGapMs;
  const usableShare = Math.min(Math.max(overtakenMs - readyMs, 0) / refreshGapMs, 1);
  return {
    backupGapMs,
    refreshGapMs,
    isLimited,
    bytes,
    worstLagMs: Math.ceil((refreshGapMs + delayMs) / backupGapMs) * backupGapMs,
    usableShare,
    isDependable: usableShare >= DEPENDABLE_SHARE,
  };
}
