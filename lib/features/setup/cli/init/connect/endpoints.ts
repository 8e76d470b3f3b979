/** Chooses the endpoints of a new inventory: the given ones, and those of the nodes that the cluster names. */

import { joinHostPort, parseEndpoint, parseHost } from '../../../../../inventory/addresses.ts';
import type { Tls } from '../../../../../model/inventory/inventory.ts';
import type { PeerCertificateInfo } from '../../../../../model/runtime.ts';
import type { ClusterNames } from '../../../../../pve/resources/survey.ts';
import { FailedError, messageOf, rethrowUnlessExpected } from '../../../../../util/errors.ts';
import type { DraftEndpoint } from '../../../inventory/draft/draft.ts';
import type { InitContext } from '../types.ts';
import { checkEndpointTrust, type EndpointTrust } from './trust.ts';

const API_PORT = 8006;

export interface ChosenEndpoints {
  readonly list: readonly DraftEndpoint[];
  /** The inventory's `tls` for their certificates. */
  readonly written: Tls;
  /** The node that owns each certificate, by fingerprint. */
  readonly pinned: ReadonlyMap<string, string>;
}

/** The information read from the trusted endpoint. */
export interface TrustedClusterInfo {
  readonly names: ClusterNames;
  /** SHA-256 by node. */
  readonly certificates: ReadonlyMap<string, string>;
  /** Asks a trusted endpoint which node it belongs to; null: no response. */
  nodeBehind(endpoint: string): Promise<string | null>;
}

/**
 * Chooses the endpoints. `given` is in flag order, with the trusted endpoint first. The trusted node knows its
 * cluster's certificates, so one confirmation covers all of them. An endpoint that presents any other certificate is
 * omitted. Throws FailedError if a given endpoint can't be trusted.
 */
export async function chooseEndpoints(
  given: readonly string[],
  cluster: TrustedClusterInfo,
  trust: EndpointTrust,
  context: InitContext,
): Promise<ChosenEndpoints> {
  const { names } = cluster;
  const byNode = cluster.certificates;
  const known = new Set([trust.shown.sha256, ...byNode.values()]);
  const pins = new Map([[trust.shown.sha256, trust.how]]);
  const list: DraftEndpoint[] = [];
  const covered = new Set<string>();
  const certificates: PeerCertificateInfo[] = [];
  for (const [index, url] of given.entries()) {
    const shown = index === 0 ? trust.shown : await trustedOrThrow(url, trust, known, context);
    const node = await cluster.nodeBehind(url);
    if (node !== null) covered.add(node);
    list.push({ url, note: node ?? '', left: false });
    addPin(pins, shown.sha256, node);
    certificates.push(shown);
  }
  const others = names.nodes.filter(({ name }) => !covered.has(name));
  const found = await Promise.all(
    others.map(({ name, ip }) => discoverEndpoint(name, ip, byNode.get(name), trust, known, context)),
  );
  for (const endpoint of found) {
    if (endpoint === null || list.some(({ url }) => url === endpoint.endpoint.url)) continue;
    list.push(endpoint.endpoint);
    if (endpoint.shown !== undefined && !endpoint.endpoint.left) certificates.push(endpoint.shown);
    if (endpoint.pin !== null && !endpoint.endpoint.left) addPin(pins, endpoint.pin, endpoint.node);
  }
  const isVouchedFor =
    trust.written.kind === 'ca' ||
    (trust.written.kind === 'system' &&
      certificates.length === list.filter(({ left }) => !left).length &&
      certificates.every(({ distrusted }) => distrusted === null));
  const written = isVouchedFor ? trust.written : pinsAndNames([...pins.keys()], certificates);
  return { list, written, pinned: pins };
}

/**
 * A publicly trusted certificate is accepted by its name, since ACME replaces it every few weeks. The endpoints keep
 * their addresses, since the name server may be a guest of the node that fails.
 */
function pinsAndNames(pins: readonly string[], certificates: readonly PeerCertificateInfo[]): Tls {
  const named = certificates.filter(({ vouchedNames = [] }) => vouchedNames.length > 0);
  const names = [...new Set(named.flatMap(({ vouchedNames = [] }) => vouchedNames.slice(0, 1)))];
  const sha256 = pins.filter((pin) => !named.some((certificate) => certificate.sha256 === pin));
  return { kind: 'fingerprint', sha256, ...(names.length === 0 ? {} : { names }) };
}

function addPin(pins: Map<string, string>, sha256: string, owner: string | null): void {
  const before = pins.get(sha256);
  const parts = [...(before === undefined ? [] : [before]), ...(owner === null ? [] : [owner])];
  pins.set(sha256, [...new Set(parts)].join(', '));
}

async function trustedOrThrow(
  url: string,
  trust: EndpointTrust,
  known: ReadonlySet<string>,
  context: InitContext,
): Promise<EndpointTrust['shown']> {
  const { doubt, shown } = await checkEndpointTrust(url, trust, known, context);
  if (doubt === null) return shown;
  throw new FailedError(
    `${url} was rejected because ${doubt}; nothing was sent to it, and nothing was written`,
    {
      hint: 'omit this endpoint, or check which machine has that address',
    },
  );
}

/** The endpoint at a node's address in the cluster; undefined: that is no valid address. */
export function endpointAt(ip: string | null): string | undefined {
  const host = parseHost(ip ?? '');
  return host === undefined ? undefined : parseEndpoint(`https://${joinHostPort({ host, port: API_PORT })}`);
}

interface DiscoveredEndpoint {
  readonly node: string;
  readonly endpoint: DraftEndpoint;
  readonly pin: string | null;
  /** Absent: the endpoint did not respond. */
  readonly shown?: PeerCertificateInfo;
}

/** The endpoint of a node that no flag names, by its address in the cluster. */
async function discoverEndpoint(
  node: string,
  ip: string | null,
  sha256: string | undefined,
  trust: EndpointTrust,
  known: ReadonlySet<string>,
  context: InitContext,
): Promise<DiscoveredEndpoint | null> {
  const url = endpointAt(ip);
  if (url === undefined) return null;
  try {
    const { doubt, shown } = await checkEndpointTrust(url, trust, known, context);
    const note = doubt === null ? node : `${node}: ${doubt}`;
    return { node, shown, pin: shown.sha256, endpoint: { url, note, left: doubt !== null } };
  } catch (error) {
    rethrowUnlessExpected(error, context.invocation.signal);
    if (!(error instanceof FailedError)) throw error;
    context.log(`${node}: ${messageOf(error)}`);
    // The endpoint may just be down. It is listed if its certificate can be verified once it recovers.
    const left = trust.tls.kind !== 'ca' && sha256 === undefined;
    return {
      node,
      pin: sha256 ?? null,
      endpoint: { url, note: `${node}, which did not respond to the ProxWarden host`, left },
    };
  }
}
