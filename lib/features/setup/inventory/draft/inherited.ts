/** Keeps the entries of added guests from repeating the inventory's defaults, so that they follow a later change of those. */

import { nodeKey } from '../../../../model/cluster/node-key.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import type { Inventory, ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import type { Draft, NodeStorages, StorageChoice, SurveyedCluster, SurveyedGuest } from './draft.ts';
import { isBackedUpTo, storagesOfGuest } from './storages.ts';

/** `resolve` loads the inventory as if that draft had been added. */
export function withoutInherited(
  draft: Draft,
  surveyed: SurveyedCluster,
  resolve: (draft: Draft) => Inventory,
): Draft {
  const { cluster, backupStorage, restoreStorage, nodes } = draft;
  const { guests } = resolve({
    ...draft,
    backupStorage: { ...backupStorage, byGuest: new Map() },
    restoreStorage: { ...restoreStorage, byGuest: new Map() },
  });
  const without = (
    choice: StorageChoice,
    isInherited: (own: NodeStorages, entry: ProtectedGuest, guest: SurveyedGuest) => boolean,
  ): StorageChoice => {
    const added = surveyed.guests.filter(({ vmid }) => draft.containers.some((each) => each.vmid === vmid));
    const differing = added.flatMap((guest): [number, NodeStorages][] => {
      const own = storagesOfGuest(choice, guest.vmid);
      const entry = Object.values(guests).find(
        (each) => each.cluster === cluster && each.vmid === guest.vmid,
      );
      return entry !== undefined && isInherited(own, entry, guest) ? [] : [[guest.vmid, own]];
    });
    return { ...choice, byGuest: new Map(differing) };
  };
  const views = (id: string | undefined) => surveyed.storages.filter(({ storage }) => storage === id);
  // The defaults are the owner's choice, unless the guest's job or disk shows another.
  return {
    ...draft,
    backupStorage: without(backupStorage, ({ storage }, entry, guest) => {
      const isUsed = (id: string): boolean =>
        isBackedUpTo(id, guest, surveyed) && views(id).some(({ shared }) => shared);
      return !isUsed(storage) || backupStoragesIn(entry, cluster).some(isUsed);
    }),
    restoreStorage: without(
      restoreStorage,
      ({ storage, onNodes }, { failover }, guest) =>
        views(guest.storage).length === 0 ||
        nodes.every(
          (node) =>
            (onNodes?.[node] ?? storage) ===
            (failover.nodeStorages?.[nodeKey({ cluster, node })] ?? failover).restoreStorage,
        ),
    ),
  };
}
