/** Probes without sockets: returns the result that a runner's probe would get in the lab's world, on virtual time. */

import { NO_ROUTE_MS } from '../../../lib/lab/cluster/power.ts';
import type { LabControl } from '../../../lib/lab/types.ts';
import type { ProbeResult } from '../../../lib/model/cluster/observation.ts';
import type { ProbeSpec } from '../../../lib/model/inventory/probe.ts';
import type { Clock } from '../../../lib/util/clock.ts';
import { formatDuration } from '../../../lib/util/units.ts';
import type { Destination } from './links.ts';
import { passes, resolve, responds, routeTo, type Topology } from './routes.ts';

/**
 * The answer that a step sets for an address: success, a refusal, or no response. `other`: a service responds, but not as
 * its check expects. `denied`: it asks for a password. `frozen`: while it is broken, only its kernel accepts connections.
 */
export type Answer = 'ok' | 'refused' | 'nothing' | 'other' | 'denied' | 'frozen';

/** How a service that is up responds: late, with an HTTP status, or never. `node`: only there. */
export interface Response {
  readonly afterMs?: number;
  readonly status?: number;
  readonly node?: string | undefined;
  /** The connections that the kernel still accepts for a frozen server, and how often the guest had started by then. */
  readonly backlog?: { free: number; starts?: number };
}

/** The network as the runner sees it, apart from the lab. */
export interface Network extends Topology {
  /** The runner's own link is down, so nothing responds. */
  runnerCut: boolean;
  /** Addresses outside the cluster that respond: `host:port`. */
  readonly outside: Set<string>;
  /** Answers that a step has set for `host:port`, whatever the lab says. */
  readonly forced: Map<string, Answer>;
  /** By a guest's name. */
  readonly responses?: Map<string, Response>;
  /** The names of UPSes without mains power. */
  readonly onBattery?: Set<string>;
  /** How long a probe waits for its response. */
  latencyMs?: (spec: ProbeSpec) => number;
  /** The nodes' own addresses, which answer a ping. */
  readonly nodes: ReadonlyMap<string, string>;
}

const LATENCY_MS = 3;
const BACKLOG = 5;
/** The pause between two attempts, as in lib/observe/checks/probe.ts. */
const PAUSE_MS = 200;

export async function probeLab(
  spec: ProbeSpec,
  world: {
    labs: readonly LabControl[];
    network: Network;
    clock: Clock;
    signal?: AbortSignal | undefined;
    /** The node from which the probe is sent. */
    from?: string | null;
  },
): Promise<ProbeResult> {
  const result = await probeAddress(spec, world);
  const [name] = addressOf(spec);
  const address = result.unknown === true ? undefined : world.network.names?.[name];
  return address === undefined ? result : { ...result, address };
}

async function probeAddress(spec: ProbeSpec, world: Parameters<typeof probeLab>[1]): Promise<ProbeResult> {
  const met = meet(spec, world.labs, world.network, world.from ?? null);
  const { afterMs = 0, status, backlog } = met === 'ok' ? responseTo(spec, world.labs, world.network) : {};
  const answer = afterMs >= spec.timeoutMs ? 'frozen' : met;
  if (answer === 'nothing') {
    // A connection fails after a while with "no route"; a name server's or a ping's silence lasts until the timeout.
    const unreachable = (spec.kind === 'tcp' || spec.kind === 'http') && spec.timeoutMs > NO_ROUTE_MS;
    const eachMs = unreachable ? NO_ROUTE_MS : spec.timeoutMs;
    await world.clock.sleep(eachMs * spec.attempts + PAUSE_MS * (spec.attempts - 1), world.signal);
    return {
      probe: spec.label,
      ok: false,
      answered: false,
      latencyMs: null,
      reason: unreachable ? 'no route to host' : `no response within ${formatDuration(spec.timeoutMs)}`,
      attempts: spec.attempts,
      ...failedLookup(spec, world.labs, world.network, world.from ?? null),
    };
  }
  if (answer === 'frozen') {
    await world.clock.sleep(spec.timeoutMs * spec.attempts, world.signal);
    const reason = `no response within ${formatDuration(spec.timeoutMs)}`;
    const answered = backlog === undefined || isAccepted(backlog, world.labs);
    return { probe: spec.label, ok: false, answered, latencyMs: null, reason, attempts: spec.attempts };
  }
  await world.clock.sleep(afterMs + (world.network.latencyMs?.(spec) ?? LATENCY_MS), world.signal);
  const ok = answer === 'ok';
  if (ok && spec.kind === 'ups' && world.network.onBattery?.has(spec.ups) === true)
    return {
      probe: spec.label,
      ok,
      answered: true,
      onBattery: true,
      latencyMs: LATENCY_MS,
      reason: 'on battery (OB DISCHRG)',
      attempts: 1,
    };
  // The NUT server answers, but has lost the UPS.
  if (answer === 'other' && spec.kind === 'ups')
    return {
      probe: spec.label,
      ok: true,
      answered: true,
      said: 'other',
      latencyMs: LATENCY_MS,
      reason: 'the NUT server has no contact with the UPS (ERR DATA-STALE)',
      attempts: 1,
    };
  const httpStatus = status ?? (answer === 'denied' ? 401 : 404);
  if (answer === 'other' || answer === 'denied' || status !== undefined)
    return {
      probe: spec.label,
      ok: false,
      answered: true,
      said: httpStatus >= 500 ? 'failure' : 'other',
      latencyMs: LATENCY_MS,
      httpStatus,
      reason: `status ${httpStatus}, expected 200-399`,
      attempts: spec.attempts,
    };
  return {
    probe: spec.label,
    ok,
    answered: true,
    latencyMs: afterMs + LATENCY_MS,
    reason: ok ? `responded in ${formatDuration(afterMs + LATENCY_MS)}` : 'connection refused',
    attempts: ok ? 1 : spec.attempts,
  };
}

