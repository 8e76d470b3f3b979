/** Keeps the entries of added guests from repeating the inventory's defaults, so that they follow a later change of those. */

import { nodeKey } from '../../../../model/cluster/node-key.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import type { Inventory, ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import type { Draft, NodeStorages, StorageChoice } from './draft.ts';

/** `resolve` loads the inventory as if that draft had been added. */
export function withoutInherited(draft: Draft, resolve: (draft: Draft) => Inventory): Draft {
  const { cluster, backupStorage, restoreStorage, nodes } = draft;
  const { guests } = resolve({
    ...draft,
    backupStorage: { ...backupStorage, byGuest: new Map() },
    restoreStorage: { ...restoreStorage, byGuest: new Map() },
  });
  const without = (
    choice: StorageChoice,
    isInherited: (own: NodeStorages, guest: ProtectedGuest) => boolean,
  ): StorageChoice => {
    const differing = [...(choice.byGuest ?? [])].filter(([vmid, own]) => {
      const guest = Object.values(guests).find((each) => each.cluster === cluster && each.vmid === vmid);
      return guest === undefined || !isInherited(own, guest);
    });
    return { ...choice, byGuest: new Map(differing) };
  };
  return {
    ...draft,
    backupStorage: without(backupStorage, (own, guest) =>
      backupStoragesIn(guest, cluster).includes(own.storage),
    ),
    restoreStorage: without(restoreStorage, ({ storage, onNodes }, { failover }) =>
      nodes.every(
        (node) =>
          (onNodes?.[node] ?? storage) ===
          (failover.nodeStorages?.[nodeKey({ cluster, node })] ?? failover).restoreStorage,
      ),
    ),
  };
}
