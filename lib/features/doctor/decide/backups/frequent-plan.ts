/**
 * Plans the five-minute job: its guests, storage entries and jobs, and the lists in the inventory. The plan has only
 * what is missing, so an interrupted setup can be repeated. `doctor` offers it, and `init` applies it. Pure.
 */

import { writesToBackupStorage } from '../../../../decide/backups/job-coverage.ts';
import { isFrequentJob } from '../../../../decide/backups/job-interval.ts';
import { clustersOf, isClusterOf, copyVmids } from '../../../../decide/copies/clusters-and-vmids.ts';
import { allCopies } from '../../../../decide/copies/find-copies.ts';
import { frequentStorageOf, isFrequentStorage } from '../../../../model/cluster/frequent-storage.ts';
import { isAtLeast } from '../../../../model/cluster/node-version.ts';
import { sentinelsIn } from '../../../../model/cluster/sentinel.ts';
import type { BackupJob, JobChange, StorageWith } from '../../../../model/cluster/storage.ts';
import { drillVmid } from '../../../../model/copies/drill.ts';
import { preferredStandbyVmids } from '../../../../model/copies/standby.ts';
import { backupStoragesIn, storageInCluster } from '../../../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import { groupBy } from '../../../../util/lists.ts';
import { protectedGuests, type ClusterContext, type DoctorContext, type GuestContext } from '../context.ts';
import { costOfGuest, costOnSite, fleecingStorage, typeOf, type JobSite } from './frequent-cost.ts';
import { storageFailsWithNode } from './placement.ts';

const JOB_NAME = 'proxwarden-frequent';
/** Every run of the last hour, in case the newest backups are damaged or contain the fault. */
export const FREQUENT_RETENTION = 'keep-last=12,keep-hourly=24,keep-daily=7';
/** The first version in which metadata mode is not experimental. */
const MIN_VERSION = '8.3';

export interface FrequentPlan {
  /** The guests for which the plan changes something. */
  readonly gaining: readonly GuestContext[];
  readonly leftOut: readonly { readonly name: string; readonly why: string }[];
  readonly clusters: readonly ClusterPlan[];
  /** The guests whose `backup.storage` changes, with the new list in each of their clusters. */
  readonly lists: readonly StorageLists[];
}

/** A backup server's storage, below which the five-minute job gets its own. */
export type Base = StorageWith<'location' | 'encryptionKey'>;

export interface ClusterPlan {
  readonly cluster: ClusterContext;
  /** The storages below which the cluster needs an entry: to write its backups, or to restore those of another. */
  readonly bases: readonly Base[];
  readonly jobs: readonly JobChange[];
}

export interface StorageLists {
  readonly guest: ProtectedGuest;
  readonly byCluster: ReadonlyMap<string, readonly string[]>;
}

export function isFrequentJobId(id: string): boolean {
  return id === JOB_NAME || id.startsWith(`${JOB_NAME}-`);
}

export function planFrequentBackups(context: DoctorContext): FrequentPlan {
  const sites = context.clusters.flatMap((cluster) =>
    (cluster.view?.nodes ?? []).flatMap(({ name }) => siteOf(context, cluster, name) ?? []),
  );
  const assessed = protectedGuests(context).map((subject) => ({
    subject,
    why: obstacleOf(context, subject, sites),
  }));
  const included = assessed.flatMap(({ subject, why }) => (why === null ? [subject] : []));
  const guestsOn = (site: JobSite): GuestContext[] =>
    included.filter(
      (subject) => isClusterOf(subject.guest, site.cluster.name) && costOnSite(subject, site) === null,
    );
  const used = sites.filter((site) => guestsOn(site).length > 0);
  const wanted = included.map((subject) => ({
    subject,
    ...basesOf(
      subject.guest,
      used.filter((site) => guestsOn(site).includes(subject)),
    ),
  }));
  const lacking = wanted.filter(({ subject: { guest }, byCluster }) =>
    [...byCluster].some(([name, list]) => list.length > backupStoragesIn(guest, name).length),
  );
  return {
    gaining: included.filter(
      (subject) => !hasFrequentJob(context, subject) || lacking.some((each) => each.subject === subject),
    ),
    leftOut: assessed.flatMap(({ subject, why }) =>
      why === null ? [] : [{ name: subject.guest.name, why }],
    ),
    lists: lacking.map(({ subject: { guest }, byCluster }) => ({ guest, byCluster })),
    clusters: context.clusters.flatMap((cluster) => {
      const ids = wanted.flatMap(({ subject, bases }) =>
        isClusterOf(subject.guest, cluster.name)
          ? bases.map((id) => storageInCluster(subject.guest, cluster.name, id))
          : [],
      );
      const bases = (cluster.facts.storages ?? []).flatMap(
        ({ storage, type, location, encryptionKey = null }) =>
          ids.includes(storage) && location !== undefined ? { storage, type, location, encryptionKey } : [],
      );
      const own = used.filter((site) => site.cluster === cluster);
      return bases.length === 0 ? [] : [{ cluster, bases, jobs: jobChanges(cluster, own, guestsOn) }];
    }),
  };
}