/** A full listen backlog drops connections as a firewall does, until the guest starts again. */
function isAccepted(backlog: NonNullable<Response['backlog']>, labs: readonly LabControl[]): boolean {
  const starts = labs
    .flatMap(({ events }) => events)
    .filter(({ text }) => text.includes(' started by ')).length;
  if (starts > (backlog.starts ?? starts)) backlog.free = BACKLOG;
  backlog.starts = starts;
  backlog.free -= 1;
  return backlog.free >= 0;
}

/** The kernel responds to a ping and accepts a connection, however the service does. */
function responseTo(spec: ProbeSpec, labs: readonly LabControl[], { responses, names }: Network): Response {
  if (responses === undefined || responses.size === 0 || spec.kind === 'ping') return {};
  if (spec.kind === 'tcp' && spec.reply !== true) return {};
  const [name] = addressOf(spec);
  const [copy] = labs.flatMap((lab) => lab.running(names?.[name] ?? name));
  const response = responses.get(copy?.hostname ?? '') ?? {};
  return (response.node ?? copy?.node) === copy?.node ? response : {};
}

/** Without its name server, a check cannot be run. */
function failedLookup(
  spec: ProbeSpec,
  labs: readonly LabControl[],
  network: Network,
  from: string | null,
): Partial<ProbeResult> {
  if (network.nameServer === undefined) return {};
  const [name] = addressOf(spec);
  const { nameServers } = routeTo(name, network);
  return name === '' ||
    nameServers.every((server) => responds(server, labs, network, { from, what: 'canaries' }))
    ? {}
    : { unknown: true, reason: `no DNS response for ${name} within ${formatDuration(spec.timeoutMs)}` };
}

function meet(spec: ProbeSpec, labs: readonly LabControl[], network: Network, from: string | null): Answer {
  if (network.runnerCut || (network.links === undefined && isCut(labs, from))) return 'nothing';
  const reaches = (to: Destination): boolean =>
    passes(from, to, labs, network) &&
    (to.node === undefined || to.node === from || labs.some((lab) => isUp(lab, to.node)));
  const [name, port] = addressOf(spec);
  const host = resolve(name, labs, network, from);
  if (host === null) return 'nothing';
  const address = `${host}:${port}`;
  const forced = network.forced.get(address);
  if (forced === 'ok' || forced === 'refused' || forced === 'nothing') return forced;
  if (network.outside.has(address)) return reaches({ what: 'canaries' }) ? (forced ?? 'ok') : 'nothing';
  const node = network.nodes.get(host);
  if (node !== undefined) return spec.kind === 'ping' && reaches({ what: 'ping', node }) ? 'ok' : 'nothing';
  // A running copy refuses connections where no service listens. Without a running copy, the address is silent.
  const copy = labs
    .flatMap((lab) => lab.running(host))
    .find(({ linkDown, node: on }) => linkDown !== true && reaches({ what: 'guests', node: on }));
  if (copy === undefined) return 'nothing';
  if (spec.kind === 'ping') return 'ok';
  const serves = copy.services.some((service) => service.port === port && service.up);
  if (forced === 'frozen') return serves || (spec.kind === 'tcp' && spec.reply !== true) ? 'ok' : forced;
  return serves ? (forced ?? 'ok') : 'refused';
}

/**
 * Whether the network of a cluster node is cut. The containers on the node itself would still respond to it, but that is not simulated,
 * because no decision depends on it.
 */
function isCut(labs: readonly LabControl[], node: string | null): boolean {
  if (node === null) return false;
  return labs.some((lab) => lab.nodeStatus().some((n) => n.name === node && n.network === 'cut'));
}

function isUp(lab: LabControl, name: string): boolean {
  return lab.nodeStatus().some((n) => n.name === name && n.power === 'on' && n.network === 'up');
}

function addressOf(spec: ProbeSpec): [string, number] {
  switch (spec.kind) {
    case 'tcp':
    case 'ups':
      return [spec.host, spec.port];
    case 'ping':
      return [spec.host, 0];
    case 'dns':
      return [spec.server, spec.port];
    case 'http': {
      const url = new URL(spec.url);
      return [url.hostname, Number(url.port === '' ? '80' : url.port)];
    }
    case 'agent':
    case 'runs':
      // Only the API answers (lib/observe/checks/guest-probes.ts).
      return ['', 0];
    case 'exec':
      throw new Error('scenarios have no exec checks');
  }
}
