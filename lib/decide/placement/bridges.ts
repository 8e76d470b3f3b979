/**
 * Translates the bridges of a backup into those of the target node. The inventory names each network on each node
 * (`nodes.NODE.bridges`), so the same entries also serve a failback. Pure.
 */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { getOwn } from '../../util/lists.ts';
import { restoresAsRoot } from './host-settings.ts';
import { blockingIssue, type RestoreIssue } from './issue.ts';

/** The nodes on which a config may have been written. There are several only if its node is unknown. */
export type ConfigOrigin = readonly Target[];

type ArchiveOwner = Pick<BackupView, 'vmid'> & {
  readonly archived: Pick<NonNullable<BackupView['archived']>, 'lineage'> | null;
};

/** Where a backup was made. `backup` null: the config is the present one of `current`. */
export function originOf(guest: ProtectedGuest, current: Copy, backup: ArchiveOwner | null): ConfigOrigin {
  const line = backup?.archived?.lineage;
  if (line?.container === guest.name) return [line];
  if (backup?.vmid !== guest.vmid || current.epoch === 0) return [current];
  // A backup of the original, which has no lineage line.
  if (guest.home !== null) return [{ cluster: guest.cluster, node: guest.home }];
  return Object.keys(guest.bridges ?? {})
    .map(parseNodeKey)
    .filter(({ cluster }) => cluster === guest.cluster);
}

export interface BridgePlan {
  /** The config with the bridges of the target. */
  readonly config: ArchivedConfig;
  /** The new bridge of each network card that needs one, by its key. */
  readonly changes: Readonly<Record<string, string>>;
  readonly issues: readonly RestoreIssue[];
}

/**
 * A bridge that only one of the two nodes names blocks the restore: the copy could end up in another network, now or at
 * its failback.
 */
export function planBridges(
  guest: Pick<ProtectedGuest, 'bridges'>,
  config: ArchivedConfig,
  origin: ConfigOrigin,
  target: Target,
): BridgePlan {
  const namesOn = ({ cluster, node }: Target): Readonly<Record<string, string>> =>
    guest.bridges?.[nodeKey({ cluster, node })] ?? {};
  const networksOf = (bridge: string, nodes: ConfigOrigin): string[] => [
    ...new Set(
      nodes.flatMap((node) =>
        Object.entries(namesOn(node)).flatMap(([name, own]) => (own === bridge ? [name] : [])),
      ),
    ),
  ];
  const changes: Record<string, string> = {};
  const issues: RestoreIssue[] = [];
  const block = (what: string, fix: string): number => issues.push(blockingIssue(what, fix));
  for (const { key, bridge } of config.nets) {
    if (bridge === null) continue;
    const [network, second] = networksOf(bridge, origin);
    const [networkOnTarget] = networksOf(bridge, [target]);
    const next = network === undefined ? bridge : getOwn(namesOn(target), network);
    if (second !== undefined)
      block(
        `${bridge} of ${key} may be network ${network ?? ''} or ${second}, because the node of the backup is unknown`,
        "set home to the original's node",
      );
    else if (next === undefined)
      block(
        `${key} is in network ${network ?? ''}, for which ${target.node} has no bridge in the inventory`,
        `add ${network ?? ''} to nodes.${target.node}.bridges`,
      );
    else if (network === undefined && networkOnTarget !== undefined)
      block(
        `${bridge} of ${key} is network ${networkOnTarget} on ${target.node}, and has no name on the node of the backup`,
        `name the network of ${bridge} under bridges of both nodes`,
      );
    else if (next !== bridge) changes[key] = next;
  }
  const nets = config.nets.map((net) => ({ ...net, bridge: changes[net.key] ?? net.bridge }));
  return { config: { ...config, nets }, changes, issues };
}

/** The plan's issues, plus one if the token lacks the privilege to apply the plan in the target's cluster. */
export function bridgeIssues(
  { failover }: ProtectedGuest,
  { changes, issues, config }: BridgePlan,
  { cluster, lacksNetworkPrivilege }: Pick<ClusterView, 'cluster' | 'lacksNetworkPrivilege'>,
): readonly RestoreIssue[] {
  const [key] = Object.keys(changes);
  if (key === undefined || lacksNetworkPrivilege !== true || restoresAsRoot(failover, config)) return issues;
  return [
    ...issues,
    blockingIssue(
      `${key} needs another bridge, and the token lacks VM.Config.Network`,
      toRun(proxwarden('init', [], { rights: true, cluster })),
    ),
  ];
}

/** Whether the token of `cluster` may have to give a copy another bridge than its backup has. */
export function mayChangeBridges({ bridges = {}, failover, mode }: ProtectedGuest, cluster: string): boolean {
  if (mode !== 'protect' || failover.restoreVia === 'shell') return false;
  const differ = (own: Readonly<Record<string, string>>): boolean =>
    Object.values(bridges).some((other) =>
      Object.entries(own).some(([network, bridge]) => (getOwn(other, network) ?? bridge) !== bridge),
    );
  return Object.entries(bridges).some(([key, own]) => parseNodeKey(key).cluster === cluster && differ(own));
}