/** The node writes to the first backup server of its guests that would survive it; null: there is none. */
function siteOf({ inventory, facts }: DoctorContext, cluster: ClusterContext, node: string): JobSite | null {
  const place = { cluster: cluster.name, node };
  const isHere = ({ at }: GuestContext): number => Number(at?.cluster === cluster.name && at.node === node);
  const listed = [...cluster.containers.filter(({ isProtected }) => isProtected), ...cluster.incoming]
    .toSorted((a, b) => isHere(b) - isHere(a))
    .flatMap(({ guest }) => backupStoragesIn(guest, cluster.name));
  const base = [...new Set(listed)].find(
    (id) =>
      typeOf(cluster, id) === 'pbs' &&
      !isFrequentStorage(id) &&
      cluster.view?.storages.some((s) => s.storage === id && s.node === node && s.active) === true &&
      !storageFailsWithNode(inventory, facts, place)(id),
  );
  return base === undefined ? null : { cluster, node, base, fleecing: fleecingStorage(cluster, node) };
}

function obstacleOf(
  { clusters }: DoctorContext,
  subject: GuestContext,
  sites: readonly JobSite[],
): string | null {
  const { guest, at } = subject;
  if (at === null) return 'it was not found';
  const site = sites.find(({ cluster, node }) => cluster.name === at.cluster && node === at.node);
  if (site === undefined)
    return `backup.storage has no active Proxmox Backup Server that would survive ${at.node}`;
  // A plan from a partial view would miss the jobs or the storage entries that a copy needs.
  for (const name of clustersOf(guest, undefined)) {
    const context = clusters.find((cluster) => cluster.name === name);
    if (
      context?.view == null ||
      context.facts.jobs === null ||
      context.view.nodes.some(({ online }) => !online)
    )
      return `not all nodes of ${name} could be read`;
    if (typeOf(context, storageInCluster(guest, name, site.base)) !== 'pbs')
      return `${name} has no storage ${storageInCluster(guest, name, site.base)} that the token can see`;
    const old = context.facts.nodes.find(
      ({ version }) => version !== null && !isAtLeast(version, MIN_VERSION),
    );
    if (old !== undefined) return `${old.name} runs a version before Proxmox VE ${MIN_VERSION}`;
  }
  return costOfGuest(subject, site.cluster) ?? costOnSite(subject, site);
}

/** A disabled job counts too, since it was disabled on purpose. */
export function hasFrequentJob({ facts }: DoctorContext, { guest, at }: GuestContext): boolean {
  if (at === null) return false;
  return (facts.clusters[at.cluster]?.jobs ?? []).some(
    (job) =>
      job.guests.includes(at.vmid) &&
      writesToBackupStorage(job, guest, at.cluster) &&
      (isFrequentStorage(job.storage) || (job.enabled && isFrequentJob(job))),
  );
}

/** The new entries come last, so that ProxWarden's own backups stay out of reach of the job's retention. */
function basesOf(
  guest: ProtectedGuest,
  sites: readonly JobSite[],
): Pick<StorageLists, 'byCluster'> & { readonly bases: readonly string[] } {
  const bases = backupStoragesIn(guest, guest.cluster).filter((id) =>
    sites.some(({ cluster, base }) => storageInCluster(guest, cluster.name, id) === base),
  );
  const lists = clustersOf(guest, undefined).map((name) => {
    const added = bases.map((id) => frequentStorageOf(storageInCluster(guest, name, id)));
    return [name, [...new Set([...backupStoragesIn(guest, name), ...added])]] as const;
  });
  return { bases, byCluster: new Map(lists) };
}

