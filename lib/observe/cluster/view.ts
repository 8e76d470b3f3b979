/** Reads a cluster through its API, in a number of calls that does not grow with the number of guests. Read-only. */

import pLimit from 'p-limit';
import { EMPTY_VIEW } from '../../model/cluster/empty-view.ts';
import { guestLabel, storedKind } from '../../model/cluster/guest-kind.ts';
import { isRememberedEndpoint, type RememberedNode, nodeKey } from '../../model/cluster/node-key.ts';
import { unknownQuorumAt } from '../../model/cluster/node-online.ts';
import type {
  ClusterView,
  EndpointView,
  GuestDetail,
  GuestView,
  NodeView,
  Observation,
} from '../../model/cluster/observation.ts';
import { withViews } from '../../model/cluster/reading.ts';
import { parseLineage, PROXWARDEN_TAG } from '../../model/copies/lineage.ts';
import { clusterSuffix } from '../../model/fragments.ts';
import type { Cluster } from '../../model/inventory/inventory.ts';
import type { Runtime } from '../../model/runtime.ts';
import type { PveReads } from '../../pve/api.ts';
import { isNoResponse } from '../../pve/http/failure.ts';
import { firstQuorate } from '../../pve/quorate.ts';
import { failedReadText, messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { groupBy } from '../../util/lists.ts';
import { createTimeoutCache, type TimeoutCache } from '../checks/timeout-cache.ts';
import { pingNode } from '../nodes/node-ping.ts';
import { readHaState, readLrms } from './ha-view.ts';
import type { ClusterLists, LineageReader } from './lineage-cache.ts';

/** The limit of parallel requests to one cluster, in addition to the fixed set. */
export const CONCURRENCY = 8;
/** Short, so that all reads for one decision are recent enough for it (proof.ts, FRESH_MS). */
export const NODE_DEADLINE_MS = 3_000;
/** A rejected login takes three seconds, and must not be mistaken for a timeout. */
const ENDPOINT_DEADLINE_MS = 4_000;

export interface ViewDeps {
  readonly api: PveReads;
  readonly cluster: Cluster;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
  /** Targets that timed out in earlier polls. Default: none, so every request gets its full timeout. */
  readonly timeouts?: TimeoutCache | undefined;
  /** Default: every copy is read. */
  readonly lineageOf?: LineageReader | undefined;
  /**
   * Nodes that were unresponsive in the last run. An informational poll assumes that they still are, unless they
   * respond immediately.
   */
  readonly quiet?: readonly RememberedNode[] | undefined;
}

/** Runs `step` on the views of all clusters concurrently, and returns the observation with the results. */
export async function mapViews(
  observation: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
  step: (view: ClusterView, deps: ViewDeps) => Promise<ClusterView>,
): Promise<Observation> {
  const steps = [...deps].flatMap(([name, d]) => {
    const view = observation.clusters[name];
    return view === undefined ? [] : [step(view, d)];
  });
  return withViews(observation, ...(await Promise.all(steps)));
}

type Endpoint = Awaited<ReturnType<PveReads['endpointView']>>;

type PollDeps = ViewDeps & { readonly timeouts: TimeoutCache };

/**
 * The cluster's view through the first quorate endpoint that responds; with `via: null` and the reasons if there is
 * none. Nodes and endpoints are queried concurrently. An unknown quorum is read once more.
 */
export async function clusterView(deps: ViewDeps): Promise<ClusterView> {
  const view = await timedView(deps, readClusterView);
  return unknownQuorumAt(view.endpoints) === undefined ? view : timedView(deps, readClusterView);
}

async function timedView(
  deps: ViewDeps,
  read: (deps: PollDeps) => Promise<Omit<ClusterView, 'at'>>,
): Promise<ClusterView> {
  const { runtime, signal } = deps;
  const timeouts = deps.timeouts ?? createTimeoutCache(runtime.clock, signal);
  // The age of the whole view counts from the first request.
  const at = runtime.clock.now();
  try {
    return { ...(await read({ ...deps, timeouts })), at };
  } finally {
    if (deps.timeouts === undefined) timeouts.close();
  }
}

async function readClusterView(deps: PollDeps): Promise<Omit<ClusterView, 'at'>> {
  const { api, cluster } = deps;
  const pending = api.endpoints.map((endpoint) => pollEndpoint(deps, endpoint));
  const chosen = await firstQuorate(pending);
  if (chosen === undefined) {
    const endpointViews = await Promise.all(pending);
    // A previously unresponsive node may be the only one left, and too busy after booting to respond immediately.
    if ((deps.quiet?.length ?? 0) > 0 && !endpointViews.some((e) => e.ok))
      return readClusterView({ ...deps, quiet: undefined });
    return viewWithoutQuorum(cluster.name, endpointViews);
  }
  api.useEndpoint(chosen.endpoint);
  const [full, endpointViews] = await Promise.all([
    orProblem(fullView(deps, chosen), deps.signal),
    Promise.all(pending),
  ]);
  const empty = emptyView(cluster.name, endpointViews);
  if ('problem' in full) return { ...empty, problems: [...empty.problems, full.problem] };
  return { ...empty, ...full, problems: [...empty.problems, ...full.problems] };
}

function viewWithoutQuorum(cluster: string, endpointViews: readonly Endpoint[]): Omit<ClusterView, 'at'> {
  const empty = emptyView(cluster, endpointViews);
  const unknown = unknownQuorumAt(endpointViews);
  if (unknown !== undefined) return { ...empty, problems: [unknownQuorumText(unknown)] };
  return endpointViews.some((e) => e.ok)
    ? { ...empty, problems: [...empty.problems, `no endpoint${clusterSuffix(cluster)} has quorum`] }
    : empty;
}

export function unknownQuorumText({ node, endpoint }: EndpointView): string {
  return `${node ?? endpoint} responds, but does not report in time whether it has quorum`;
}

/** The result of a read, or the reason why it failed. */
async function orProblem<T>(
  reading: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T | { readonly problem: string }> {
  try {
    return await reading;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return { problem: messageOf(error) };
  }
}

function pollEndpoint({ api, cluster, timeouts, quiet }: PollDeps, endpoint: string): Promise<Endpoint> {
  const node = quiet?.find((each) => isRememberedEndpoint(each, endpoint))?.name;
  const assumed: Endpoint | undefined =
    node === undefined
      ? undefined
      : {
          endpoint,
          ok: false,
          error: `${endpoint} (${node}) is still not responding`,
          failure: 'network',
          silent: true,
          node: null,
          quorate: false,
          online: [],
          standalone: false,
          nodes: [],
        };
  return timeouts.endpoints.ask(
    `${cluster.name} ${endpoint}`,
    (signal) => api.endpointView(endpoint, { signal, timeoutMs: ENDPOINT_DEADLINE_MS }),
    assumed,
  );
}

function emptyView(cluster: string, endpointViews: readonly Endpoint[]): Omit<ClusterView, 'at'> {
  const endpoints: EndpointView[] = endpointViews.map(
    ({ endpoint, ok, error, failure, silent, isProxyError, node, quorate, online }) => ({
      endpoint,
      ok,
      error,
      failure,
      ...(silent === undefined ? {} : { silent }),
      ...(isProxyError === undefined ? {} : { isProxyError }),
      node,
      quorate,
      online,
    }),
  );
  return {
    cluster,
    endpoints,
    ...EMPTY_VIEW,
    standalone: endpointViews.some((e) => e.standalone),
    problems: endpointProblems(endpoints),
  };
}

/** The distinct reasons why endpoints don't respond, each with its endpoints. */
function endpointProblems(endpoints: readonly EndpointView[]): string[] {
  const silent = endpoints.filter(({ ok }) => !ok);
  return [...groupBy(silent, ({ error }) => error ?? 'no response')].map(([reason, group]) => {
    const who = group.map(({ endpoint }) => endpoint);
    return who.every((endpoint) => reason.includes(endpoint)) ? reason : `${who.join(', ')}: ${reason}`;
  });
}

/** Reads everything that an endpoint shows, whether it has quorum or not. Rejects as its calls do. */
export function viewThrough(deps: ViewDeps, endpoint: Endpoint): Promise<ClusterView> {
  return timedView(deps, async (own) => ({
    ...emptyView(deps.cluster.name, [endpoint]),
    ...(await fullView(own, endpoint)),
  }));
}

async function fullView(deps: PollDeps, chosen: Endpoint) {
  const { api, cluster, signal } = deps;
  const problems: string[] = [];
  const pending = api.version({ signal });
  const [version, resources, ha, lrms, members] = await Promise.all([
    pending,
    api.resources({ signal }),
    readHaState(api, pending, problems, signal),
    readLrms(api, cluster, problems, signal),
    Promise.all(chosen.nodes.map((node) => nodeView(deps, node))),
  ]);
  const nodes = members.map((node): NodeView => {
    const resource = resources.nodes.find((r) => r.name === node.name);
    return {
      ...node,
      memTotal: resource?.memTotal ?? null,
      memUsed: resource?.memUsed ?? null,
      uptimeSeconds: resource?.uptimeSeconds ?? null,
      ...(ha.maintenance.includes(node.name) ? { maintenance: true } : {}),
    };
  });
  const tagged = await readTagged(deps, resources.guests, { nodes, ha: ha.entries });
  return {
    via: chosen.endpoint,
    version,
    standalone: chosen.standalone,
    quorate: true,
    nodes,
    guests: resources.guests,
    storages: resources.storages,
    ha: ha.entries,
    haGroups: ha.groups,
    haRules: ha.rules,
    ...(ha.ignores ? { haIgnoresEntries: true } : {}),
    lrms,
    ...(ha.problem === undefined ? {} : { haProblem: ha.problem }),
    lineages: tagged.lineages,
    unread: tagged.unread,
    details: [],
    problems: [...problems, ...tagged.problems],
  };
}

/**
 * Reads whether a node's own API responds, and which guests have a network interface on it; for an offline node,
 * whether it replies to a ping.
 */
async function nodeView(
  { api, cluster, runtime, signal, timeouts, quiet }: PollDeps,
  node: { name: string; online: boolean; ip: string | null },
): Promise<NodeView> {
  const view: NodeView = {
    name: node.name,
    online: node.online,
    apiAnswers: null,
    ip: node.ip,
    pingAnswers: null,
    memTotal: null,
    memUsed: null,
    uptimeSeconds: null,
    netstat: null,
    bridges: null,
    machine: null,
  };
  const options = { signal, timeoutMs: NODE_DEADLINE_MS };
  if (!node.online) {
    const assumed = quiet?.some(({ name }) => name === node.name) === true ? false : undefined;
    const [apiAnswers, pingAnswers] = await Promise.all([
      timeouts.apis.ask(
        nodeKey({ cluster: cluster.name, node: node.name }),
        (inner) => api.nodeAnswers(node.name, { signal: inner, timeoutMs: NODE_DEADLINE_MS }),
        assumed,
      ),
      timeouts.pings.ask(node.ip ?? '', (inner) => pingNode(runtime, node.ip, inner), assumed),
    ]);
    return { ...view, apiAnswers, pingAnswers };
  }
  try {
    return { ...view, netstat: await api.netstat(node.name, options), apiAnswers: true };
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    // If several endpoints got no response from the node, it has had its full timeout.
    const isSilent = isNoResponse(error) && api.endpoints.length > 1;
    return { ...view, apiAnswers: isSilent ? false : await api.nodeAnswers(node.name, options) };
  }
}

/** Reads the lineage lines in the configs of all guests tagged `proxwarden`, as far as they can be read. */
async function readTagged(
  { api, signal, lineageOf }: ViewDeps,
  guests: readonly GuestView[],
  lists: ClusterLists,
) {
  const lineages: ClusterView['lineages'][number][] = [];
  const unread: ClusterView['unread'][number][] = [];
  const problems: string[] = [];
  const limit = pLimit(CONCURRENCY);
  const tagged = guests.filter((g) => g.tags.includes(PROXWARDEN_TAG));
  await Promise.all(
    tagged.map(async (guest) => {
      const { node, vmid } = guest;
      if (lists.nodes.find((n) => n.name === node)?.apiAnswers !== true)
        return void unread.push({ node, vmid });
      // The notes record which guest this is a copy of. Its run state is only read if a decision needs it.
      const read = (): Promise<GuestDetail> =>
        limit(() => api.guestDetail(node, vmid, { signal, statusMs: 0 }));
      try {
        const line =
          lineageOf === undefined
            ? parseLineage((await read()).description)
            : await lineageOf(guest, lists, read);
        if (line !== null) lineages.push({ node, vmid, ...storedKind(guest), line });
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
        unread.push({ node, vmid });
        problems.push(failedReadText(`${guestLabel(guest)} on ${node}`, error));
      }
    }),
  );
  const byPlace = (a: { node: string; vmid: number }, b: { node: string; vmid: number }): number =>
    a.vmid - b.vmid || (a.node < b.node ? -1 : 1);
  return {
    lineages: lineages.toSorted(byPlace),
    unread: unread.toSorted(byPlace),
    problems,
  };
}
