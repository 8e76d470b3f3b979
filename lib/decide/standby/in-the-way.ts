/**
 * Finds the unused standbys that take the space which a failover needs. Only an operator deletes them: if the newer
 * backup turns out to be damaged, a standby has the only good data. Pure.
 */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { listedAt } from '../../model/cluster/guest-lookup.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { withViews } from '../../model/cluster/reading.ts';
import type { StorageView } from '../../model/cluster/storage.ts';
import { archiveOf, storageOf } from '../../model/cluster/volid.ts';
import type { Standby } from '../../model/copies/standby.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import type { GuestCase } from '../decision-input.ts';
import { requiredDiskBytes, restoredVolumes } from '../placement/disk-space.ts';
import type { PlacementInput } from '../placement/placement-input.ts';
import { choosePlacement, type Placement } from '../placement/placement.ts';
import { resourceDemandOf } from '../placement/resource-demand.ts';
import { failoverStep } from '../refusal.ts';
import { isLagAccepted, newestBackup, standbyLagMs } from './lag.ts';
import { standbyModification } from './modified.ts';

/** If no node can take the copy, puts first a node that could without its standbys, and names them in its fix. */
export function withStandbyAdvice(input: GuestCase, search: PlacementInput, placement: Placement): Placement {
  if (placement.targets.length > 0 || search.failedNode === undefined || search.isMade === true)
    return placement;
  for (const rejection of placement.rejected) {
    const names = standbysInTheWay(input, search, parseNodeKey(rejection.what));
    if (names.length === 0) continue;
    const what =
      names.length === 1
        ? 'an unused standby, which is an older copy of its guest’s data'
        : 'unused standbys, which are older copies of their guests’ data';
    const fix = advice`once no failover is running, run ${proxwarden('standby drop', names)} to delete ${what}; if ${input.guest.name} is still down, run ${failoverStep(input.guest, input.request)}`;
    return {
      ...placement,
      rejected: [{ ...rejection, fix }, ...placement.rejected.filter((other) => other !== rejection)],
    };
  }
  return placement;
}

/** Returns their guests' names, or none if the node could not take the copy without them either. */
function standbysInTheWay(input: GuestCase, search: PlacementInput, target: Target): string[] {
  const view = input.observation.clusters[target.cluster];
  if (view?.standbys === undefined) return [];
  const { disks } = resourceDemandOf(search, target);
  const names = new Set<string>();
  const storages = view.storages.map((storage) => {
    let { used } = storage;
    if (storage.node !== target.node || disks[storage.storage] === undefined || used === null) return storage;
    for (const { standby, protection, config, lock, node } of view.details) {
      if (standby === undefined || (node !== target.node && !storage.shared)) continue;
      // A backup's lock ends with its task, or a run removes it.
      if (lock !== null && lock !== 'backup') continue;
      const bytes = standbyBytes(input, standby, config, storage);
      if (
        bytes === 0 ||
        standbyModification({ standby, protection }) !== null ||
        !isDispensable(input, standby)
      )
        continue;
      names.add(standby.container);
      used -= bytes;
    }
    return { ...storage, used };
  });
  if (names.size === 0) return [];
  const observation = withViews(input.observation, { ...view, storages });
  return choosePlacement({ ...search, observation, only: target }).targets.length > 0
    ? [...names].toSorted()
    : [];
}

/** Proxmox VE does not report what a stopped guest uses, so this is what its restore is known to need. */
function standbyBytes(
  { observation, state }: GuestCase,
  { container, source }: Standby,
  config: ArchivedConfig,
  storage: StorageView,
): number {
  const mountStorage = Object.fromEntries(
    restoredVolumes(config).map((mount) => [mount.key, storageOf(mount.source)]),
  );
  return requiredDiskBytes(storage, { restoreStorage: mountStorage['rootfs'] ?? '', mountStorage }, config, {
    rootUsed: state.containers[container]?.identity?.diskUsed ?? null,
    backup: observation.backups.find(({ volid }) => archiveOf(volid) === archiveOf(source)) ?? null,
  });
}

/** Whether its guest runs, or would be restored from a newer backup. */
function isDispensable({ inventory, neighbours, observation, state }: GuestCase, standby: Standby): boolean {
  const guest = inventory.guests[standby.container] ?? neighbours[standby.container];
  const record = state.containers[standby.container];
  if (guest === undefined) return false;
  if (isListedRunning(observation, record)) return true;
  const current = record?.current ?? null;
  return (
    current !== null &&
    !isLagAccepted(guest, standbyLagMs(standby, newestBackup(guest, current, observation, record)))
  );
}

/** A failed node's guests stay listed as running for minutes, so the node must be online. */
export function isListedRunning({ clusters }: Observation, record: GuestState | undefined): boolean {
  const current = record?.current ?? null;
  const view = clusters[current?.cluster ?? ''];
  return (
    current !== null &&
    view !== undefined &&
    isNodeOnline(view, current.node) &&
    listedAt(view, current)?.status === 'running'
  );
}
