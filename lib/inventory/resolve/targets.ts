/** Resolves a guest's `nodes:`, its possible failover targets. */

import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import { whyUnsupported } from '../../model/inventory/combinations.ts';
import type {
  DiskStorages,
  ProtectedGuest,
  Target,
  StandbySettings,
} from '../../model/inventory/inventory.ts';
import { closestMatch, type YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import { topologyOf } from './combinations.ts';
import { type SettingsLayer, type GuestResolveContext, defaultsUnknown } from './layers.ts';

export function resolveTargets(
  cluster: string,
  mode: string,
  layers: readonly SettingsLayer[],
  shared: GuestResolveContext,
): Target[] {
  const { report } = shared.context;
  const from = layers.find((layer) => layer.settings.nodes !== undefined) ?? layers[0];
  const given = from?.settings.nodes ?? [];
  if (from === undefined) return [];
  const base = [...from.path, 'nodes'];
  if (given.length === 0 && mode === 'protect' && !defaultsUnknown(cluster, shared)) {
    const elsewhere = layers
      .slice(1)
      .map((layer): [ParsedFile, YamlPath] => [layer.part, [...layer.path, 'nodes']]);
    report.missing(from.part, base, 'add target nodes, for example nodes: [pve2, pve3]', elsewhere);
  }
  const seen = new Set<string>();
  return given.map((text, index) => {
    const path = [...base, index];
    const target = parseTarget(text, cluster);
    const key = nodeKey(target);
    if (seen.has(key)) report.add(from.part, path, `${text} is listed twice`, 'list each node once');
    seen.add(key);
    checkTarget(target, { cluster, part: from.part, path }, shared);
    return target;
  });
}

/** A guest that only names another node keeps the inherited limits. */
function standbyLimits(
  layers: readonly SettingsLayer[],
): Pick<StandbySettings, 'maxLagMs' | 'maxDailyBytes'> {
  const given = layers.flatMap(({ settings: { standby } }) => (typeof standby === 'object' ? [standby] : []));
  const [maxLagMs] = given.flatMap(({ maxLag }) => maxLag ?? []);
  const [maxDailyBytes] = given.flatMap(({ maxDailyWrites }) => maxDailyWrites ?? []);
  return {
    ...(maxLagMs === undefined ? {} : { maxLagMs }),
    ...(maxDailyBytes === undefined ? {} : { maxDailyBytes }),
  };
}

/**
 * Resolves where the guest's standby is kept. An inherited setting applies only to guests that it fits; one that can
 * never fit is reported where it is written.
 */
export function resolveStandby(
  { cluster, nodes, failover }: Pick<ProtectedGuest, 'cluster' | 'nodes' | 'failover'>,
  layers: readonly SettingsLayer[],
  shared: GuestResolveContext,
): Pick<ProtectedGuest, 'standby'> {
  const { report } = shared.context;
  const at = layers.findIndex(({ settings }) => settings.standby !== undefined);
  const from = layers[at];
  const given = from?.settings.standby;
  if (from === undefined || given === undefined || given === 'off') return {};
  const refuse = (message: string, fix: string): Pick<ProtectedGuest, 'standby'> => {
    report.add(from.part, [...from.path, 'standby', 'node'], message, fix);
    return {};
  };
  const wanted = parseTarget(given.node, cluster);
  const { identity } = failover;
  const unsupported = whyUnsupported({
    source: 'standby',
    identity,
    topology: topologyOf(cluster, wanted, shared),
  });
  // A guest's own identity overrides an inherited standby.
  const identityAt = layers.findIndex(({ settings }) => settings.failover?.identity !== undefined);
  if (unsupported !== null)
    return identityAt === -1 || at <= identityAt
      ? refuse(`cannot be used, because ${unsupported}`, 'write standby: off, or remove failover.identity')
      : {};
  const target = nodes.find((node) => node.cluster === wanted.cluster && node.node === wanted.node);
  if (target !== undefined) return { standby: { target, ...standbyLimits(layers.slice(at)) } };
  return at === 0 && nodes.length > 0
    ? refuse(
        `${given.node} is not a target node of this guest`,
        `add it to nodes, or use one of ${nodes.map(({ node }) => node).join(', ')}`,
      )
    : {};
}

/**
 * Resolves `failover.restoreStorageOn`. The nearest layer that names a storage for a node wins, so a guest's own
 * `restoreStorage` also applies to the nodes for which the defaults name another.
 */
export function resolveNodeStorages(
  cluster: string,
  layers: readonly SettingsLayer[],
  shared: GuestResolveContext,
): Pick<ProtectedGuest['failover'], 'nodeStorages'> {
  const nodeStorages: Record<string, DiskStorages> = {};
  for (const [depth, { part, path, settings }] of layers.entries())
    for (const [text, { rootfs, mounts }] of Object.entries(settings.failover?.restoreStorageOn ?? {})) {
      const target = parseTarget(text, cluster);
      checkTarget(target, { cluster, part, path: [...path, 'failover', 'restoreStorageOn', text] }, shared);
      const isOverridden = layers
        .slice(0, depth)
        .some(({ settings: { failover } }) =>
          target.cluster === cluster
            ? failover?.restoreStorage !== undefined
            : failover?.restoreStorageIn?.[target.cluster] !== undefined,
        );
      if (!isOverridden) nodeStorages[nodeKey(target)] ??= { restoreStorage: rootfs, mountStorage: mounts };
    }
  return Object.keys(nodeStorages).length === 0 ? {} : { nodeStorages };
}

/** Collects `nodes.NODE.bridges` of all clusters in which the guest may be. */
export function resolveBridges(
  { cluster, nodes }: Pick<ProtectedGuest, 'cluster' | 'nodes'>,
  { clusters }: GuestResolveContext,
): Pick<ProtectedGuest, 'bridges'> {
  const named = [...new Set([cluster, ...nodes.map((target) => target.cluster)])].flatMap((name) =>
    Object.entries(clusters.mainFiles.get(name)?.input.nodes ?? {}).flatMap(([node, given]) =>
      given?.bridges === undefined ? [] : [[nodeKey({ cluster: name, node }), given.bridges] as const],
    ),
  );
  return named.length === 0 ? {} : { bridges: Object.fromEntries(named) };
}

function parseTarget(text: string, cluster: string): Target {
  return text.includes('/') ? parseNodeKey(text) : { cluster, node: text };
}

function checkTarget(
  target: Target,
  from: { cluster: string; part: ParsedFile; path: YamlPath },
  { context, clusters }: GuestResolveContext,
): void {
  const known = clusters.mainFiles.get(target.cluster);
  if (known === undefined) {
    // The guest's own cluster is reported with its file, and other clusters may be in a file that can't be read.
    if (context.incomplete || target.cluster === from.cluster) return;
    const names = [...clusters.mainFiles.keys()].toSorted();
    const suggestion = closestMatch(target.cluster, names);
    const fix =
      suggestion === undefined
        ? `known clusters: ${names.join(', ') || 'none'}`
        : `did you mean ${suggestion}/${target.node}?`;
    context.report.add(from.part, from.path, `cluster ${target.cluster} is not in the inventory`, fix);
    return;
  }
  const listed = Object.keys(known.input.nodes ?? {});
  const sameButCase = listed.find((node) => node.toLowerCase() === target.node.toLowerCase());
  if (sameButCase !== undefined && sameButCase !== target.node) {
    context.report.add(
      from.part,
      from.path,
      `there is no node named ${target.node}`,
      `did you mean ${sameButCase}?`,
    );
  }
}
