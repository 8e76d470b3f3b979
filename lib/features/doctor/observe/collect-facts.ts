/** Everything that `doctor` reads: one full observation, and how the clusters are set up. Never writes. */

import { withStorageNodes } from '../../../decide/backups/job-coverage.ts';
import { readPlugSettings } from '../../../fence/power-on-state.ts';
import { readSecretHosts } from '../../../inventory/notify-hosts.ts';
import { verifiedHosts } from '../../../inventory/verified-hosts.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import { withReadings, withViews } from '../../../model/cluster/reading.ts';
import { backupStoragesIn } from '../../../model/inventory/backup-storages.ts';
import type { PowerOnSetting } from '../../../model/inventory/fence.ts';
import type { Cluster, Inventory } from '../../../model/inventory/inventory.ts';
import type { Runtime } from '../../../model/runtime.ts';
import type { State } from '../../../model/state/state.ts';
import { lastBackupResults } from '../../../observe/backups/backup-results.ts';
import { readUnprunedBackups } from '../../../observe/backups/deleted-copies.ts';
import { withGuestProbes, type GuestProbeApi } from '../../../observe/checks/guest-probes.ts';
import { clusterView } from '../../../observe/cluster/view.ts';
import { readFences } from '../../../observe/nodes/fences.ts';
import { observe } from '../../../observe/observe.ts';
import { readRoutes } from '../../../observe/routes.ts';
import type { PveReads } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { apiUrlAt, hostIn } from '../../../util/url.ts';
import { dependenciesOf } from '../decide/dependencies/dependencies.ts';
import type { ClusterFacts, EndpointFacts, DoctorFacts, NodeFacts, HostFacts } from '../decide/facts.ts';
import { readArchiveSizes } from './archive-facts.ts';
import { backupDirectories } from './backup-directories.ts';
import { tryReadCertificate } from './certificate.ts';
import { readGaps, sparingStorages } from './failed-reads.ts';
import { readHeldLocks } from './held-locks.ts';
import { readRunningGuests } from './network.ts';
import { withFreshPairChecks } from './pair-checks.ts';
import { readQdeviceByNode, summarizeQdevice } from './qdevice.ts';
import { readReplication } from './replication.ts';
import { checkRootShells } from './shells.ts';
import { readStandbyArchives } from './standby-archives.ts';
import { readStorageAccess } from './storage-access.ts';
import { readableStorageSettings } from './storage-settings.ts';

/** A cluster's API, or the reason why there is no token for it. */
export type ClusterAccess =
  | { readonly api: PveReads & GuestProbeApi; readonly tokenId: string }
  | { readonly problem: NonNullable<ClusterFacts['credentialProblem']> };

export interface ExamineInput {
  readonly inventory: Inventory;
  readonly state: State;
  readonly drilled?: DoctorFacts['drilled'];
  readonly drilling?: DoctorFacts['drilling'];
  readonly standbys?: DoctorFacts['standbys'];
  readonly journals?: DoctorFacts['journals'];
  /** By cluster. Clusters without an entry are skipped. */
  readonly access: ReadonlyMap<string, ClusterAccess>;
  readonly runner: HostFacts;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
  readonly only?: ReadonlySet<string> | undefined;
}

