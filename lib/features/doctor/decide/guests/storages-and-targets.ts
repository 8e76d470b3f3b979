/** Checks the backup storages and the guests' target nodes. Pure. */

import { backupSpaceProblem } from '../../../../decide/backups/fresh-backup.ts';
import { nodeStoragesOf } from '../../../../decide/backups/keepers.ts';
import { isHostDown } from '../../../../decide/backups/storages.ts';
import { targetLabel } from '../../../../decide/copies/clusters-and-vmids.ts';
import { nextEpoch, nextVmid, freeVmidCount } from '../../../../decide/copies/next-copy.ts';
import { lowStorages } from '../../../../decide/placement/low-space.ts';
import type { ClusterView } from '../../../../model/cluster/observation.ts';
import type { StorageView } from '../../../../model/cluster/storage.ts';
import { backupStoragesIn, hasSeveralStorages } from '../../../../model/inventory/backup-storages.ts';
import type { Target } from '../../../../model/inventory/inventory.ts';
import { advice } from '../../../../util/advice.ts';
import { counted, listed, shellWord } from '../../../../util/text.ts';
import { finding, type ClusterContext, type GuestContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { gapAdvice } from '../read-gaps.ts';

/** Warn when fewer vmids than this are free, before a move runs out of them. */
const VMIDS_LOW = 3;

export function checkStoragesAndTargets(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) =>
    cluster.view === null
      ? []
      : [
          ...checkStorages(cluster, context),
          ...cluster.containers
            .filter((c) => c.isProtected && c.at !== null)
            .flatMap((c) => checkTargets(cluster, c, context)),
          ...checkUnlistedHomes(cluster),
          ...checkLowSpace(cluster.view),
        ],
  );
}

function checkLowSpace(view: ClusterView): DoctorFinding[] {
  const hasDisks = ({ node, storage }: StorageView): boolean =>
    view.details.some((detail) => detail.node === node && detail.storages?.includes(storage) === true);
  return lowStorages(view, { hasDisks }).map(({ storage, text, fix }) =>
    finding('storage-low', { cluster: view.cluster, kind: 'storage', name: storage }, text, fix),
  );
}

/**
 * Reports home nodes that are missing from `nodes`. In a two-node cluster, the home node is the only target left after
 * a failover. ProxWarden uses it anyway, but the inventory should show that. Larger clusters can list other nodes.
 */
function checkUnlistedHomes({ name, view, containers }: ClusterContext): DoctorFinding[] {
  if (view?.nodes.length !== 2) return [];
  const storageUsers = containers.filter(({ guest: { nodes }, home, isProtected }) => {
    const isNamed = (node: string | undefined): boolean =>
      nodes.some((target) => target.cluster === name && target.node === node);
    return isProtected && home?.cluster === name && nodes.length > 0 && !isNamed(home.node);
  });
  const [first] = storageUsers;
  if (first === undefined) return [];
  const { guest, home } = first;
  const nodes = [...guest.nodes.map((target) => targetLabel(target, name)), home?.node ?? ''];
  const all = listed(storageUsers.map((context) => context.guest.name));
  return [
    finding(
      'home-unnamed',
      { cluster: name, kind: 'cluster', name },
      `after a failover, the only node left for ${all} would be the home node, which is not listed under nodes`,
      `add the home node as the last target, for example nodes: [${nodes.join(', ')}] for ${guest.name}`,
    ),
  ];
}

/** A node that needs access to a guest's backups: the guest's own node creates them, and others may restore them. */
interface StorageUse {
  readonly storage: string;
  readonly node: string;
  readonly container: GuestContext;
}

/** The guest's existing target nodes in that cluster, except its current node. The home node is always a target. */
export function usableTargets(
  { guest: { nodes }, at, home }: GuestContext,
  { name, view }: ClusterContext,
): Target[] {
  const known = new Set(view?.nodes.map((n) => n.name));
  const isNamed = nodes.some((t) => t.cluster === home?.cluster && t.node === home.node);
  return [...nodes, ...(home === null || isNamed ? [] : [home])].filter(
    (t) => t.cluster === name && (at?.cluster !== name || t.node !== at.node) && known.has(t.node),
  );
}

/** The uses by the cluster's own guests, and by guests that may fail over from other clusters. */
function storageUses(cluster: ClusterContext, { clusters }: DoctorContext): StorageUse[] {
  return clusters
    .flatMap((context) => context.containers)
    .flatMap((context): StorageUse[] => {
      const { guest, at, isProtected } = context;
      if (at === null) return [];
      const places = isProtected ? usableTargets(context, cluster).map((target) => target.node) : [];
      const here = at.cluster === cluster.name ? [at.node] : [];
      const owners = nodeStoragesOf(guest, cluster.view ?? undefined);
      const from = guest.cluster === cluster.name ? (guest.backup.copy?.from ?? []) : [];
      return [backupStoragesIn(guest, cluster.name), from].flat().flatMap((storage) => {
        const owner = owners.find((each) => each.storage === storage)?.node;
        return [...here, ...places]
          .filter((node) => node === (owner ?? node))
          .map((node) => ({ storage, node, container: context }));
      });
    });
}

