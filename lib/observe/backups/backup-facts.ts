/** Adds what only a guest's node knows about its backups: the paths that they exclude, and their unpacked size. Read-only. */

import { parseBackupNotes } from '../../decide/backups/notes.ts';
import { excludedFromBackup } from '../../decide/placement/omissions.ts';
import { withUnpackedSize } from '../../decide/placement/unpacked-size.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { hasVerifiedExclusions } from '../../model/cluster/node-version.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { withViews } from '../../model/cluster/reading.ts';
import type { State } from '../../model/state/state.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { once } from '../../util/once.ts';
import { NODE_DEADLINE_MS, type ViewDeps } from '../cluster/view.ts';

type KnownExclusions = Pick<
  State['nodeVersions'][string],
  'exclusions' | 'hasUnverifiedExclusions' | 'backupHook'
>;

/**
 * Returns a reader for the nodes of a view. What can't be read keeps its `known` value. `isPending`: another try may
 * succeed.
 */
export function exclusionReader(
  view: ClusterView,
  { api, signal }: Pick<ViewDeps, 'api' | 'signal'>,
): (node: string, known: KnownExclusions | undefined) => Promise<KnownExclusions & { isPending: boolean }> {
  const options = { signal, timeoutMs: NODE_DEADLINE_MS };
  const readJobs = once(() => api.inspect.excludingJobs(options));
  return async (node, known) => {
    let isPending = false;
    const unread = (error: unknown): undefined => {
      rethrowUnlessRequestFailed(error, signal);
      isPending ||= error.outcome !== 'refused';
    };
    // The call needs Datastore.Audit on the storage that it names.
    const storage = view.storages.find((each) => each.node === node && each.content.includes('backup'));
    const read = await Promise.all([
      storage && api.inspect.backupDefaults(node, storage.storage, options).catch(unread),
      readJobs().catch(unread),
    ]);
    const [defaults, jobs = known?.exclusions?.jobs ?? []] = read;
    const { paths = [], script } = defaults ?? { paths: known?.exclusions?.paths, script: known?.backupHook };
    return {
      exclusions: paths.length + jobs.length === 0 ? undefined : { paths, jobs },
      ...(read.includes(undefined) && !hasVerifiedExclusions(known) ? { hasUnverifiedExclusions: true } : {}),
      ...(script === undefined ? {} : { backupHook: script }),
      isPending,
    };
  };
}

/**
 * Completes each backup, and each guest's own config for a backup that ProxWarden would create now. A node that is down
 * has the facts that it had last.
 */
export function withBackupFacts(
  observation: Observation,
  { nodeVersions }: Pick<State, 'nodeVersions'>,
): Observation {
  const factsOf = (cluster: string, node: string): State['nodeVersions'][string] | undefined =>
    observation.clusters[cluster]?.nodes.find(({ name }) => name === node)?.version ??
    nodeVersions[nodeKey({ cluster, node })];
  const add = (config: ArchivedConfig, excluded: NonNullable<ArchivedConfig['excluded']>): ArchivedConfig =>
    excluded.length === 0 || config.vm !== undefined ? config : { ...config, excluded };
  const views = Object.values(observation.clusters).map((view) => ({
    ...view,
    details: view.details.map((detail) => {
      const excluded = excludedFromBackup(factsOf(view.cluster, detail.node)?.exclusions, detail, null);
      return { ...detail, config: add(detail.config, excluded) };
    }),
  }));
  const backups = observation.backups.map((backup) => {
    const { archived, vmid, cluster, storage, notes } = backup;
    // The backup may come from a guest of another cluster that shares the storage.
    const [source] = views
      .toSorted((a, b) => Number(b.cluster === cluster) - Number(a.cluster === cluster))
      .flatMap((view) => guestsAt(view, vmid).map(({ node }) => ({ cluster: view.cluster, node, vmid })));
    if (archived === null || source === undefined) return backup;
    const byJobOn = parseBackupNotes(notes) === null ? storage : null;
    const { exclusions, unpacked } = factsOf(source.cluster, source.node) ?? {};
    const excluded = excludedFromBackup(exclusions, source, byJobOn);
    return {
      ...withUnpackedSize(backup, unpacked?.guests),
      archived: { ...archived, config: add(archived.config, excluded) },
    };
  });
  return withViews({ ...observation, backups }, ...views);
}