export async function collectFacts(input: ExamineInput): Promise<DoctorFacts> {
  const { inventory, state, runner, signal } = input;
  const access = new Map(
    [...input.access].map(([name, given]) => [
      name,
      'api' in given ? { ...given, api: sparingStorages(given.api) } : given,
    ]),
  );
  const apis = new Map(
    [...access].flatMap(([name, clusterAccess]) =>
      'api' in clusterAccess ? [[name, clusterAccess.api] as const] : [],
    ),
  );
  const runtime = withGuestProbes(input.runtime, {
    apis,
    guests: inventory.guests,
    state: { read: () => state },
  });
  const names = Object.values(inventory.guests)
    .filter((c) => access.has(c.cluster) && c.mode !== 'off' && (input.only?.has(c.name) ?? true))
    .map((c) => c.name);
  const only = new Set(names);
  const [polled, clusters] = await Promise.all([
    observe({ inventory, state, apis, runtime, signal, only, focus: only }),
    Promise.all(
      [...access].map(async ([name, clusterAccess]) => {
        const cluster = inventory.clusters[name];
        return cluster === undefined
          ? []
          : [[name, await clusterFacts(cluster, clusterAccess, input)] as const];
      }),
    ),
  ]);
  const setups = Object.fromEntries(clusters.flat());
  const examined = await Promise.all(
    [...apis].map(async ([name, api]) => {
      const cluster = inventory.clusters[name];
      if (cluster === undefined) return [];
      const view = polled.clusters[name] ?? (await clusterView({ api, cluster, runtime, signal }));
      return [
        [
          name,
          await examine({ ...input, runtime, only }, { api, cluster, view }, setups[name] ?? EMPTY_FACTS),
        ] as const,
      ];
    }),
  ).then((all) => new Map(all.flat()));
  const observation = withViews(polled, ...[...examined.values()].map(({ view }) => view));
  // After the checks and the fences, so that this machine has learned their MAC addresses.
  const secretHosts = readSecretHosts(inventory.notify, runtime.env);
  const hosts = dependenciesOf(inventory, setups, secretHosts).map(({ host }) => host);
  const routes = await readRoutes(hosts, runtime);
  return {
    at: runtime.clock.now(),
    runner,
    observation,
    state: await withFreshPairChecks({ inventory, state, apis, runtime, signal }, observation),
    drilled: input.drilled,
    drilling: input.drilling,
    standbys: input.standbys,
    journals: input.journals,
    network: {
      routes,
      secretHosts,
      savedHosts: verifiedHosts(inventory, runtime.env),
      guests: [...examined.values()].flatMap(({ guests }) => guests),
    },
    clusters: Object.fromEntries(
      Object.entries(setups).map(([name, facts]) => [
        name,
        withExamination(facts, examined.get(name), apis.get(name)),
      ]),
    ),
  };
}

type Examination = Awaited<ReturnType<typeof readRunningGuests>> &
  Pick<
    ClusterFacts,
    'gaps' | 'standbyArchives' | 'unpruned' | 'heldLocks' | 'archives' | 'outageArchives'
  > & {
    readonly view: ClusterView;
  };

/** Makes the reads that need a cluster's view: fences, storage access, running guests, locks and archives. */
async function examine(
  input: ExamineInput & { readonly only: ReadonlySet<string> },
  {
    api,
    cluster,
    view,
  }: { readonly api: PveReads & GuestProbeApi; readonly cluster: Cluster; readonly view: ClusterView },
  { nodes, jobs }: Pick<ClusterFacts, 'nodes' | 'jobs'>,
): Promise<Examination> {
  const { inventory, state, runtime, signal, only } = input;
  const deps = { api, cluster, runtime, signal };
  // Also read the fences of online nodes: a plug that doesn't respond now won't respond when it is needed.
  const fences = await readFences(view, Object.keys(cluster.nodes), state, deps);
  const selected = Object.values(inventory.guests).filter((c) => only.has(c.name));
  const wanted = new Map(
    selected.flatMap((c) => backupStoragesIn(c, cluster.name).map((id) => [id, c.vmid] as const)),
  );
  const options = { signal };
  const tested = withReadings(view, { fences }, await readStorageAccess(view, wanted, api, options));
  const running = await readRunningGuests(api, tested, options);
  const heldLocks = await readHeldLocks(api, tested, options);
  const sizes = await readArchiveSizes(input, tested, jobs ?? [], { api, nodes, runtime, signal });
  const gaps = readGaps(api, tested);
  // No failover depends on these reads, so their failure is no gap.
  const standbyArchives = await readStandbyArchives(input, api, tested, jobs ?? []);
  const unpruned = await readUnprunedBackups({
    guests: selected,
    state,
    api,
    view: tested,
    jobs: jobs ?? [],
    signal,
  });
  return { view: tested, ...running, heldLocks, ...sizes, standbyArchives, unpruned, gaps };
}

function withExamination(facts: ClusterFacts, examined?: Examination, api?: PveReads): ClusterFacts {
  const { gaps, standbyArchives, unpruned, heldLocks, archives, outageArchives } = examined ?? {};
  const unread = [...facts.unread, ...(examined?.unread ?? []), ...(api?.skipped() ?? [])];
  return { ...facts, gaps, standbyArchives, unpruned, heldLocks, archives, outageArchives, unread };
}