function checkStorages(cluster: ClusterContext, context: DoctorContext): DoctorFinding[] {
  const { view, name } = cluster;
  const online = new Set(view?.nodes.filter((n) => n.online).map((n) => n.name));
  const found: DoctorFinding[] = [];
  const all = storageUses(cluster, context).filter((use) => online.has(use.node));
  for (const id of [...new Set(all.map((use) => use.storage))].toSorted()) {
    const about: Subject = { cluster: name, kind: 'storage', name: id };
    const here = all.filter((use) => use.storage === id);
    const seen = (node: string): StorageView | undefined =>
      view?.storages.find((s) => s.storage === id && s.node === node);
    // The node has its own finding.
    if (here.some(({ node }) => isHostDown(seen(node) ?? {}, context.facts.observation.clusters))) continue;
    found.push(
      ...checkUnreadStorage(about, cluster),
      ...checkInactiveStorage(about, cluster, here, seen),
      ...checkContentType(about, here, seen),
      ...checkFreeSpace(about, cluster, here),
    );
    const protectedUses = here.filter(
      ({ container }) => container.isProtected && !hasSeveralStorages(container.guest),
    );
    const local = protectedUses.filter((use) => seen(use.node)?.shared === false);
    const isMarked = cluster.facts.storages?.some(({ storage, shared }) => storage === id && shared) === true;
    const copying =
      isMarked || online.size < 2
        ? ''
        : "run `proxwarden init --all-nodes` on a node to let the nodes keep each other's backups, or ";
    if (local.length > 0)
      found.push(
        finding(
          'backup-storage-local',
          about,
          `the storage is ${isMarked ? 'marked as shared, but each node lists different files' : 'local to each node'}, so the backups of ${guestNames(local)} would be unavailable if their node failed`,
          `${copying}store backups on a NAS or Proxmox Backup Server that all nodes can reach (if this is a shared mount, ${isMarked ? 'mount it on every node' : 'mark the storage as shared'})`,
        ),
      );
  }
  return found;
}

function guestNames(storageUsers: readonly StorageUse[]): string {
  return listed([...new Set(storageUsers.map((use) => use.container.guest.name))]);
}

function checkUnreadStorage(about: Subject, { facts }: ClusterContext): DoctorFinding[] {
  const gap = facts.gaps?.find(({ storage }) => storage === about.name);
  return gap === undefined
    ? []
    : [finding('unread', about, `not verified, because ${gap.text}`, gapAdvice(gap))];
}

function checkInactiveStorage(
  about: Subject,
  { facts }: ClusterContext,
  here: readonly StorageUse[],
  seen: (node: string) => StorageView | undefined,
): DoctorFinding[] {
  const gone = here.filter(({ node }) => seen(node)?.active !== true && seen(node)?.isHung !== true);
  if (gone.length === 0) return [];
  const nodes = [...new Set(gone.map((use) => use.node))].toSorted();
  // A guest on another node needs only one target that can read its backups.
  const needy = gone.filter(
    ({ node, container }) =>
      container.at?.node === node ||
      here.every(
        (use) => use.container !== container || use.node === container.at?.node || gone.includes(use),
      ),
  );
  const users = needy.length > 0 ? needy : gone;
  const none = nodes.every((node) => seen(node) === undefined);
  const text = `the storage is ${none ? 'missing' : 'not active'} on ${listed(nodes)}, or the token cannot see it; ${guestNames(users)} need${new Set(users.map((u) => u.container)).size === 1 ? 's' : ''} it there`;
  const { type, shared, location } = facts.storages?.find(({ storage }) => storage === about.name) ?? {};
  // If LVM's activation fails at boot, Proxmox VE later activates only its own volumes.
  if (!none && type === 'dir' && shared === false && location?.mountPoint !== undefined)
    return [
      finding('storage-missing', about, text, `to activate and mount its volume, run on ${listed(nodes)}:`, [
        'vgchange -aay',
        `mount ${shellWord(location.mountPoint)}`,
      ]),
    ];
  return [
    finding(
      'storage-missing',
      about,
      text,
      none
        ? `correct the name ${about.name} in the inventory, enable that storage for the nodes (Datacenter → Storage), or mount it. On the node, run:`
        : `check that the server of ${about.name} is online, and that the storage is enabled and mounted. On the node, run:`,
      ['pvesm status'],
    ),
  ];
}