/** One job if it can be the same on all nodes, else one for each node. An existing job only gains guests. */
function jobChanges(
  cluster: ClusterContext,
  sites: readonly JobSite[],
  guestsOn: (site: JobSite) => GuestContext[],
): JobChange[] {
  const existing = (site: JobSite): BackupJob | undefined =>
    cluster.facts.jobs?.find(
      ({ storage, node = site.node }) => storage === frequentStorageOf(site.base) && node === site.node,
    );
  const lacking = sites.filter((site) => existing(site) === undefined);
  const isUniform =
    lacking.length === cluster.view?.nodes.length &&
    groupBy(lacking, ({ base, fleecing }) => `${base} ${fleecing ?? ''}`).size === 1;
  const created = (isUniform ? lacking.slice(0, 1) : lacking).map((site) =>
    newJob(site, isUniform, exclusions(cluster, guestsOn(site))),
  );
  const extended = [...groupBy(sites, existing)].flatMap(([job, [site]]): JobChange[] => {
    if (job === undefined || site === undefined) return [];
    const { id, excluded = [] } = job;
    const missing = guestsOn(site).filter(
      ({ at }) => at?.cluster === cluster.name && excluded.includes(at.vmid),
    );
    const own = missing.flatMap((subject) => vmidsIn(subject, cluster.name));
    const exclude = excluded.filter((vmid) => !own.includes(vmid)).join(',');
    return missing.length === 0
      ? []
      : [{ id, isNew: false, params: exclude === '' ? { delete: 'exclude' } : { exclude } }];
  });
  return [...created, ...extended];
}

/** The vmids that the guest has in a cluster, and those that its next copies take there. */
function vmidsIn({ guest, copies }: GuestContext, cluster: string): number[] {
  return [
    ...(cluster === guest.cluster ? [guest.vmid, ...guest.failover.vmids] : copyVmids(guest, cluster)),
    ...allCopies(copies).flatMap((copy) => (copy.cluster === cluster ? [copy.vmid] : [])),
  ];
}

/**
 * Only a job for all guests picks up a copy's new vmid: a listed vmid that does not exist fails every run. So the job
 * excludes everything else, including the standbys of guests that have none yet.
 */
function exclusions(
  { name, view, containers, incoming }: ClusterContext,
  guests: readonly GuestContext[],
): number[] {
  const wanted = new Set(guests.flatMap((subject) => vmidsIn(subject, name)));
  const others = [...containers.filter(({ isProtected }) => isProtected), ...incoming].flatMap((subject) => [
    ...vmidsIn(subject, name),
    ...preferredStandbyVmids(subject.guest)
      .filter((vmid) => vmid !== subject.at?.vmid)
      .slice(0, 2),
    ...[drillVmid(subject.guest.vmid, []) ?? []].flat(),
  ]);
  const present = view === null ? [] : [...view.guests, ...sentinelsIn(view.ha)];
  return [...new Set([...present.map(({ vmid }) => vmid), ...others])]
    .filter((vmid) => !wanted.has(vmid))
    .toSorted((a, b) => a - b);
}

function newJob(
  { node, base, fleecing }: JobSite,
  isForAllNodes: boolean,
  excluded: readonly number[],
): JobChange {
  return {
    // A job's ID has no dots.
    id: isForAllNodes ? JOB_NAME : `${JOB_NAME}-${node.replaceAll('.', '-')}`,
    isNew: true,
    params: {
      ...(isForAllNodes ? {} : { node }),
      all: '1',
      exclude: excluded.join(','),
      storage: frequentStorageOf(base),
      schedule: '*/5',
      mode: 'snapshot',
      'pbs-change-detection-mode': 'metadata',
      ...(fleecing === null ? {} : { fleecing: `enabled=1,storage=${fleecing}` }),
      'prune-backups': FREQUENT_RETENTION,
      // The notification system reports every successful run. Mail to root is forwarded to its targets.
      'notification-mode': 'legacy-sendmail',
      mailnotification: 'failure',
      mailto: 'root',
      'notes-template': '{{guestname}}',
      comment: 'created by proxwarden init',
    },
  };
}
