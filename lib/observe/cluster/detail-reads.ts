/** Reads details beyond the cluster's lists: individual copies, and the backups of unhealthy guests. */

import { clustersOf } from '../../decide/copies/clusters-and-vmids.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { withReadings } from '../../model/cluster/reading.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { HOUR_MS } from '../../util/units.ts';
import { readBackupLocks } from '../backups/backup-locks.ts';
import { withNeededBackups } from '../backups/listing-need.ts';
import { readRunningBackups } from '../backups/running-backups.ts';
import type { ObserveInput } from '../input.ts';
import { readFences } from '../nodes/fences.ts';
import { planDetailReads, type DetailPlan } from './detail-plan.ts';
import { readHardware } from './hardware.ts';
import { readTargetPaths, settingsToLookUp } from './host-paths.ts';
import { readMigrations } from './migrations.ts';
import { readOfflineMacs } from './offline-configs.ts';
import { readReportedAddresses } from './reported-addresses.ts';
import { readSnapshots } from './snapshots.ts';
import {
  readBootTimes,
  withGuestDetails,
  readNodeFacts,
  readPowerTasks,
  readPrivileges,
  readReplicationJobs,
  readVersions,
  readVmidRange,
} from './view-details.ts';
import { mapViews, type ViewDeps } from './view.ts';
import { readZfsReservations } from './zfs-reservations.ts';

const VERSIONS_STALE_MS = HOUR_MS;

/** The second round of reads. */
export async function withDetails(
  input: ObserveInput,
  polled: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
): Promise<Observation> {
  const { state } = input;
  const plan = planDetailReads(input, polled);
  const { due, targets } = plan;
  const observation = await mapViews(polled, deps, (view, d) =>
    isPlainStart(input, polled, plan.troubled)
      ? withPlannedGuests(view, plan, d)
      : withPlannedReads(view, plan, input, d),
  );
  if (input.backups === false || due.length === 0) return observation;
  const assessments = plan.assessments.filter(({ guest }) => due.includes(guest));
  const addressed = await mapViews(observation, deps, async (view, d) =>
    withReadings(
      view,
      await readReportedAddresses(observation, assessments, d),
      await readOfflineMacs(view, due, { observation, state }, d),
    ),
  );
  const listed = await withNeededBackups(input, addressed, assessments, plan.assessments);
  const settings = assessments.flatMap((assessment) => settingsToLookUp(assessment, listed, state));
  return mapViews(listed, deps, async (view, d) => {
    if (view.via === null) return view;
    // The config of a virtual machine on an unresponsive node is known only from its backup.
    const archived = listed.backups.flatMap((backup) =>
      backup.cluster === view.cluster ? (backup.archived ?? []) : [],
    );
    const configs = [...view.details, ...archived].map(({ config }) => config);
    const readings = await Promise.all([
      readHardware(view, nodesOf(targets, view.cluster), configs, d),
      readZfsReservations(view, configs, d),
      readTargetPaths(view, nodesOf(targets, view.cluster), settings, d),
    ]);
    return withReadings(view, ...readings);
  });
}

/** If every node responds, a start depends only on what they report of the copies. A removed node is in no list. */
export function isPlainStart(
  { before }: ObserveInput,
  { clusters }: Observation,
  troubled: DetailPlan['troubled'],
): boolean {
  return (
    before !== undefined &&
    Object.values(clusters).every(
      (view) =>
        view.quorate &&
        view.nodes.every(({ online, apiAnswers }) => online && apiAnswers === true) &&
        unresponsiveNodesOf(view, troubled).length === 0,
    )
  );
}

async function withPlannedReads(
  view: ClusterView,
  plan: DetailPlan,
  { state, backups, snapshots }: ObserveInput,
  deps: ViewDeps,
): Promise<ClusterView> {
  const { name, pair } = deps.cluster;
  const unresponsive = unresponsiveNodesOf(view, plan.troubled);
  if (view.via === null) return { ...view, fences: await readFences(view, unresponsive, state, deps) };
  const isDue = plan.due.some((guest) => clustersOf(guest, state.containers[guest.name]).includes(name));
  // The version determines how an autostart block is set. If one may be needed now, read the version now.
  const versions = readVersions(view, state.nodeVersions, deps, { staleMs: isDue ? 0 : VERSIONS_STALE_MS });
  const hasOldCopy = plan.assessments.some(
    ({ guest, copies }) =>
      plan.due.includes(guest) && copies.superseded.some(({ cluster }) => cluster === name),
  );
  const [detailed, fences, ...readings] = await Promise.all([
    withPlannedGuests(view, plan, deps),
    readFences(view, unresponsive, state, deps),
    // Once a node of a pair is down, there is no way to find out that it was shut down deliberately.
    readPowerTasks(view, new Set(pair === undefined ? plan.failing.get(name) : [pair.node]), deps),
    versions,
    readBootTimes(view, deps),
    ...(hasOldCopy ? [readReplicationJobs(view, deps)] : []),
    ...(backups === false ? [] : [readRunningBackups(view, new Set(plan.moving.get(name)), deps)]),
    ...(backups === false && snapshots !== true
      ? []
      : [readSnapshots(view, plan.assessments, state, deps, snapshots)]),
    ...(isDue
      ? [
          readPrivileges(view, versions, deps),
          readVmidRange(view, versions, deps),
          readNodeFacts(view, nodesOf(plan.targets, name), deps),
        ]
      : []),
  ]);
  return withReadings(detailed, { fences }, ...readings);
}

/** The view with the details, backup locks and migrations of the guests that the plan names. */
export async function withPlannedGuests(
  view: ClusterView,
  { details }: DetailPlan,
  deps: ViewDeps,
): Promise<ClusterView> {
  const detailed = await withGuestDetails(view, details.get(view.cluster) ?? [], deps);
  return withReadings(detailed, await readBackupLocks(detailed, deps), await readMigrations(detailed, deps));
}

export function unresponsiveNodesOf(view: ClusterView, troubled: DetailPlan['troubled']): string[] {
  if (view.remembered !== undefined && troubled.has(view.cluster)) return view.nodes.map((n) => n.name);
  if (view.via === null) return [];
  return [...(troubled.get(view.cluster) ?? [])].filter((node) => !apiResponds(view, node));
}

function nodesOf(targets: readonly Target[], cluster: string): Set<string> {
  return new Set(targets.flatMap((target) => (target.cluster === cluster ? [target.node] : [])));
}
