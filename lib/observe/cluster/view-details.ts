/** Adds details to a cluster's view, for guests that are not healthy or have more than one copy. Read-only. */
import { storedKind } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import pLimit from 'p-limit';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { detailOf, lineagesAt } from '../../model/cluster/guest-lookup.ts';
import { parseLineage } from '../../model/copies/lineage.ts';
import type { ClusterView, NodeView } from '../../model/cluster/observation.ts';
import type { CallOptions } from '../../pve/http/transport.ts';
import { CONCURRENCY, NODE_DEADLINE_MS, type ViewDeps } from './view.ts';
import { exclusionReader } from '../backups/backup-facts.ts';
import { mayHaveFirstBackup, readUnpackedSizes } from '../backups/backup-results.ts';
import { pathsWith } from '../../model/cluster/roles.ts';

/**
 * How long a poll waits for a node to report whether a guest is running. Waiting for a guest that is starting would
 * make the whole poll too old.
 */
export const STATUS_TIMEOUT_MS = 4_000;

/** Adds the details of individual guests, read from their own nodes. Skips guests whose node does not respond. */
export async function addDetails(
  view: ClusterView,
  wanted: readonly { node: string; vmid: number }[],
  { api, signal }: ViewDeps,
): Promise<void> {
  const limit = pLimit(CONCURRENCY);
  const missing = wanted.filter((w) => detailOf(view, w) === undefined && apiResponds(view, w.node));
  const unique = new Map(missing.map((w) => [`${w.node}/${w.vmid}`, w]));
  // The lineage line of a stopped copy may be cached. If the copy is read now, its new line replaces the cached one.
  const old = new Map(
    [...unique].map(([key, w]) => [key, lineagesAt(view, w.vmid).find((l) => l.node === w.node)]),
  );
  const replaced = new Set<ClusterView['lineages'][number] | undefined>();
  await Promise.all(
    [...unique.values()].map(({ node, vmid }) =>
      limit(async () => {
        try {
          const detail = await api.guestDetail(node, vmid, { signal, statusMs: STATUS_TIMEOUT_MS });
          view.details.push(detail);
          replaced.add(old.get(`${node}/${vmid}`));
          const line = parseLineage(detail.description);
          if (line !== null) view.lineages.push({ node, vmid, ...storedKind(detail), line });
        } catch (error) {
          rethrowUnlessRequestFailed(error, signal);
          view.problems.push(`cannot read guest ${vmid} on ${node}: ${messageOf(error)}`);
        }
      }),
    ),
  );
  replaced.delete(undefined);
  if (replaced.size > 0) view.lineages = view.lineages.filter((l) => !replaced.has(l));
  view.details.sort((a, b) => a.vmid - b.vmid || (a.node < b.node ? -1 : 1));
}

/**
 * Adds the start and stop tasks of these nodes and their guests. The user of such a task shows why something is down.
 */
export async function addPowerTasks(
  view: ClusterView,
  nodes: ReadonlySet<string>,
  { api, signal }: ViewDeps,
): Promise<void> {
  if (nodes.size === 0) return;
  const options = { signal, timeoutMs: NODE_DEADLINE_MS };
  const responds = (name: string): boolean => apiResponds(view, name);
  const unresponsive = [...nodes].filter((name) => !responds(name));
  const reads = [
    ...[...nodes].filter(responds).map((name) => api.nodePowerTasks(name, options)),
    // An unresponsive node can't be queried, but the cluster still lists its last tasks.
    ...(unresponsive.length === 0 ? [] : [api.powerTasks(options)]),
  ];
  const lists = await Promise.all(
    reads.map(async (read) => {
      try {
        return await read;
      } catch (error) {
        // Without the privilege to see other users' tasks, or without a response, the tasks stay unknown.
        rethrowUnlessRequestFailed(error, signal);
        return [];
      }
    }),
  );
  view.powerTasks = lists.flatMap((list, index) =>
    index < nodes.size - unresponsive.length ? list : list.filter((task) => unresponsive.includes(task.node)),
  );
}

/**
 * Adds the token's special privileges, to write HA entries (the autostart block) and to restore privileged containers,
 * and the nodes where a root shell can be used.
 */
export async function addPrivileges(view: ClusterView, { api, cluster, signal }: ViewDeps): Promise<void> {
  if (cluster.shell !== null)
    view.offByShell = Object.entries(cluster.nodes).flatMap(([name, { fence }]) =>
      fence.length === 0 ? [] : [name],
    );
  try {
    const granted = await api.permissions({ signal });
    view.mayGuard = granted['/']?.includes('Sys.Console') ?? false;
    // Before Proxmox VE 9 a token does not need Sys.Modify to restore a privileged container (docs/dev/proxmox.md).
    const versions = [view.version, ...view.nodes.map(({ version }) => version?.text)];
    const needsSysModify = versions.some((text) => Number.parseInt(text ?? '', 10) >= 9);
    view.maySysModify = !needsSysModify || granted['/']?.includes('Sys.Modify') === true;
    if (granted['/vms']?.includes('VM.Config.Network') !== true) view.lacksNetworkPrivilege = true;
    view.mayNameDisks = granted['/vms']?.includes('VM.Config.Disk') ?? false;
    view.mappingGrants = pathsWith(granted, 'Mapping.Use');
    view.spaceGrants = pathsWith(granted, 'Datastore.AllocateSpace');
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    view.problems.push(`cannot read the token's privileges: ${messageOf(error)}`);
  }
}

