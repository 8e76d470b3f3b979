/** Repeats the reads of an observation that have become too old for a proof. Read-only. */
import { isHostDown } from '../decide/backups/storages.ts';
import type { Assessment } from '../decide/decision-input.ts';
import type { Observation } from '../model/cluster/observation.ts';
import { addBackupLocks } from './backups/backup-locks.ts';
import { addFences, watchdogReads } from './nodes/fences.ts';
import { addDetails, withLastingFacts } from './cluster/view-details.ts';
import { repeatUnansweredChecks } from './checks/check-timeouts.ts';
import type { ViewDeps } from './cluster/view.ts';
import { planDetailReads, unresponsiveNodesOf } from './cluster/detail-reads.ts';
import { prefetchDetails } from './cluster/prefetch.ts';
import { pollCluster, runChecks, type ResolvedInput } from './poll.ts';

/** If a poll took longer than this (slow checks, plugs, archives), the cluster is read again at its end. */
const REFRESH_AFTER_MS = 7_500;

/**
 * The third round of reads. While slow checks, plugs or archives were read, the first cluster and fence readings became
 * too old for a proof, so they are read again. If an action depends on them, all parts of the proof are read together.
 */
export async function refreshStaleViews(
  input: ResolvedInput,
  observation: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
  tookMs: ReadonlyMap<string, number>,
): Promise<void> {
  const { inventory, runtime, signal, timeouts } = input;
  const now = runtime.clock.now();
  const isForAction = input.focus !== undefined;
  const aged = Object.values(observation.clusters).filter(
    (view) =>
      (view.via !== null || view.remembered !== undefined) &&
      now - view.at > REFRESH_AFTER_MS &&
      // A cluster that is slow itself is rarely quicker the second time.
      (isForAction || (tookMs.get(view.cluster) ?? 0) <= REFRESH_AFTER_MS),
  );
  if (aged.length === 0) return;
  const { troubled } = planDetailReads(input, observation);
  const old = aged.filter((view) => troubled.has(view.cluster));
  const detailDeps = new Map(deps);
  const renewChecks = async (): Promise<void> => {
    if (!isForAction || old.length === 0) return;
    observation.probes = await repeatUnansweredChecks(observation.probes, inventory.guests, {
      runtime,
      signal,
      timeouts,
    });
  };
  await Promise.all([
    renewChecks(),
    ...old.map(async (before) => {
      const d = deps.get(before.cluster);
      if (d === undefined) return;
      if (isForAction) detailDeps.set(before.cluster, prefetchDetails(d, before.details));
      const [view] = await Promise.all([
        pollCluster(d, input),
        addFences(before, unresponsiveNodesOf(before, troubled), input.state, d),
      ]);
      // The backups and privileges of a cluster that has only now responded were not read, so its view stays stale.
      if (isForAction && before.via === null && view.via !== null && !view.standalone) return;
      const {
        mayGuard,
        offByShell,
        maySysModify,
        mayNameDisks,
        mappingGrants,
        spaceGrants,
        lacksNetworkPrivilege,
        powerTasks,
        dumps,
        silentConfigs,
      } = before;
      const fences = [
        ...before.fences.filter((f) => f.driver !== 'ha-watchdog'),
        ...watchdogReads(view, unresponsiveNodesOf(before, troubled), input.state, d),
      ];
      const problems = [...new Set([...view.problems, ...before.problems])];
      const nodes = view.nodes.map((node) =>
        withLastingFacts(
          node,
          before.nodes.find(({ name }) => name === node.name),
        ),
      );
      for (const storage of view.storages) {
        const earlier = before.storages.filter((candidate) => candidate.storage === storage.storage);
        if (earlier.some(({ reservesVmDisks }) => reservesVmDisks === true)) storage.reservesVmDisks = true;
        const host = earlier.find(({ node }) => node === storage.node)?.host;
        if (host !== undefined) storage.host = host;
        if (isHostDown(storage, observation.clusters)) storage.active = false;
      }
      observation.clusters[before.cluster] = {
        ...view,
        nodes,
        fences,
        mayGuard,
        ...(offByShell === undefined ? {} : { offByShell }),
        maySysModify,
        mayNameDisks,
        ...(mappingGrants === undefined ? {} : { mappingGrants }),
        ...(spaceGrants === undefined ? {} : { spaceGrants }),
        ...(lacksNetworkPrivilege === undefined ? {} : { lacksNetworkPrivilege }),
        ...(powerTasks === undefined ? {} : { powerTasks }),
        ...(dumps === undefined ? {} : { dumps }),
        ...(before.outdated === undefined ? {} : { outdated: before.outdated }),
        ...(silentConfigs === undefined ? {} : { silentConfigs }),
        problems,
      };
    }),
  ]);
  const { assessments, details } = planDetailReads(input, observation);
  await Promise.all([
    recheckOnOfflineNodes(input, observation, assessments),
    ...old.map(async ({ cluster }) => {
      const view = observation.clusters[cluster];
      const d = detailDeps.get(cluster);
      if (view === undefined || view.via === null || d === undefined) return;
      await addDetails(view, details.get(cluster) ?? [], d);
      // A backup may have started since the first reads, and its lock must not pass for a stale one.
      await addBackupLocks(view, d);
    }),
  ]);
}

/**
 * Rechecks services that responded if their node is now offline. The service may have failed with the node since, so
 * its response no longer shows that it is running.
 */
async function recheckOnOfflineNodes(
  input: ResolvedInput,
  observation: Observation,
  assessments: readonly Assessment[],
): Promise<void> {
  const toRecheck = assessments.flatMap(({ guest, copies: { current } }) => {
    const answered = observation.probes[guest.name]?.some((p) => p.answered) === true;
    const view = current === null ? undefined : observation.clusters[current.cluster];
    const online = view?.nodes.find((node) => node.name === current?.node)?.online;
    return answered && online === false ? [guest] : [];
  });
  if (toRecheck.length === 0) return;
  const views = Promise.resolve(Object.values(observation.clusters));
  Object.assign(observation.probes, (await runChecks(input, toRecheck, [], views)).containers);
}
