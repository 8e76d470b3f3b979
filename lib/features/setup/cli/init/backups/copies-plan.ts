/** Finds the guests whose backups would fail with their node, and plans how the nodes keep each other's backups. */

import { bytesPerRun } from '../../../../../decide/backups/backup-size.ts';
import { jobsCovering } from '../../../../../decide/backups/job-coverage.ts';
import { keeperOf, storageOfNode } from '../../../../../decide/backups/keepers.ts';
import { guestForTarget } from '../../../../../decide/copies/clusters-and-vmids.ts';
import type { BackupView, JobChange } from '../../../../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../../../../model/inventory/backup-storages.ts';
import { DEFAULT_COPY, type ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import type { ShellReadDeps } from '../../../../../observe/nodes/shell-reads.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import { BlockedError } from '../../../../../util/errors.ts';
import { listed } from '../../../../../util/text.ts';
import { storageFailsWithNode } from '../../../../doctor/decide/backups/placement.ts';
import type { ClusterContext, DoctorContext, GuestContext } from '../../../../doctor/decide/context.ts';
import {
  placeOn,
  sizeCopies,
  type ExposedGuest,
  type NodePlace,
  type Sizing,
} from '../../../../keeper/decide/layout.ts';
import { freeJobName, JOB_SCHEDULE } from '../../../install/backup-job.ts';
import { readReplaceable } from '../../../observe/replaceable.ts';

export interface CopiesPlan {
  readonly from: string;
  readonly places: readonly NodePlace[];
  readonly sizing: Sizing;
  /** The guests that get `backup.copy`, each with its new `backup.storage`. */
  readonly lists: ReadonlyMap<ProtectedGuest, readonly string[]>;
  /** Null: every guest that fits has a job. */
  readonly job: JobChange | null;
  /** Existing archives that the job would prune. */
  readonly protect: readonly { readonly node: string; readonly volid: string }[];
}

/** Whether all storages of the guest fail with that node, apart from those that receive copies. */
function isExposedOn({ inventory, facts }: DoctorContext, { guest }: GuestContext, node: string): boolean {
  const { cluster } = guest;
  const isLost = storageFailsWithNode(inventory, facts, { cluster, node });
  const isShared = (id: string): boolean =>
    facts.observation.clusters[cluster]?.storages.every(({ storage, shared }) => storage !== id || shared) ===
    true;
  return backupStoragesIn(guest, cluster).every((id) => isLost(id) || !isShared(id));
}

function candidatesOf({ containers, name }: ClusterContext): GuestContext[] {
  return containers.filter(({ isProtected, at }) => isProtected && at?.cluster === name);
}

/** The names of the guests for which the copying, a node's storage or a job is missing. Needs no further reads. */
export function guestsNeedingCopies(context: DoctorContext, cluster: ClusterContext): string[] {
  const { view, facts, config } = cluster;
  if (view === null || view.nodes.length < 2 || config.shell?.kind !== 'local') return [];
  return candidatesOf(cluster).flatMap((each) => {
    const { guest, at } = each;
    if (at === null || !isExposedOn(context, each, at.node)) return [];
    const sources = [guest.backup.copy?.from, storageOfNode(guest, view, at.node)];
    const isReady =
      view.nodes.every(({ name }) => storageOfNode(guest, view, name) !== undefined) &&
      jobsCovering(at, facts.jobs ?? []).some(({ storage }) => sources.includes(storage ?? ''));
    return isReady ? [] : [guest.name];
  });
}

/** Throws BlockedError if the nodes cannot keep backups as they are, and PveError. */
export async function planCopies(
  root: PveApi,
  context: DoctorContext,
  cluster: ClusterContext,
  { runtime, signal }: Pick<ShellReadDeps, 'runtime'> & { readonly signal: AbortSignal },
): Promise<CopiesPlan> {
  const [{ guests: all, storages: views }, definitions, jobs] = await Promise.all([
    root.resources({ signal }),
    root.inspect.storages({ signal }),
    root.inspect.backupJobs({ signal }),
  ]);
  const nodes = (cluster.view?.nodes ?? []).map(({ name }) => name).toSorted();
  // A guest may later run on the node that serves its storage.
  const members = candidatesOf(cluster).filter((each) =>
    nodes.some((node) => isExposedOn(context, each, node)),
  );
  const ids = [...new Set(members.flatMap(({ guest }) => backupStoragesIn(guest, cluster.name)))];
  const isOnEachNode = (id: string): boolean =>
    views.filter(({ storage, shared }) => storage === id && !shared).length > 1;
  const from =
    members.map(({ guest }) => guest.backup.copy?.from).find(Boolean) ??
    ids.find(isOnEachNode) ??
    DEFAULT_COPY.from;
  const having = nodes.filter((node) =>
    views.some(
      (view) => view.node === node && view.storage === from && view.active && view.content.includes('backup'),
    ),
  );
  const replaceable = await readReplaceable(
    root,
    { views, definitions },
    { cluster: cluster.config, runtime, signal },
  );
  const places = nodes.flatMap(
    (node) => placeOn(node, { views, definitions, replaceable }, { listed: ids, from }) ?? [],
  );
  const lacking = nodes.filter(
    (node) => !having.includes(node) || !places.some((place) => place.node === node),
  );
  if (lacking.length > 0)
    throw new BlockedError(
      `${from} is not an active directory for backups that only root controls on ${listed(lacking)}`,
      {
        hint: `bring all nodes online, and allow backups on ${from} (Datacenter → Storage); if it is a disk of one node, restrict it to that node there`,
      },
    );
  const own = places.map(({ storage }) => storage);
  const listOf = (guest: ProtectedGuest): string[] => [
    ...new Set([...own, ...backupStoragesIn(guest, cluster.name).filter((id) => !isOnEachNode(id))]),
  ];
  const archives = new Map<string, BackupView[]>();
  for (const node of nodes)
    archives.set(
      node,
      (await root.backups(node, from, { signal })).toSorted((a, b) => b.at - a.at),
    );
  // The guests and the cluster as they will be, so that the keeper is the one that the runs choose.
  const planned = places.map(({ storage, disk }) => ({ ...disk, storage }));
  const view = cluster.view === null ? undefined : { ...cluster.view, storages: planned };
  const exposed = members.flatMap((each): ExposedGuest[] => {
    const { guest, at, detail, backups } = each;
    const copying = { ...guest, backup: { ...guest.backup, storages: own, copy: DEFAULT_COPY } };
    const keeper = at === null ? undefined : keeperOf(copying, view, at.node)?.node;
    const listedGuest = all.find(({ vmid }) => vmid === at?.vmid);
    if (
      at === null ||
      keeper === undefined ||
      listedGuest === undefined ||
      !isExposedOn(context, each, at.node)
    )
      return [];
    if (detail === null)
      throw new BlockedError(`the config of ${guest.name} cannot be read`, {
        hint: 'run `proxwarden doctor`',
      });
    const sized = { ...listedGuest, mounts: detail.config.mounts };
    const known = [...(archives.get(at.node) ?? []), ...backups].filter(({ vmid }) => vmid === at.vmid);
    const sources = [from, places.find(({ node }) => node === at.node)?.storage];
    return [
      {
        name: guest.name,
        vmid: at.vmid,
        node: at.node,
        keeper,
        archiveBytes: bytesPerRun([{ ...sized, backups: known }], views),
        restoreBytes: bytesPerRun([{ ...sized, backups: [] }], views),
        restoreStorage: guestForTarget(guest, { cluster: cluster.name, node: keeper }).failover
          .restoreStorage,
        hasJob: jobsCovering(at, jobs).some(({ storage }) => sources.includes(storage ?? '')),
      },
    ];
  });
  const sizing = sizeCopies(exposed, places, { views }, from);
  const uncovered = sizing.fitting.filter(({ hasJob }) => !hasJob);
  const isFirstJob = !jobs.some(({ enabled, storage }) => enabled && storage === from);
  const exposedNodes = nodes.filter((node) => members.some((each) => isExposedOn(context, each, node)));
  return {
    from,
    places,
    sizing,
    lists: new Map(
      members
        .map(({ guest }) => [guest, listOf(guest)] as const)
        .filter(
          ([guest, list]) => guest.backup.copy === undefined || list.length !== guest.backup.storages?.length,
        ),
    ),
    job:
      uncovered.length === 0
        ? null
        : {
            id: freeJobName(jobs),
            isNew: true,
            params: {
              ...selectionOf(uncovered, isFirstJob ? all : null, exposedNodes),
              storage: from,
              schedule: JOB_SCHEDULE,
              mode: 'snapshot',
              compress: 'zstd',
              'prune-backups': `keep-last=${sizing.keep}`,
              'notes-template': '{{guestname}}',
              comment: 'created by proxwarden init',
            },
          },
    protect: uncovered.flatMap(({ node, vmid }) =>
      (archives.get(node) ?? [])
        .filter((b) => b.vmid === vmid && !b.protected)
        .map(({ volid }) => ({ node, volid })),
    ),
  };
}

/** The first job also covers copies, which have new vmids. It excludes the guests whose space was not planned. */
function selectionOf(
  guests: readonly ExposedGuest[],
  existing: readonly { readonly vmid: number; readonly node: string }[] | null,
  nodes: readonly string[],
): JobChange['params'] {
  const vmids = guests.map(({ vmid }) => vmid);
  if (existing === null) return { vmid: vmids.join(',') };
  const others = existing.filter(({ vmid, node }) => nodes.includes(node) && !vmids.includes(vmid));
  const [only, second] = nodes;
  return {
    all: '1',
    ...(others.length === 0 ? {} : { exclude: others.map(({ vmid }) => vmid).join(',') }),
    ...(only === undefined || second !== undefined ? {} : { node: only }),
  };
}
