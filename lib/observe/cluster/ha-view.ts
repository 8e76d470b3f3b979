/** Reads the state of Proxmox VE's own HA manager in a cluster. */

import { supportsHaRules } from '../../decide/copies/ha-guard.ts';
import type { HaEntry, HaGroup, HaRule } from '../../model/cluster/ha.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Cluster } from '../../model/inventory/inventory.ts';
import type { PveReads } from '../../pve/api.ts';
import { failedReadText, rethrowUnlessRequestFailed } from '../../util/errors.ts';

interface HaState {
  readonly entries: HaEntry[];
  readonly groups: HaGroup[];
  readonly rules: HaRule[];
  /** HA is disarmed in the mode that ignores its entries. */
  readonly ignores: boolean;
  /** Nodes in maintenance mode. */
  readonly maintenance: readonly string[];
  /** Why the HA state could not be read. */
  readonly problem: string | undefined;
}

export async function readHaState(
  api: PveReads,
  pendingVersion: Promise<string>,
  problems: string[],
  signal: AbortSignal | undefined,
): Promise<HaState> {
  try {
    const [version, entries, maintenance] = await Promise.all([
      pendingVersion,
      api.haResources({ signal }),
      api.haMaintenance({ signal }),
    ]);
    // 9.x has groups only until they are migrated to rules, and then refuses to list them.
    const grouped = !supportsHaRules(version) || entries.some((e) => e.group !== null);
    const [groups, rules, ignores] = await Promise.all([
      grouped ? api.haGroups({ signal }) : [],
      supportsHaRules(version) ? api.haRules({ signal }) : [],
      supportsHaRules(version) && api.haIgnoresEntries({ signal }),
    ]);
    return { entries, groups, rules, ignores, maintenance, problem: undefined };
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    const problem = failedReadText('the HA entries', error);
    problems.push(problem);
    return { entries: [], groups: [], rules: [], ignores: false, maintenance: [], problem };
  }
}

/** The LRMs' states. They are read only if a watchdog is a node's fence, or would reset the survivor of two nodes. */
export async function readLrms(
  api: PveReads,
  cluster: Cluster,
  problems: string[],
  signal: AbortSignal | undefined,
): Promise<ClusterView['lrms']> {
  const fences = Object.values(cluster.nodes).flatMap((node) => node.fence);
  if (!fences.some((fence) => fence.driver === 'ha-watchdog') && cluster.lowerVotes === undefined)
    return null;
  try {
    return await api.haLrms({ signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    problems.push(failedReadText('the state of the HA manager', error));
    return null;
  }
}
