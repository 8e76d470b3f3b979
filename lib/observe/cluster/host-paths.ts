/** Uses the root shell to look up the devices, files and shares that guests need on their targets. Read-only. */

import { allCopies } from '../../decide/copies/find-copies.ts';
import type { Assessment } from '../../decide/decision-input.ts';
import { leftOutOf, wantedSettings } from '../../decide/placement/left-out.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { HostSetting } from '../../model/cluster/host-settings.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import type { State } from '../../model/state/state.ts';
import { hostIn } from '../../util/url.ts';
import { readHostPaths } from '../nodes/shell-reads.ts';
import type { ViewDeps } from './view.ts';

/** The host settings of a guest that may use the shell: those of its current copy, and of its inspected backups. */
export function settingsToLookUp(
  { guest, copies }: Assessment,
  observation: Observation,
  { containers }: Pick<State, 'containers'>,
): HostSetting[] {
  const { current } = copies;
  if (guest.failover.restoreVia === 'api' || current === null) return [];
  const vmids = new Set([guest, ...allCopies(copies)].map(({ vmid }) => vmid));
  const archived = observation.backups.flatMap((backup) =>
    vmids.has(backup.vmid) ? (backup.archived ?? []) : [],
  );
  const leftOut = leftOutOf(containers[guest.name], current);
  return [...archived, detailOfCopy(observation, current) ?? []]
    .flat()
    .flatMap(({ config }) => wantedSettings(config, guest.failover, leftOut));
}

/** For settings without a path, the read only proves that the shell works. */
export async function readTargetPaths(
  view: ClusterView,
  targets: ReadonlySet<string>,
  settings: readonly HostSetting[],
  deps: ViewDeps,
): Promise<Reading> {
  if (settings.length === 0) return {};
  const paths = settings.flatMap((setting) => setting.paths);
  const reads = view.nodes
    .filter(({ name, apiAnswers }) => targets.has(name) && apiAnswers === true)
    .map(async ({ name, ip }) => {
      const endpoint = view.endpoints.find(({ node }) => node === name)?.endpoint;
      const host = ip ?? (endpoint === undefined ? name : hostIn(endpoint));
      return { name, paths: await readHostPaths(deps, { node: name, host }, paths) };
    });
  return { nodes: await Promise.all(reads) };
}