function checkContentType(
  about: Subject,
  here: readonly StorageUse[],
  seen: (node: string) => StorageView | undefined,
): DoctorFinding[] {
  const wrong = here.filter((use) => seen(use.node)?.content.includes('backup') === false);
  const listing = seen(wrong[0]?.node ?? '')?.content ?? [];
  if (wrong.length === 0) return [];
  return [
    finding(
      'storage-content',
      about,
      `the storage does not allow backups as content, but is the backup storage of ${guestNames(wrong)}`,
      `choose another storage, or add backup to its content types (now ${listed(listing)}):`,
      [`pvesm set ${about.name} --content ${[...listing, 'backup'].join(',')}`],
    ),
  ];
}

/** Reports a storage that is too full for the scheduled backup and for the backup that a planned move creates. */
function checkFreeSpace(
  about: Subject,
  { view, name }: ClusterContext,
  here: readonly StorageUse[],
): DoctorFinding[] {
  const short = here.flatMap(({ node, container: { guest, at, backups } }) => {
    if (view === null || at === null || at.cluster !== name || at.node !== node) return [];
    // The budget covers the disks that take part in the copying.
    const budgeted = [guest.backup.copy?.from, ...nodeStoragesOf(guest, view).map(({ storage }) => storage)];
    if (budgeted.includes(about.name)) return [];
    const problem = backupSpaceProblem(view, about.name, at, backups);
    return problem === null ? [] : [{ name: guest.name, keep: guest.backup.keep, ...problem }];
  });
  const [first] = short;
  if (first === undefined) return [];
  const prunes = first.keep !== null;
  return [
    finding(
      'storage-full',
      about,
      `not enough space for the next backup of ${listed(short.map((guest) => guest.name))}: ${first.text}`,
      advice`${first.next}; to ${prunes ? 'prune older' : 'list the'} backups, run:`,
      [`proxwarden backup ${prunes ? 'prune' : 'list'} ${first.name}`],
    ),
  ];
}

function checkTargets(
  cluster: ClusterContext,
  context: GuestContext,
  { clusters }: DoctorContext,
): DoctorFinding[] {
  const { view, name } = cluster;
  const { guest, at } = context;
  if (view === null || at === null) return [];
  const about: Subject = { cluster: name, kind: 'container', name: guest.name };
  const found: DoctorFinding[] = [];
  const unknown = guest.nodes.filter((t) => t.cluster === name && !view.nodes.some((n) => n.name === t.node));
  if (unknown.length > 0)
    found.push(
      finding(
        'candidate-unknown',
        about,
        `nodes lists ${listed(unknown.map((t) => t.node))}, but ${name} has no such node (its nodes: ${listed(view.nodes.map((n) => n.name))})`,
        'correct nodes in the inventory',
      ),
    );
  const places = clusters.flatMap((each) => usableTargets(context, each));
  const hasRemoteTargets = guest.nodes.some((t) => t.cluster !== name);
  if (places.length === 0 && (!view.standalone || hasRemoteTargets))
    found.push(
      finding(
        'candidate-none',
        about,
        `the guest is on ${at.node}, and no other target node (${listed(guest.nodes.map((t) => targetLabel(t, name)))}) can take it`,
        'add another node under nodes',
      ),
    );
  const vmid = nextVmid(guest, at, nextEpoch(guest, view, at.epoch));
  const taken = view.guests.find((g) => g.vmid === vmid && (vmid !== at.vmid || g.node !== at.node));
  const left =
    guest.failover.identity === 'same-vmid' ? VMIDS_LOW : freeVmidCount(guest, view, at.epoch, VMIDS_LOW);
  if (taken === undefined && left < VMIDS_LOW)
    found.push(
      finding(
        'vmids-low',
        about,
        `only ${counted(left, 'vmid')} in failover.vmids ${left === 1 ? 'is' : 'are'} free; each move uses one, and without a free vmid the guest cannot be failed over`,
        'add vmids to that list, or delete older copies:',
        [`proxwarden cleanup ${guest.name}`],
      ),
    );
  // What a cancelled failover has left there is reused or deleted.
  if (
    taken !== undefined &&
    ![...context.copies.kept, ...context.copies.pending].some((own) => own.vmid === vmid)
  )
    found.push(
      finding(
        'vmid-taken',
        about,
        `vmid ${vmid}, which the next copy needs, is used by ${taken.name || 'another guest'} on ${taken.node}`,
        'free that vmid, or list other vmids under failover.vmids',
      ),
    );
  return found;
}
