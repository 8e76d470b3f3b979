/** Compares the storages of the inventory's guests with those that a first `init` would choose. Pure. */

import { guestForTarget } from '../../../../decide/copies/clusters-and-vmids.ts';
import type { Succession } from '../../../../decide/nodes/replaced.ts';
import { valueIn } from '../../../../inventory/edit.ts';
import { nodeKey } from '../../../../model/cluster/node-key.ts';
import type { StorageView } from '../../../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import type { State } from '../../../../model/state/state.ts';
import { groupBy } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import type { Draft, SurveyedCluster } from '../../inventory/draft/draft.ts';
import { storagesOfGuest } from '../../inventory/draft/storages.ts';
import {
  emptyComparison,
  type Comparison,
  type Difference,
  type EditOfFile,
  type Written,
} from './difference.ts';

export interface StorageFacts extends Written {
  readonly surveyed: SurveyedCluster;
  readonly state: State | null;
  /** Those that have joined, or were installed again. */
  readonly newNodes: readonly string[];
  readonly succession: Succession | null;
  /** No operator reviews the plan. */
  readonly isUnattended: boolean;
}

type Section = Pick<EditOfFile, 'file' | 'path'>;

function protectedGuests({ inventory, cluster }: Written): ProtectedGuest[] {
  return Object.values(inventory.guests).filter(
    (guest) => guest.cluster === cluster.name && guest.mode === 'protect',
  );
}

/** Where a guest gets these keys from: its entry, the defaults of its file, or those of the cluster. */
function sourceOf(written: Written, { name, file }: ProtectedGuest, group: string, keys: string[]): Section {
  const sections = [
    { file, path: ['guests', name, group] },
    { file, path: ['defaults', group] },
  ];
  return (
    sections.find(({ path }) =>
      keys.some((key) => valueIn(written.textOf(file), [...path, key]) !== undefined),
    ) ?? {
      file: written.cluster.file,
      path: ['defaults', group],
    }
  );
}

/** On an old node, an inactive storage may only be unmounted, which an operator has to judge. */
function usableOn({ surveyed, newNodes, isUnattended }: StorageFacts, node: string): StorageView[] {
  return surveyed.storages.filter(
    (each) =>
      each.node === node && (each.active || each.shared || (isUnattended && !newNodes.includes(node))),
  );
}

/** The guests that would be restored to a storage that a target lacks. */
export function lackingStorages(
  facts: StorageFacts,
): { node: string; storage: string; guest: ProtectedGuest }[] {
  const { cluster, surveyed, newNodes, succession } = facts;
  return surveyed.nodes.flatMap(({ name: node, online }) => {
    // A successor inherits the settings of the old node.
    const target = { cluster: cluster.name, node: node === succession?.node ? succession.old : node };
    const isOpen = ({ nodes, failover }: ProtectedGuest): boolean =>
      newNodes.includes(node) ||
      (nodes.some((each) => nodeKey(each) === nodeKey(target)) &&
        failover.nodeStorages?.[nodeKey(target)] === undefined);
    return protectedGuests(facts)
      .filter((guest) => online && isOpen(guest))
      .map((guest) => ({ node, storage: guestForTarget(guest, target).failover.restoreStorage, guest }))
      .filter(({ storage }) => !usableOn(facts, node).some((each) => each.storage === storage));
  });
}

export function restoreStorageDifferences(facts: StorageFacts, { restoreStorage }: Draft): Comparison {
  const found = emptyComparison();
  const needs = lackingStorages(facts).map((need) => {
    const { storage, onNodes } = storagesOfGuest(restoreStorage, need.guest.vmid);
    const source = sourceOf(facts, need.guest, 'failover', ['restoreStorage', 'restoreStorageOn']);
    return { ...need, source, drafted: onNodes?.[need.node] ?? storage };
  });
  for (const same of groupBy(needs, ({ node, source }) => JSON.stringify([node, source])).values()) {
    const [first] = same;
    if (first === undefined) continue;
    const { node, storage, source } = first;
    const usable = usableOn(facts, node);
    // The guests share one setting, so it must suit the VMs among them too.
    const contents = facts.surveyed.guests.flatMap(({ vmid, type }) =>
      same.some(({ guest }) => guest.vmid === vmid) ? (type === 'qemu' ? 'images' : 'rootdir') : [],
    );
    const chosen = same.find(({ drafted }) =>
      usable.some(
        (each) => each.storage === drafted && contents.every((type) => each.content.includes(type)),
      ),
    )?.drafted;
    if (!usable.some(({ active }) => active)) found.unread.push(`${node} reports no storage yet`);
    else if (chosen === undefined)
      found.notes.push(
        `Action required: ${node} lacks ${storage}. Add a storage for guest disks there, and run \`proxwarden init\` again.`,
      );
    else
      found.differences.push({
        text: `restore ${listed(same.map(({ guest }) => guest.name))} to ${chosen} on ${node}, which lacks ${storage}`,
        edits: [{ file: source.file, path: [...source.path, 'restoreStorageOn', node], set: chosen }],
        storages: [chosen],
      });
  }
  return found;
}

