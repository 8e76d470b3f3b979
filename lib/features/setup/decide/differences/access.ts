/** Compares `api.endpoints` and `api.tls` with the addresses and certificates that the trusted nodes list. Pure. */

import { isIP } from 'node:net';
import { parseFingerprint } from '../../../../inventory/addresses.ts';
import { valueIn } from '../../../../inventory/edit.ts';
import { isEndpointOfNode } from '../../../../model/cluster/node-key.ts';
import type { Tls } from '../../../../model/inventory/inventory.ts';
import type { ClusterNames } from '../../../../pve/resources/survey.ts';
import { listed } from '../../../../util/text.ts';
import { hostIn } from '../../../../util/url.ts';
import {
  emptyComparison,
  type Comparison,
  type Difference,
  type EditOfFile,
  type Written,
} from './difference.ts';
import type { Members } from './members.ts';

/** A member, with the access that a first `init` would write for it. */
export type NodeAccess = ClusterNames['nodes'][number] & {
  readonly url: string | undefined;
  readonly pin: string | undefined;
  /** A public CA has signed its certificate for this name. */
  readonly publicName: string | undefined;
  /** This host reaches `url`. */
  readonly responds: boolean;
  /** This system's CAs vouch for its certificate at that address. */
  readonly isVouchedFor: boolean;
};

/** An endpoint of the inventory. It may be a proxy, with a certificate of its own. */
export interface ListedEndpoint {
  readonly url: string;
  readonly node: string | null;
  readonly failure: 'auth' | 'tls' | 'network' | 'other' | null;
  /** The accepted certificate. */
  readonly pin: string | undefined;
}

export interface Access {
  readonly nodes: readonly NodeAccess[];
  readonly endpoints: readonly ListedEndpoint[];
}

function endpointsOf(node: NodeAccess, { endpoints }: Access): ListedEndpoint[] {
  return endpoints.filter(({ url, node: behind }) => behind === node.name || isEndpointOfNode(node, url));
}

/** The IP addresses and names that lead nowhere, and that no member has. */
export function deadEndpoints({ nodes, endpoints }: Access): ListedEndpoint[] {
  return endpoints.filter(
    ({ url, failure }) => failure === 'network' && !nodes.some((node) => isEndpointOfNode(node, url)),
  );
}

/** A publicly trusted certificate is usually for a name, and the cluster knows only the address. */
function isVerifiable({ pin, isVouchedFor }: NodeAccess, { kind }: Tls): boolean {
  return kind === 'system' ? isVouchedFor : kind !== 'fingerprint' || pin !== undefined;
}

/** The access to the nodes that have joined. */
export function joinedAccess(
  { cluster: { file, tls } }: Written,
  access: Access,
  { joined }: Members,
): { edits: EditOfFile[]; notes: string[] } {
  const edits: EditOfFile[] = [];
  const notes: string[] = [];
  for (const node of access.nodes.filter(({ name }) => joined.includes(name))) {
    const { name, url } = node;
    const own = endpointsOf(node, access);
    if (own.some(({ failure }) => failure === null)) continue;
    if (url === undefined || !isVerifiable(node, tls)) {
      notes.push(`In ${file}, add ${name} to api.endpoints manually.`);
      continue;
    }
    if (own.length === 0) edits.push({ file, path: ['api', 'endpoints'], append: url, comment: name });
    if (tls.kind === 'fingerprint') edits.push(...trustDifference(file, node).edits);
  }
  return { edits, notes };
}

/** A publicly trusted certificate is accepted by its name, since ACME replaces it every few weeks. */
function trustDifference(file: string, { name, pin = '', publicName }: NodeAccess): Difference {
  const [key, append] = publicName === undefined ? ['fingerprint', pin] : ['names', publicName];
  return {
    text: `trust the new certificate of ${name} (${publicName ?? abbreviated(pin)})`,
    newNode: name,
    edits: [{ file, path: ['api', 'tls', key], append, comment: name }],
  };
}

function abbreviated(fingerprint: string): string {
  return `${fingerprint.slice(0, 17)}…`;
}

