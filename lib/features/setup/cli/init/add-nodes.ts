/** Adds the nodes that have joined a cluster to its inventory. */

import { possibleEdits, type FileEdit } from '../../../../cli/edit-inventory.ts';
import { isUnlistedNode } from '../../../../decide/nodes/replaced.ts';
import { valueIn } from '../../../../inventory/edit.ts';
import type { ClusterNames } from '../../../../pve/resources/survey.ts';
import { readRegularText } from '../../../../util/read-file.ts';
import { listed } from '../../../../util/text.ts';
import { isValidName } from '../../inventory/draft/names.ts';
import { endpointAt } from './connect/endpoints.ts';
import type { KnownCluster } from './later/known-cluster.ts';
import type { Change } from './plan.ts';

/** `hasEndpoint`: the inventory reaches the node already. */
export type UnlistedNode = ClusterNames['nodes'][number] & { readonly hasEndpoint: boolean };

/** The members that have neither settings nor a guest that may move to them. */
export async function unlistedNodes(known: KnownCluster): Promise<UnlistedNode[]> {
  const { cluster, inventory, names, api, context } = known;
  const { signal } = context.invocation;
  const nodes = names.nodes.filter(
    ({ name }) => isValidName('node', name) && isUnlistedNode(inventory, cluster.name, name),
  );
  if (names.cluster === null || nodes.length === 0) return [];
  const views = await Promise.all(cluster.endpoints.map((url) => api.endpointView(url, { signal })));
  return nodes.map((node) => ({ ...node, hasEndpoint: views.some((view) => view.node === node.name) }));
}

/** A node with an endpoint is not new, but was left out by the owner, unless it has the address of a removed one. */
export async function sortUnlistedNodes(
  known: KnownCluster,
  successor: string | undefined,
): Promise<{ joined: UnlistedNode[]; leftOut: string[] }> {
  const { cluster, names, context } = known;
  const nodes = (await unlistedNodes(known)).filter(({ name }) => name !== successor);
  const hasLost = Object.keys(cluster.nodes).some((node) => !names.nodes.some(({ name }) => name === node));
  const leftOut = nodes.flatMap(({ name, hasEndpoint }) => (hasEndpoint && !hasLost ? [name] : []));
  if (leftOut.length > 0)
    context.log(
      `Skipping ${listed(leftOut)}, which the inventory leaves out. To undo that, run \`proxwarden init --endpoint ${cluster.endpoints[0] ?? ''}\`.`,
    );
  return { joined: nodes.filter(({ name }) => !leftOut.includes(name)), leftOut };
}

export async function joinedNodeChanges(
  known: KnownCluster,
  joined: readonly UnlistedNode[],
): Promise<Change[]> {
  if (joined.length === 0) return [];
  const nodes = joined.map(({ name }) => name);
  const { file } = known.cluster;
  const { possible, refusals } = possibleEdits([
    ...(await accessEdits(known, joined)),
    ...nodes.map((node) => ({ file, path: ['nodes', node], set: { fence: ['manual'] } })),
    ...targetEdits(known, nodes),
  ]);
  for (const refusal of refusals) known.context.log(`Action required: ${refusal}.`);
  return [{ text: `use ${listed(nodes)} for failovers, with manual fencing`, edits: possible }];
}

/** The trusted nodes vouch for the certificate of a new one. */
async function accessEdits(
  { cluster: { file, tls }, api, context: { invocation, log } }: KnownCluster,
  joined: readonly UnlistedNode[],
): Promise<FileEdit[]> {
  const certificates = await api.survey.certificates({ signal: invocation.signal });
  return joined.flatMap(({ name, ip, hasEndpoint }): FileEdit[] => {
    if (hasEndpoint) return [];
    const [url, pin] = [endpointAt(ip), certificates.get(name)];
    const isPinned = tls.kind === 'fingerprint';
    // A publicly trusted certificate needs a name, and the cluster knows only the address.
    if (url === undefined || tls.kind === 'system' || (isPinned && pin === undefined)) {
      log(`In ${file}, add ${name} to api.endpoints manually.`);
      return [];
    }
    return [
      { file, path: ['api', 'endpoints'], append: url },
      ...(isPinned ? [{ file, path: ['api', 'tls', 'fingerprint'], append: pin }] : []),
    ];
  });
}

/** Makes the nodes targets. A guest that is limited to some of the listed nodes keeps its list. */
function targetEdits(
  { cluster: { name: cluster }, inventory, state, names }: KnownCluster,
  joined: readonly string[],
): FileEdit[] {
  const all = names.nodes.map(({ name }) => name).filter((node) => !isUnlistedNode(inventory, cluster, node));
  return Object.values(inventory.guests).flatMap(({ name, file, nodes, cluster: home }) => {
    const used = [...nodes.map(({ node }) => node), state?.containers[name]?.current?.node];
    if (home !== cluster || nodes.length === 0 || !all.every((node) => used.includes(node))) return [];
    const path = ['guests', name, 'nodes'];
    // An entry's list replaces that of the defaults.
    const inherited = valueIn(readRegularText(file), path) === undefined ? nodes : [];
    const kept = inherited.map((target) =>
      target.cluster === cluster ? target.node : `${target.cluster}/${target.node}`,
    );
    return [...kept, ...joined].map((node) => ({ file, path, append: node }));
  });
}
