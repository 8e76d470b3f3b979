/** Relates the inventory to the cluster of which this host is a node. */

import { X509Certificate } from 'node:crypto';
import { withEdits } from '../../../../inventory/edit.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
import { CLUSTER_FS } from '../../../../util/cluster-files.ts';
import { trySyscall } from '../../../../util/errors.ts';
import { readRegularText } from '../../../../util/read-file.ts';
import { apiUrlAt, hostIn } from '../../../../util/url.ts';
import { localShellEdits } from '../../inventory/edits.ts';
import type { LocalCluster } from './local-cluster.ts';

/** Names such as pve1 are common, so addresses and certificates come first. */
export function ownCluster(
  { clusters }: Pick<Inventory, 'clusters'>,
  { name, self, members }: LocalCluster,
): Cluster | undefined {
  const all = Object.values(clusters);
  return (
    all.find((cluster) =>
      members.some((node) => hasEndpoint(cluster, node.ip) || isPinned(cluster, node.name)),
    ) ?? all.find((cluster) => cluster.name === name && Object.hasOwn(cluster.nodes, self))
  );
}

/** The text of the cluster's file with `shell: local`, and with the nodes that have joined. Throws EditRefusedError. */
export function withMembers(text: string, cluster: Cluster, { members }: LocalCluster): string {
  const { tls, endpoints, nodes, file } = cluster;
  const joined = members.filter(({ name }) => !Object.hasOwn(nodes, name));
  // An endpoint may be a DNS name, or another address of its node.
  const unlisted =
    endpoints.length < members.length ? joined.filter(({ ip }) => !hasEndpoint(cluster, ip)) : [];
  const pinned = tls.kind === 'fingerprint' ? (tls.names === undefined ? members : unlisted) : [];
  const isManual = Object.values(nodes).some(({ fence }) => fence.some(({ driver }) => driver === 'manual'));
  const urls = unlisted.flatMap(({ ip }) => (ip === null ? [] : apiUrlAt(ip)));
  const pins = pinned.flatMap(({ name }) => (isPinned(cluster, name) ? [] : (fingerprintOf(name) ?? [])));
  const fenced = joined.filter(({ ip }) => isManual && ip !== null);
  const edits = [
    ...localShellEdits(text),
    ...urls.map((append) => ({ path: ['api', 'endpoints'], append })),
    ...pins.map((append) => ({ path: ['api', 'tls', 'fingerprint'], append })),
    ...fenced.map(({ name }) => ({ path: ['nodes', name], set: { fence: ['manual'] } })),
  ];
  return withEdits(text, edits, file);
}

function hasEndpoint({ endpoints }: Cluster, ip: string | null): boolean {
  return endpoints.some((url) => hostIn(url) === ip);
}

function isPinned({ tls }: Cluster, node: string): boolean {
  return tls.kind === 'fingerprint' && tls.sha256.includes(fingerprintOf(node) ?? '');
}

/** That of the certificate which the node's API presents. */
function fingerprintOf(node: string): string | undefined {
  const read = (name: string): string | undefined =>
    trySyscall(
      () => new X509Certificate(readRegularText(`${CLUSTER_FS}/nodes/${node}/${name}`)).fingerprint256,
    );
  return read('pveproxy-ssl.pem') ?? read('pve-ssl.pem');
}