/** The storages to which jobs back up the guest's current copy. */
function jobStorages({ surveyed, state }: StorageFacts, { name, vmid }: ProtectedGuest): string[] {
  const current = state?.containers[name]?.current?.vmid ?? vmid;
  return (surveyed.jobs ?? []).flatMap(({ enabled, storage, guests }) =>
    enabled && typeof storage === 'string' && guests.includes(current) ? storage : [],
  );
}

/** A storage that is missing may be a share that is disabled for a while. */
function isLocal({ surveyed }: StorageFacts, id: string): boolean {
  return surveyed.storages.some(({ storage, shared }) => storage === id && !shared);
}

/**
 * The guests for which no job writes to a listed storage that survives their node, each with the other storages of its
 * jobs. The lists of stand-alone nodes depend on each other, so they are left alone.
 */
export function unservedGuests(facts: StorageFacts): { guest: ProtectedGuest; elsewhere: string[] }[] {
  return protectedGuests(facts).flatMap((guest) => {
    const list = backupStoragesIn(guest, guest.cluster);
    const written = jobStorages(facts, guest);
    const { copy } = guest.backup;
    const isServed = written.some((id) =>
      copy === undefined ? list.includes(id) && !isLocal(facts, id) : [copy.from, ...list].includes(id),
    );
    return isServed || facts.surveyed.cluster === null || Object.keys(guest.elsewhere).length > 0
      ? []
      : [{ guest, elsewhere: written.filter((id) => !list.includes(id)) }];
  });
}

/**
 * Proposes a shared backup storage for guests whose entries lack it. A storage that still exists stays in the list,
 * since it has the only backups until the next job.
 */
export function backupStorageDifferences(
  facts: StorageFacts,
  { backupStorage, canaries }: Draft,
): Difference[] {
  const { storages } = facts.surveyed;
  const isShared = (id: string): boolean => storages.some(({ storage, shared }) => storage === id && shared);
  const sourceKey = (guest: ProtectedGuest): string =>
    JSON.stringify(sourceOf(facts, guest, 'backup', ['storage']));
  const wanted = unservedGuests(facts).flatMap(({ guest, elsewhere }) => {
    const old = backupStoragesIn(guest, guest.cluster);
    const drafted = storagesOfGuest(backupStorage, guest.vmid).storage;
    const isExposed = guest.backup.copy === undefined && !old.some(isShared);
    const hasNoJob = jobStorages(facts, guest).every((id) => isLocal(facts, id));
    const added = [drafted, ...elsewhere].find(
      (id) => isShared(id) && (elsewhere.includes(id) || (isExposed && hasNoJob)),
    );
    if (added === undefined) return [];
    // ProxWarden writes its own backups to the first one.
    const list = isExposed
      ? [added, ...old.filter((id) => isLocal(facts, id) && jobStorages(facts, guest).includes(id))]
      : [...old, added];
    return [{ guest, added, list }];
  });
  return [...groupBy(wanted, ({ added }) => added)].map(([added, group]) => {
    const edits = group.map(({ guest, list }): EditOfFile => {
      const agrees = (other: ProtectedGuest): boolean =>
        sourceKey(other) !== sourceKey(guest) ||
        group.some((each) => each.guest === other && each.list.join() === list.join());
      const { file, path } = protectedGuests(facts).every(agrees)
        ? sourceOf(facts, guest, 'backup', ['storage'])
        : { file: guest.file, path: ['guests', guest.name, 'backup'] };
      return { file, path: [...path, 'storage'], set: list.length === 1 ? added : list };
    });
    const servers = canaries.filter(({ storage, silent }) => storage === added && silent === null);
    const { file } = facts.cluster;
    return {
      text: `use the backups of ${listed(group.map(({ guest }) => guest.name))} on ${added}`,
      edits: [
        ...edits,
        ...servers.map(({ canary, note }) => ({ file, path: ['canaries'], append: canary, comment: note })),
      ],
      storages: [added],
    };
  });
}
