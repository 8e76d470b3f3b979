/** Checks that the archives of `backup.copy` have the space to keep arriving, also during an outage. Pure. */

import { spareArchives } from '../../../../decide/backups/archive-space.ts';
import { bestBudget, budget, shortageText } from '../../../../decide/backups/budget.ts';
import { isCreatedByInit } from '../../../../decide/backups/job-coverage.ts';
import { nodeStoragesOf } from '../../../../decide/backups/keepers.ts';
import { STOP_MARGIN } from '../../../../decide/space/account.ts';
import { freeStep } from '../../../../model/steps/steps.ts';
import { sum } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import { formatShortfall, formatSize } from '../../../../util/units.ts';
import { finding, type ClusterContext, type DoctorContext } from '../context.ts';
import type { ArchiveFacts, DoctorFinding, Subject } from '../facts.ts';
import { budgetInput, isExposedOn, placedGuests, type PlacedGuest, type SpaceFacts } from './space-budget.ts';

const INIT = ['proxwarden init'];

export function checkArchiveSpace(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) => {
    const copied = placedGuests(cluster).filter(({ guest }) => guest.backup.copy !== undefined);
    const from = copied[0]?.guest.backup.copy?.from;
    if (from === undefined) return [];
    const exposed = copied.filter((each) => isExposedOn(context, each, each.at.node));
    const { archives, outageArchives } = cluster.facts;
    const inputOf = (facts: SpaceFacts | null): Input =>
      facts === null ? { nodes: [], guests: [] } : budgetInput(context, cluster, exposed, facts);
    const space = spaceFactsOf(cluster, copied, from, archives);
    const input = inputOf(space);
    // During an outage, a job also backs up the recovered guests, so it is most likely to fill a disk then.
    const present = space ?? spaceFactsOf(cluster, copied, from, outageArchives);
    const ofJobs = inputOf(present && onDisksOfJobs(present));
    const unkept = exposed.flatMap(({ guest }) => (guest.backup.copy?.keep === 0 ? guest.name : []));
    return [
      ...checkUnkept(cluster, unkept, input),
      ...checkKept(cluster, unkept, input),
      ...checkOwnersJobs(cluster, from, ofJobs),
      ...checkOldJob(cluster, from, space),
    ];
  });
}

type Input = ReturnType<typeof budgetInput>;

/** Null: the sizes were not read. */
function spaceFactsOf(
  { view, facts }: ClusterContext,
  guests: readonly PlacedGuest[],
  from: string,
  measured: ArchiveFacts | null | undefined,
): SpaceFacts | null {
  const { jobs } = facts;
  if (view === null || jobs === null || measured == null) return null;
  const own = guests.flatMap(({ guest }) => nodeStoragesOf(guest, view));
  const nodes = view.nodes.filter(({ name }) => measured.has(name));
  const sites = nodes.flatMap(({ name: node }) => {
    const storage = own.find((each) => each.node === node)?.storage;
    const disk = view.storages.find((each) => each.storage === storage && each.active);
    return disk === undefined ? [] : { node, storage: disk.storage, disk };
  });
  return sites.length < nodes.length
    ? null
    : { sites, from, storages: view.storages, guests: view.guests, jobs, measured };
}

/** A node's own storage may have a separate volume or disk. */
function onDisksOfJobs(space: SpaceFacts): SpaceFacts {
  const sites = space.sites.map((site) => {
    const disk = space.storages.find(
      ({ node, storage, active, shared }) =>
        node === site.node && storage === space.from && active && !shared,
    );
    return { ...site, disk: disk ?? site.disk };
  });
  return { ...space, sites };
}

function about({ name: cluster }: ClusterContext, name: string): Subject {
  return { cluster, kind: 'container', name };
}

