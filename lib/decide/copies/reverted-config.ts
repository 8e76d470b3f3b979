/** Recognizes a power cut just after a restore, which has brought an earlier config back. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { isRetired } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { isHalfRestored } from './half-restored.ts';
import type { Subject } from './identity.ts';
import { lineOf } from './recorded-copies.ts';

/** A power cut loses up to 32 s of writes to the configs. */
const UNSYNCED_MS = 60_000;

/** Whether a stand-alone node, or a whole cluster, has lost the current copy's config in that way. */
export function hasRevertedConfig(subject: Subject, current: Copy): boolean {
  const { observation, record } = subject;
  // Later, only an operator can have removed the line, and it is written again.
  const wasBrief = (record?.lastHealthyAt ?? 0) <= current.since + UNSYNCED_MS;
  const isStandalone = observation.clusters[current.cluster]?.standalone === true;
  // The last node of a cluster may be left with the config from before the end of the restore.
  const detail = detailOfCopy(observation, current);
  const mayHaveLost = isStandalone || (detail !== undefined && isHalfRestored(detail));
  return (
    (wasBrief && mayHaveLost && lacksLineAfterBoot(subject, current)) || hasDisklessConfig(subject, current)
  );
}

/**
 * Whether the current copy is stopped, and has the config of the retired container whose disks its restore has deleted.
 * A VM's new disks get the names of the old ones, so it can still start.
 */
export function hasDisklessConfig(subject: Subject, current: Copy): boolean {
  const detail = detailOfCopy(subject.observation, current);
  if (detail === undefined || current.type === 'qemu' || current.vmid !== subject.guest.vmid) return false;
  return current.epoch > 0 && isRetired(detail) && !detail.onboot && lacksLineAfterBoot(subject, current);
}

function lacksLineAfterBoot(subject: Subject, current: Copy): boolean {
  const { observation, record } = subject;
  const view = observation.clusters[current.cluster];
  if (view === undefined || record === undefined || lineOf(subject, current) !== undefined) return false;
  const node = view.nodes.find(({ name }) => view.standalone || name === current.node);
  const bootedAt = view.at - (node?.uptimeSeconds ?? Infinity) * 1000;
  return bootedAt >= current.since && detailOfCopy(observation, current)?.status === 'stopped';
}