/** The facts of a cluster that can't be queried. */
const EMPTY_FACTS = {
  credentialProblem: null,
  tokenId: null,
  token: null,
  nodes: [],
  privileges: null,
  jobs: null,
  storages: null,
  votes: null,
  qdevice: 'unread',
  replicated: null,
  shells: null,
  unread: [],
} as const satisfies Omit<ClusterFacts, 'endpoints'>;

/** Reads a cluster's endpoints, and then its setup through the best of them. */
async function clusterFacts(
  cluster: Cluster,
  access: ClusterAccess,
  input: ExamineInput,
): Promise<ClusterFacts> {
  if ('problem' in access) {
    const notQueried = { ok: false, node: null, failure: null, error: null };
    const endpoints = await Promise.all(
      cluster.endpoints.map(async (endpoint) => ({
        ...notQueried,
        endpoint,
        certificate: await tryReadCertificate(endpoint, input.runtime, input.signal),
      })),
    );
    return { ...EMPTY_FACTS, endpoints, credentialProblem: access.problem };
  }
  const { api, tokenId } = access;
  const { inspect } = api;
  const options: CallOptions = { signal: input.signal };
  const seen = await Promise.all(
    api.endpoints.map(async (endpoint) => ({
      view: await api.endpointView(endpoint, options),
      certificate: await tryReadCertificate(endpoint, input.runtime, input.signal),
    })),
  );
  const chosen = seen.find(({ view }) => view.ok && view.quorate) ?? seen.find(({ view }) => view.ok);
  const endpoints: EndpointFacts[] = await Promise.all(
    seen.map(async ({ view: { endpoint, ok, node, nodes, failure, error }, certificate }) => {
      const mayBeProxy = node !== null && !nodes.some(({ ip }) => ip !== null && apiUrlAt(ip) === endpoint);
      const dropsErrorTexts =
        mayBeProxy && (await orNull(inspect.dropsErrorTexts(endpoint, node, options), options));
      return { endpoint, ok, node, failure, error, certificate, dropsErrorTexts };
    }),
  );
  if (chosen === undefined) {
    // The token is valid but lacks access to the cluster. It may still be able to read its own privileges.
    const refused = endpoints.some((e) => e.failure === 'auth');
    return {
      ...EMPTY_FACTS,
      endpoints,
      tokenId,
      privileges: refused ? await orNull(inspect.privileges(options), options) : null,
    };
  }
  api.useEndpoint(chosen.view.endpoint);
  const unread: string[] = [];
  const read: Read = async (what, call) => {
    try {
      return await call;
    } catch (error) {
      rethrowUnlessRequestFailed(error, input.signal);
      unread.push(`${what}: ${messageOf(error)}`);
      return null;
    }
  };
  const reading = { input, cluster, api, read, view: chosen.view };
  const [credentials, nodes, settings] = await Promise.all([
    readCredentials(reading, tokenId),
    readNodes(
      reading,
      seen.map(({ view }) => view),
    ),
    readSettings(reading),
  ]);
  return { credentialProblem: null, tokenId, endpoints, ...credentials, ...nodes, ...settings, unread };
}

/** Returns the result of `call`. If the request fails, records the reason and returns null. */
type Read = <T>(what: string, call: Promise<T>) => Promise<T | null>;

interface SetupReading {
  readonly input: ExamineInput;
  readonly cluster: Cluster;
  readonly api: PveReads;
  readonly read: Read;
  /** The view of the endpoint in use. */
  readonly view: EndpointStatus;
}

type EndpointStatus = Awaited<ReturnType<PveReads['endpointView']>>;

async function readCredentials(
  { input, api: { inspect }, read }: SetupReading,
  tokenId: string,
): Promise<Pick<ClusterFacts, 'token' | 'tokenPolicy' | 'privileges' | 'tags'>> {
  const options = { signal: input.signal };
  const [user = '', name = ''] = tokenId.split('!');
  const [token, privileges, tags] = await Promise.all([
    // Some tokens may not read their own entry, which is not a finding.
    name === '' ? null : orNull(inspect.token(user, name, options), options),
    read('privileges', inspect.privileges(options)),
    orNull(inspect.tagAccess(options), options),
  ]);
  const policies = token?.expires == null ? null : await orNull(inspect.policies(options), options);
  return { token, tokenPolicy: policies?.token, privileges, tags };
}