/**
 * Adds each node's version as the node reports it. For an unresponsive or recently queried node, the last known version
 * is used.
 */
export async function addVersions(
  view: ClusterView,
  known: Readonly<Record<string, NonNullable<NodeView['version']>>>,
  { api, runtime, signal }: ViewDeps,
  { staleMs }: { staleMs: number },
): Promise<void> {
  const now = runtime.clock.now();
  const readExclusions = exclusionReader(view, { api, signal });
  await Promise.all(
    view.nodes.map(async (node) => {
      node.version ??= known[`${view.cluster}/${node.name}`];
      const age = node.version === undefined ? Infinity : Math.abs(now - node.version.readAt);
      if (node.apiAnswers !== true) return;
      const sizes = { view, node: node.name, known: node.version?.unpacked };
      const readSizes = () => readUnpackedSizes(api, sizes, { signal, timeoutMs: NODE_DEADLINE_MS });
      if (node.version !== undefined && age <= staleMs) {
        if (mayHaveFirstBackup(sizes)) node.version = { ...node.version, unpacked: await readSizes() };
        return;
      }
      try {
        const [text, uplinks = node.version?.uplinks, exclusions, unpacked] = await Promise.all([
          api.inspect.nodeVersion(node.name, { signal, timeoutMs: NODE_DEADLINE_MS }),
          // While a guest is in trouble, `addNodeFacts` reads the bridges.
          staleMs > 0 ? readUplinks(node.name, { api, signal }) : undefined,
          readExclusions(node.name, node.version?.exclusions),
          readSizes(),
        ]);
        // The time zone hardly ever changes, so it is read once, and again only when a failover may be due.
        const before = node.version?.zone;
        node.version = { text, readAt: now, ...(before === undefined ? {} : { zone: before }) };
        if (uplinks !== undefined) node.version.uplinks = uplinks;
        if (exclusions !== undefined) node.version.exclusions = exclusions;
        if (unpacked !== undefined) node.version.unpacked = unpacked;
        if (staleMs === 0) node.leftOut = exclusions?.paths ?? [];
        if (before !== undefined && staleMs > 0) return;
        const zone = await api.inspect.timeZone(node.name, { signal, timeoutMs: NODE_DEADLINE_MS });
        if (zone !== undefined) node.version.zone = zone;
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
      }
    }),
  );
}

/** The node's bridges that have a port; undefined: they can't be read. */
async function readUplinks(
  node: string,
  { api, signal }: Pick<ViewDeps, 'api' | 'signal'>,
): Promise<string[] | undefined> {
  try {
    const { bridges } = await api.nodeFacts(node, { signal, timeoutMs: NODE_DEADLINE_MS });
    return bridges?.flatMap(({ name, hasPort }) => (hasPort === true ? [name] : []));
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return undefined;
  }
}

/** Adds each node's boot time. If it can't be read, it stays unknown. */
export async function addBootTimes(view: ClusterView, { api, signal }: ViewDeps): Promise<void> {
  await Promise.all(
    view.nodes.map(async (node) => {
      if (node.apiAnswers !== true) return;
      try {
        node.bootedAt = await api.inspect.bootedAt(node.name, { signal, timeoutMs: NODE_DEADLINE_MS });
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
      }
    }),
  );
}

/** Adds the bridges and the processor of nodes that may take a copy. If they can't be read, they stay unknown. */
export async function addNodeFacts(
  view: ClusterView,
  nodes: ReadonlySet<string>,
  { api, signal }: ViewDeps,
): Promise<void> {
  const limit = pLimit(CONCURRENCY);
  await Promise.all(
    view.nodes
      .filter((node) => nodes.has(node.name) && node.apiAnswers === true)
      .map((node) =>
        limit(async () => {
          try {
            const options = { signal, timeoutMs: NODE_DEADLINE_MS };
            Object.assign(node, await api.nodeFacts(node.name, options));
            await addSizes(view, node, api, options);
          } catch (error) {
            rethrowUnlessRequestFailed(error, signal);
          }
        }),
      ),
  );
}

/**
 * Queries a node for the sizes that the cluster's list lacks while pvestatd doesn't report: with unknown sizes any copy
 * would appear to fit. Shared storages are skipped, since a hung one is the usual cause.
 */
async function addSizes(
  view: ClusterView,
  node: NodeView,
  api: ViewDeps['api'],
  options: CallOptions,
): Promise<void> {
  if (node.memTotal === null || node.memUsed === null)
    ({ total: node.memTotal, used: node.memUsed } = await api.inspect.memory(node.name, options));
  const local = view.storages.filter(
    (storage) => storage.node === node.name && storage.active && !storage.shared,
  );
  for (const storage of local.filter(({ total, used }) => total === null || used === null))
    Object.assign(storage, await api.storageStatus(node.name, storage.storage, options));
}

/**
 * Completes a node that was read again with the facts that only the earlier, fuller read has. Everything is kept, so
 * that a new fact can't be forgotten, except the signs of life: those must be fresh.
 */
export function withLastingFacts(fresh: NodeView, earlier: NodeView | undefined): NodeView {
  if (earlier === undefined) return fresh;
  const { pingAnswers: _ping, bootedAt: _boot, maintenance: _maintenance, ...lasting } = earlier;
  return {
    ...lasting,
    ...fresh,
    bridges: earlier.bridges,
    machine: earlier.machine,
    version: earlier.version,
  };
}
