/** Finds the guests whose backups would fail with their node, and plans how the nodes keep each other's backups. */

import { bestBudget, budget, type Budget, type BudgetGuest } from '../../../../../decide/backups/budget.ts';
import { isCreatedByInit, withStorageNodes } from '../../../../../decide/backups/job-coverage.ts';
import { storageOfNode } from '../../../../../decide/backups/keepers.ts';
import { isNightly, protectingJobs } from '../../../../../decide/backups/nightly.ts';
import { mayHaveVmid } from '../../../../../decide/copies/clusters-and-vmids.ts';
import { valueIn } from '../../../../../inventory/edit.ts';
import type { GuestView } from '../../../../../model/cluster/guest-view.ts';
import type { BackupJob, StorageWith, BackupView } from '../../../../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../../../../model/inventory/backup-storages.ts';
import { DEFAULT_COPY, type ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import type { ShellReadDeps } from '../../../../../observe/nodes/shell-reads.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import { BlockedError } from '../../../../../util/errors.ts';
import { sum } from '../../../../../util/lists.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { listed } from '../../../../../util/text.ts';
import {
  budgetInput,
  isExposedOn,
  placedGuests,
  type PlacedGuest,
  type SpaceFacts,
} from '../../../../doctor/decide/backups/space-budget.ts';
import type { ClusterContext, DoctorContext } from '../../../../doctor/decide/context.ts';
import { readArchiveFacts } from '../../../../doctor/observe/archive-facts.ts';
import { isKeeperStorage, placeOn, type NodePlace } from '../../../../keeper/decide/layout.ts';
import { readReplaceable } from '../../../observe/replaceable.ts';

/** What `init` has read as root. */
export interface KeeperSurvey extends SpaceFacts {
  readonly context: DoctorContext;
  readonly cluster: ClusterContext;
  readonly sites: readonly NodePlace[];
  readonly definitions: readonly StorageWith<'mount' | 'retention' | 'nodes'>[];
  /** The guests that get `backup.copy`, each with its new `backup.storage`. */
  readonly lists: ReadonlyMap<ProtectedGuest, readonly string[]>;
  /** Those whose backups would fail with their present node. */
  readonly exposed: readonly PlacedGuest[];
}

export interface KeeperPlan extends ReturnType<typeof bestBudget> {
  readonly survey: KeeperSurvey;
  readonly guests: readonly BudgetGuest[];
  /** The jobs that nightly backups replace. */
  readonly disabled: readonly BackupJob[];
  /** The guests with one archive, if the usual number fits for all of them on the same keepers. */
  readonly mayKeepMore: readonly string[];
  /** What would fit if the nodes that lack space got a volume in their thin pool. */
  readonly withVolumes: Budget;
  /** What would fit if they got a disk of any size. */
  readonly withDisks: Budget;
}

/** The guests whose backups would fail with their node. Empty if the nodes cannot keep each other's backups. */
export function exposedGuests(context: DoctorContext, cluster: ClusterContext): PlacedGuest[] {
  const { view, config } = cluster;
  if (view === null || view.nodes.length < 2 || config.shell?.kind !== 'local') return [];
  return placedGuests(cluster).filter((each) => isExposedOn(context, each, each.at.node));
}

/** Whether the copying, a node's storage, or a source of new backups is missing. */
export function lacksKeeper({ view, facts }: ClusterContext, { guest, at }: PlacedGuest): boolean {
  if (view === null || view.nodes.some(({ name }) => storageOfNode(guest, view, name) === undefined))
    return true;
  return !isNightly(guest) && protectingJobs(guest, at, facts.jobs ?? [], view).length === 0;
}

/** Throws BlockedError if the nodes cannot keep backups as they are, and PveError. */
export async function surveyKeepers(
  root: PveApi,
  context: DoctorContext,
  cluster: ClusterContext,
  { runtime, signal }: Pick<ShellReadDeps, 'runtime'> & { readonly signal: AbortSignal },
): Promise<KeeperSurvey> {
  const [{ guests, storages: views }, listedJobs] = await Promise.all([
    root.resources({ signal }),
    root.inspect.backupJobs({ signal }),
  ]);
  const nodes = (cluster.view?.nodes ?? []).map(({ name }) => name).toSorted();
  // A guest may later run on the node that serves its storage.
  const members = placedGuests(cluster).filter((each) =>
    nodes.some((node) => isExposedOn(context, each, node)),
  );
  const ids = [...new Set(members.flatMap(({ guest }) => backupStoragesIn(guest, cluster.name)))];
  const isOnEachNode = (id: string): boolean =>
    views.filter(({ storage, shared }) => storage === id && !shared).length > 1;
  const from =
    members.map(({ guest }) => guest.backup.copy?.from).find(Boolean) ??
    ids.find(isOnEachNode) ??
    DEFAULT_COPY.from;
  const inUse = new Set([from, ...ids, ...listedJobs.map(({ storage }) => storage)]);
  const definitions = await root.inspect.storages({
    signal,
    settings: ['mount', 'retention', 'nodes'],
    isNeeded: (storage, type) => inUse.has(storage) || isKeeperStorage({ storage, type }),
  });
  const jobs = withStorageNodes(listedJobs, definitions);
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
  const exposed = exposedGuests(context, cluster);
  const unread = exposed.find(({ detail }) => detail === null);
  if (unread !== undefined)
    throw new BlockedError(`the config of ${unread.guest.name} cannot be read`, {
      hint: 'run `proxwarden doctor`',
    });
  const measured = await readArchiveFacts({
    api: root,
    shell: { kind: 'local' },
    nodes: cluster.facts.nodes,
    places: [
      ...nodes.map((node) => ({ node, storage: from })),
      ...places.filter(({ params }) => params === null),
    ],
    runtime,
    signal,
  });
  const own = places.map(({ storage }) => storage);
  const listOf = (guest: ProtectedGuest): string[] => [
    ...new Set([...own, ...backupStoragesIn(guest, cluster.name).filter((id) => !isOnEachNode(id))]),
  ];
  const lists = new Map(members.map(({ guest }) => [guest, listOf(guest)]));
  return {
    context,
    cluster,
    sites: places,
    from,
    storages: views,
    definitions,
    guests,
    jobs,
    measured,
    lists,
    exposed,
  };
}

/** `pruned`: archives of jobs that are supposed to be gone. */
export function planKeepers(
  survey: KeeperSurvey,
  disabled: readonly BackupJob[],
  pruned: readonly BackupView[] = [],
): KeeperPlan {
  const { context, cluster, exposed, measured } = survey;
  const jobs = survey.jobs.filter((job) => !disabled.includes(job));
  const input = budgetInput(context, cluster, exposed, { ...survey, jobs });
  // `doctor` names the archives of that job once newer ones have replaced them.
  const obsolete = disabled.filter(isCreatedByInit).flatMap(({ guests }) => guests);
  const obsoleteBytes = (node: string): number =>
    sum(
      (measured.get(node)?.archives ?? []).flatMap((each) =>
        pruned.includes(each) ||
        (each.storage === survey.from && obsolete.includes(each.vmid) && !each.protected)
          ? each.size
          : [],
      ),
    );
  const nodes = input.nodes.map((node) => ({
    ...node,
    free: node.free + (node.hasJobs ? obsoleteBytes(node.name) : 0),
  }));
  const best = bestBudget(nodes, input.guests);
  // A single archive is usually the result of an earlier lack of space.
  const usual = input.guests.map((guest) => ({ ...guest, keep: Math.max(guest.keep, DEFAULT_COPY.keep) }));
  const { keepers } = budget(nodes, usual);
  const fitsUsual = !best.keepsOne && [...best.keepers].every(([name, node]) => keepers.get(name) === node);
  const mayGetVolume = (node: string): boolean => measured.get(node)?.pools.length === 1;
  const withVolumes = bestBudget(
    nodes.map((node) => ({ ...node, mayGetVolume: mayGetVolume(node.name) })),
    usual,
  );
  return {
    ...best,
    survey,
    guests: input.guests,
    disabled,
    mayKeepMore: input.guests.flatMap(({ name, keep }) =>
      fitsUsual && keep === 1 && best.keepers.has(name) ? name : [],
    ),
    withVolumes,
    withDisks: bestBudget(
      nodes.map((node) => ({ ...node, free: Infinity, isOneDisk: false })),
      usual,
    ),
  };
}

/** Whether the owner has turned the guest's nightly backups off, which `init` leaves as it is. */
export function optsOut({ file, name, backup }: ProtectedGuest, { cluster }: KeeperSurvey): boolean {
  const isOff = (at: string, ...path: string[]): boolean =>
    valueIn(readRegularText(at), [...path, 'backup', 'copy', 'nightly']) === false;
  return (
    backup.copy?.nightly === false &&
    (isOff(file, 'guests', name) || isOff(file, 'defaults') || isOff(cluster.config.file, 'defaults'))
  );
}

/** The job's guests that get no nightly backups in that plan. */
export function guestsDependingOn(job: BackupJob, { survey, keepers }: KeeperPlan): GuestView[] {
  const isReplaced = (vmid: number): boolean =>
    survey.exposed.some(
      ({ guest }) =>
        keepers.has(guest.name) && !optsOut(guest, survey) && mayHaveVmid(guest, guest.cluster, vmid),
    );
  return survey.guests.filter(({ vmid }) => job.guests.includes(vmid) && !isReplaced(vmid));
}
