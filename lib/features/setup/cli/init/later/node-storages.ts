/** Gives a node that lacks the guests' restore storage the substitute that a first `init` would choose. */

import { editInventory, type FileEdit } from '../../../../../cli/edit-inventory.ts';
import { guestForTarget } from '../../../../../decide/copies/clusters-and-vmids.ts';
import type { Succession } from '../../../../../decide/nodes/replaced.ts';
import { valueIn } from '../../../../../inventory/edit.ts';
import { diskContent } from '../../../../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../../../../model/cluster/node-key.ts';
import type { StorageView } from '../../../../../model/cluster/storage.ts';
import type { ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import { groupBy } from '../../../../../util/lists.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { listed } from '../../../../../util/text.ts';
import { storageForNode } from '../../../inventory/draft/storages.ts';
import type { Change } from '../plan.ts';
import { seeAllStorages, type KnownCluster } from './known-cluster.ts';

/** Guests that are restored to one storage on one node, by one setting of the inventory. */
interface Need {
  readonly node: string;
  readonly storage: string;
  readonly guests: readonly ProtectedGuest[];
  /** Where `failover.restoreStorageOn` belongs for them. */
  readonly entry: Pick<FileEdit, 'file' | 'path'>;
}

interface NewNodes {
  /** Those that have joined, or were installed again. */
  readonly newNodes: readonly string[];
  readonly succession: Succession | null;
}

/** `storages`: the substitutes. `unread`: why a choice could not be made. */
export async function nodeStorageChanges(
  known: KnownCluster,
  nodes: NewNodes,
): Promise<{ changes: Change[]; storages: string[]; unread: string[] }> {
  const { flags, log } = known.context;
  // On another node, an inactive storage may only be unmounted, which an operator has to judge.
  const usableOn = (all: readonly StorageView[], node: string): StorageView[] =>
    all.filter(
      (each) =>
        each.node === node && (each.active || each.shared || (flags.yes && !nodes.newNodes.includes(node))),
    );
  const isUnmet = (all: readonly StorageView[]) => (need: Need) =>
    !usableOn(all, need.node).some(({ storage }) => storage === need.storage);
  const lacking = needsOf(known, nodes).filter(isUnmet(known.storages));
  const result = { changes: [] as Change[], storages: [] as string[], unread: [] as string[] };
  const [first] = lacking;
  if (first === undefined) return result;
  const all = await seeAllStorages(
    known,
    `${first.node} lacks ${first.storage}, and the token cannot see its other storages.`,
  );
  const unmet = lacking.filter(isUnmet(all ?? known.storages));
  for (const [problem, needs] of groupBy(unmet, ({ node, storage }) => `${node} lacks ${storage}`)) {
    const { node = '', storage = '' } = needs[0] ?? {};
    const guests = needs.flatMap((need) => need.guests);
    const there = usableOn(all ?? [], node);
    const like = all?.find((each) => each.storage === storage) ?? { storage, type: '', shared: false };
    const chosen = storageForNode(there, like, contentsOf(guests, known));
    if (all === null)
      log(`Action required: ${problem}. Run \`proxwarden init\` at a terminal, or with --password-file.`);
    else if (!there.some(({ active }) => active)) result.unread.push(`${node} reports no storage yet`);
    else if (chosen === undefined)
      log(
        `Action required: ${problem}. Add a storage for guest disks there, and run \`proxwarden init\` again.`,
      );
    else {
      const edits = needs.map(({ entry: { file, path } }) => ({
        file,
        path: [...path, 'failover', 'restoreStorageOn', node],
        set: chosen,
      }));
      result.storages.push(chosen);
      result.changes.push({
        text: `restore ${listed(guests.map(({ name }) => name))} to ${chosen} on ${node}, which lacks ${storage}`,
        // This follows the token's privileges, since the next `init` would find nothing to resume.
        apply: () => void editInventory(edits),
      });
    }
  }
  return result;
}

function needsOf({ inventory, cluster, names }: KnownCluster, { newNodes, succession }: NewNodes): Need[] {
  const guests = Object.values(inventory.guests).filter(
    (guest) => guest.cluster === cluster.name && guest.mode === 'protect',
  );
  const entries = new Map(guests.map((guest) => [guest, entryOf(guest, cluster.file)]));
  const single = names.nodes.flatMap(({ name: node, online }) => {
    // A successor inherits the settings of the old node.
    const target = { cluster: cluster.name, node: node === succession?.node ? succession.old : node };
    const isOpen = ({ nodes, failover }: ProtectedGuest): boolean =>
      newNodes.includes(node) ||
      (nodes.some((each) => nodeKey(each) === nodeKey(target)) &&
        failover.nodeStorages?.[nodeKey(target)] === undefined);
    return [...entries]
      .filter(([guest]) => online && isOpen(guest))
      .map(([guest, entry]) => ({
        node,
        storage: guestForTarget(guest, target).failover.restoreStorage,
        guest,
        entry,
      }));
  });
  return [...groupBy(single, ({ node, entry }) => JSON.stringify([node, entry])).values()].flatMap((same) =>
    same.slice(0, 1).map((need) => ({ ...need, guests: same.map(({ guest }) => guest) })),
  );
}

/** The cluster's defaults, unless the guest or its own file overrides them. */
function entryOf({ name, file }: ProtectedGuest, main: string): Need['entry'] {
  const text = readRegularText(file);
  const overrides = [['guests', name], ...(file === main ? [] : [['defaults']])].some((path) =>
    ['restoreStorage', 'restoreStorageOn'].some(
      (key) => valueIn(text, [...path, 'failover', key]) !== undefined,
    ),
  );
  return overrides ? { file, path: ['guests', name] } : { file: main, path: ['defaults'] };
}

function contentsOf(guests: readonly ProtectedGuest[], { guests: seen, state }: KnownCluster): string[] {
  const vmids = guests.map(({ name, vmid }) => state?.containers[name]?.current?.vmid ?? vmid);
  return seen.filter(({ vmid }) => vmids.includes(vmid)).map(diskContent);
}
