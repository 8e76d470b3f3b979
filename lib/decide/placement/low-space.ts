/** Finds the storages on which guests are about to run out of space. Pure. */

import type { ClusterView } from '../../model/cluster/observation.ts';
import type { StorageView } from '../../model/cluster/storage.ts';
import { forNode, shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { formatSize } from '../../util/units.ts';
import { accountOf, floorFor } from '../space/account.ts';

/** These types contain little else than guests' disks, which take their space only when they are written. */
const POOL_TYPES: readonly string[] = ['lvmthin', 'zfspool', 'btrfs', 'rbd'];
/** A storage that was reported stays so until it has this multiple of its reserve, so that its alert does not flap. */
const RECOVERY_FACTOR = 1.25;

export interface LowStorage {
  readonly storage: string;
  /** `local-lvm on pve2`; a shared storage has no node. */
  readonly place: string;
  readonly text: string;
  readonly fix: Advice;
}

interface LowSpaceOptions {
  /** Whether a storage of another type is known to contain guests' disks. */
  readonly hasDisks?: (storage: StorageView) => boolean;
  readonly wasLow?: (place: string) => boolean;
}

function placeOf({ storage, node, shared }: StorageView): string {
  return shared ? storage : `${storage} on ${node}`;
}

/** Whether the storage still exists, but no online node reports its free space. */
export function isUnmeasured({ nodes, storages }: ClusterView, place: string): boolean {
  const listed = storages.filter((storage) => placeOf(storage) === place);
  const isMeasured = (storage: StorageView): boolean =>
    storage.active &&
    accountOf(storage) !== null &&
    nodes.some(({ name, online }) => name === storage.node && online);
  return listed.length > 0 && !listed.some(isMeasured);
}

/** The pools below their reserve, on nodes with running guests. */
export function lowStorages(view: ClusterView, { hasDisks, wasLow }: LowSpaceOptions = {}): LowStorage[] {
  const online = new Set(view.nodes.flatMap(({ name, online: isOnline }) => (isOnline ? [name] : [])));
  const hosts = new Set(view.guests.flatMap(({ node, status }) => (status === 'running' ? [node] : [])));
  const found = view.storages.flatMap((each): LowStorage[] => {
    const [{ storage, node, active, content, type }, account] = [each, accountOf(each)];
    const isPool =
      POOL_TYPES.includes(type ?? '') && content.some((kind) => kind === 'rootdir' || kind === 'images');
    if (!active || account === null || !online.has(node)) return [];
    if (!isPool && hasDisks?.(each) !== true) return [];
    const place = placeOf(each);
    // Stopping its guests does not empty a pool.
    if (!hosts.has(node) && wasLow?.(place) !== true) return [];
    const [free, reserve] = [account.free, floorFor(account, 'restore')];
    if (free >= reserve * (wasLow?.(place) === true ? RECOVERY_FACTOR : 1)) return [];
    return [
      {
        storage,
        place,
        text: `${place} has only ${formatSize(free)} free (its reserve is ${formatSize(reserve)}); once it is full, its guests cannot write`,
        fix: advice`free space or enlarge the storage; on ${node}, ${forNode(node, shellStep(`pvesm list ${storage}`, 'none'))} shows its disks`,
      },
    ];
  });
  return [...new Map(found.map((low) => [low.place, low])).values()];
}