/** The guests with `keep: 0`. */
function checkUnkept(
  cluster: ClusterContext,
  names: readonly string[],
  { nodes, guests }: Input,
): DoctorFinding[] {
  const { keepers, shortages } = bestBudget(nodes, guests);
  return names.map((name) => {
    const lack = shortages.get(name);
    const text = 'no other node keeps its archives';
    return keepers.has(name)
      ? finding('archives-no-space', about(cluster, name), `${text}, but one has the space now`, 'run:', INIT)
      : finding(
          'archives-no-space',
          about(cluster, name),
          `${text}, because ${lack === undefined ? 'none had the space' : shortageText(lack)}`,
          'to see how to add space, run:',
          INIT,
        );
  });
}

/** The others, each with the keeper that it has. */
function checkKept(
  cluster: ClusterContext,
  unkept: readonly string[],
  { nodes, guests }: Input,
): DoctorFinding[] {
  const kept = guests.flatMap((guest) =>
    unkept.includes(guest.name) ? [] : { ...guest, targets: guest.targets.slice(0, 1) },
  );
  // The predictions report a restore that would not fit.
  const withAnyPool = nodes.map((node) => ({ ...node, pool: Infinity }));
  return [...budget(withAnyPool, kept).shortages].map(([name, lack]) =>
    finding(
      'archives-tight',
      about(cluster, name),
      `its backups may stop, at the latest during an outage, because ${shortageText(lack)}`,
      'to plan the space again, run:',
      INIT,
    ),
  );
}

/** A job writes before it prunes, so it may use up the reserve each night between two polls. */
function checkOwnersJobs({ name, facts }: ClusterContext, from: string, { nodes }: Input): DoctorFinding[] {
  const subject: Subject = { cluster: name, kind: 'cluster', name };
  const jobs = (facts.jobs ?? []).filter(
    (job) => job.enabled && job.storage === from && !isCreatedByInit(job),
  );
  return nodes.flatMap(({ name: node, hasJobs, free }) => {
    const ids = jobs.flatMap((job) => ((job.node ?? node) === node ? job.id : []));
    const advice = `free ${formatShortfall(-free)} on ${node}, or let the job keep fewer archives`;
    // `init` plans the space only with the usual sizes.
    const isUsual = facts.archives != null;
    return !hasJobs || ids.length === 0 || free + STOP_MARGIN >= 0
      ? []
      : finding(
          'backup-job-unguarded',
          subject,
          `the backup job ${listed(ids)} needs more space than ${from} on ${node} can spare, and nothing stops it before that disk is full`,
          isUsual ? `${advice}; to see whether ProxWarden can replace it, run:` : advice,
          isUsual ? INIT : [],
        );
  });
}

/** The job that `init` created in version 0.3.0. Once it is disabled, nothing prunes its archives. */
function checkOldJob(
  { name, facts }: ClusterContext,
  from: string,
  space: SpaceFacts | null,
): DoctorFinding[] {
  const subject: Subject = { cluster: name, kind: 'cluster', name };
  const onNodes = (facts.jobs ?? []).filter(({ storage }) => storage === from);
  const running = onNodes.find((job) => job.enabled && isCreatedByInit(job));
  if (running !== undefined)
    return [
      finding(
        'backup-job-unguarded',
        subject,
        `the backup job ${running.id} can fill ${from}, because nothing watches the free space while it runs`,
        'to replace it with nightly backups that do, run:',
        INIT,
      ),
    ];
  const old = onNodes.find(isCreatedByInit);
  if (old === undefined || space === null || onNodes.some(({ enabled }) => enabled)) return [];
  const all = [...space.measured.values()].flatMap(({ archives }) => archives);
  return [...space.measured].flatMap(([node, { archives }]) => {
    const left = spareArchives(
      archives.filter(({ storage }) => storage === from),
      all,
    );
    const size = formatSize(sum(left.map((archive) => archive.size)));
    return left.length === 0
      ? []
      : finding(
          'archives-of-old-job',
          subject,
          `the disabled job ${old.id} has left ${size} of older archives on ${node}, which nothing prunes`,
          `to delete them, run on ${node}:`,
          left.map(({ volid }) => freeStep(volid)),
        );
  });
}