export function certificateDifferences(written: Written, access: Access, members: Members): Comparison {
  const { tls, file } = written.cluster;
  const { joined, leftOut, succession, departed, awaited } = members;
  const found = emptyComparison();
  if (tls.kind !== 'fingerprint') return found;
  const accepted = access.endpoints.map(({ pin }) => pin);
  const untrusted = access.nodes
    .filter(({ name, online }) => online && !joined.includes(name) && !leftOut.includes(name))
    .filter(({ pin }) => pin !== undefined && !tls.sha256.includes(pin) && !accepted.includes(pin))
    .filter(({ publicName }) => tls.names?.includes(publicName ?? '') !== true);
  const hasLostNode = departed.length > 0 || (awaited.length > 0 && joined.length > 0);
  // A pin may belong to such a node. Adding one now would leave the old one trusted for good.
  const unlisted = access.nodes.filter(({ pin }) => pin === undefined);
  if (unlisted.some(({ online }) => online || untrusted.length > 0 || hasLostNode))
    return {
      ...found,
      unread: [`the certificate of ${listed(unlisted.map(({ name }) => name))} is not listed`],
    };
  const path = ['api', 'tls', 'fingerprint'];
  const inUse = new Set([...access.nodes.map(({ pin }) => pin), ...accepted]);
  const pins = [valueIn(written.textOf(file), path)].flat().filter((pin) => typeof pin === 'string');
  const stale = pins.filter((pin) => !inUse.has(parseFingerprint(pin)));
  const added = untrusted.filter(
    (node) =>
      // Otherwise the owner has left that node's endpoint out.
      stale.length + deadEndpoints(access).length > 0 ||
      node.name === succession?.node ||
      endpointsOf(node, access).some(({ failure }) => failure === 'tls'),
  );
  // Otherwise the owner may have pinned a certificate in advance.
  if (added.length === 0 && !hasLostNode) return found;
  const isLast = stale.length === pins.length && added.every(({ publicName }) => publicName !== undefined);
  found.differences.push(
    ...added.map((node) => trustDifference(file, node)),
    ...stale.map((pin) => ({
      text: `stop trusting the old certificate (${abbreviated(pin)})`,
      // The list must not be empty.
      edits: [isLast ? { file, path, unset: true as const } : { file, path, remove: pin }],
    })),
  );
  return found;
}

/** Gives the nodes that no endpoint reaches the places of the endpoints that lead nowhere. */
export function endpointDifferences(
  { cluster: { file, tls, endpoints }, textOf }: Written,
  access: Access,
  { joined, leftOut, succession, departed, awaited }: Members,
  newNodes: readonly string[],
): Difference[] {
  const path = ['api', 'endpoints'];
  const dead = deadEndpoints(access);
  const unreached = access.nodes
    .filter(({ name }) => !joined.includes(name) && !leftOut.includes(name))
    .filter((node) => node.online && endpointsOf(node, access).length === 0)
    .filter((node) => (node.responds || newNodes.includes(node.name)) && isVerifiable(node, tls));
  const hasLostNode = succession !== null || departed.length > 0;
  // A name follows its node, and an absent node without an endpoint may own an address.
  const isComplete =
    awaited.length === 0 && access.nodes.every((node) => node.online || endpointsOf(node, access).length > 0);
  const spare = dead.filter(({ url }) => isComplete && (hasLostNode || isIP(hostIn(url)) !== 0));
  // With fewer places than nodes, the owner has left an endpoint out.
  const [moved, places] =
    unreached.length <= spare.length && spare.length > 0
      ? [unreached, spare]
      : [unreached.filter(({ name }) => newNodes.includes(name)).slice(0, 1), dead.length === 1 ? dead : []];
  return places.slice(0, moved.length + departed.length).flatMap(({ url: old }, index): Difference[] => {
    const at = [...path, endpoints.indexOf(old)];
    const { name, url } = moved[index] ?? {};
    if (name === undefined)
      return [
        { text: `remove the endpoint ${old}`, edits: [{ file, path, remove: valueIn(textOf(file), at) }] },
      ];
    const edits = [{ file, path: at, set: url, comment: name }];
    return url === undefined ? [] : [{ text: `replace the endpoint ${old} with ${url}`, edits }];
  });
}