async function readNodes(
  { input, cluster, api, read, view }: SetupReading,
  views: readonly EndpointStatus[],
): Promise<Pick<ClusterFacts, 'nodes' | 'qdevice' | 'shells' | 'waking'>> {
  const { runtime, signal } = input;
  const hosts = view.nodes
    .filter(({ online }) => online)
    .map(({ name, ip }) => ({ name, host: ip ?? hostIn(view.endpoint) }));
  const [nodes, devices, shells, waking] = await Promise.all([
    Promise.all(view.nodes.map((node) => nodeFacts(input, api, node, read))),
    view.standalone ? new Map() : readQdeviceByNode(api, views, { signal }),
    checkRootShells({ cluster, nodes: hosts, runtime, signal }),
    readPowerOnSettings(cluster, input),
  ]);
  return { nodes, ...summarizeQdevice(devices, shells), shells, waking };
}

async function readSettings({
  input,
  cluster,
  api,
  read,
  view,
}: SetupReading): Promise<
  Pick<
    ClusterFacts,
    'jobs' | 'storages' | 'votes' | 'replicated' | 'saved' | 'directories' | 'vnets' | 'tmpdirs'
  >
> {
  const options = { signal: input.signal };
  const online = view.nodes.flatMap((node) => (node.online ? [node.name] : []));
  const [jobs, storages, votes, replicated, saved] = await Promise.all([
    read('backup jobs', api.inspect.backupJobs(options)),
    read('storages', api.inspect.storages(options)).then(
      (all) => all ?? readableStorageSettings(api, input.signal),
    ),
    view.standalone ? {} : read('votes', api.inspect.votes(options)),
    orNull(readReplication(api, online, options), options),
    lastBackupResults(api, online, options),
  ]);
  const nfs = storages?.find(
    ({ storage, type }) => type === 'nfs' && jobs?.some((job) => job.storage === storage) === true,
  );
  const tmpdirs: Record<string, string | null> = {};
  if (nfs !== undefined)
    for (const node of online)
      tmpdirs[node] =
        (await orNull(api.inspect.backupDefaults(node, nfs.storage, options), options))?.tmpdir ?? null;
  const directories =
    input.access.size < 2
      ? null
      : await read('backup directories', backupDirectories(cluster.name, api, input.inventory, options));
  const vnets = await orNull(api.survey.vnets(options), options);
  return {
    jobs: jobs && withStorageNodes(jobs, storages ?? []),
    storages,
    votes,
    ...(replicated ?? { replicated: null }),
    saved,
    directories,
    vnets,
    tmpdirs,
  };
}

async function readPowerOnSettings(
  { nodes }: Cluster,
  { runtime, signal }: ExamineInput,
): Promise<Record<string, PowerOnSetting[]>> {
  const each = Object.entries(nodes).map(
    async ([name, { fence }]) => [name, (await readPlugSettings(fence, runtime, signal)).settings] as const,
  );
  return Object.fromEntries(await Promise.all(each));
}

async function nodeFacts(
  { runtime, signal }: ExamineInput,
  api: PveReads,
  { name, ip, online }: { name: string; ip: string | null; online: boolean },
  read: Read,
): Promise<NodeFacts> {
  if (!online) return { name, ip, clockOffsetMs: null, version: null };
  const options: CallOptions = { signal };
  const clock = async (): Promise<number> => {
    const before = runtime.clock.now();
    const time = await api.inspect.nodeTime(name, options);
    const after = runtime.clock.now();
    // The node reports whole seconds, so an offset below one second plus the request's duration is meaningless.
    const [least, most] = [time - after, time + 1000 - before];
    return least > 0 ? least : Math.min(most, 0);
  };
  const [clockOffsetMs, version, network] = await Promise.all([
    read(`clock of ${name}`, clock()),
    read(`version of ${name}`, api.inspect.nodeVersion(name, options)),
    read(`addresses of ${name}`, api.survey.nodeNetwork(name, options)),
  ]);
  return { name, ip, clockOffsetMs, version, network };
}

async function orNull<T>(call: Promise<T>, { signal }: CallOptions): Promise<T | null> {
  try {
    return await call;
  } catch (error) {
    // The diagnosis reports the failed read as a gap (failed-reads.ts).
    rethrowUnlessRequestFailed(error, signal);
    return null;
  }
}
