/** Adds the nodes that have joined a cluster to its inventory. */

import { editInventory, possibleEdits, type FileEdit } from '../../../../cli/edit-inventory.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import { isUnlistedNode } from '../../../../decide/nodes/replaced.ts';
import { valueIn } from '../../../../inventory/edit.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
import type { State } from '../../../../model/state/state.ts';
import type { PveApi } from '../../../../pve/api.ts';
import type { ClusterNames } from '../../../../pve/resources/survey.ts';
import { readRegularText } from '../../../../util/read-file.ts';
import { listed } from '../../../../util/text.ts';
import { isValidName } from '../../inventory/draft/names.ts';
import { endpointAt } from './connect/endpoints.ts';
import type { InitContext } from './types.ts';

interface KnownCluster {
  readonly cluster: Cluster;
  readonly inventory: Inventory;
  readonly api: PveApi;
  readonly names: ClusterNames;
  readonly state: State | null;
}

/** Returns whether the inventory has changed. */
export async function offerJoinedNodes(known: KnownCluster, context: InitContext): Promise<boolean> {
  const { cluster, inventory, names } = known;
  const { asker, flags, log } = context;
  const joined = names.nodes.filter(
    ({ name }) => isValidName('node', name) && isUnlistedNode(inventory, cluster.name, name),
  );
  if (names.cluster === null || joined.length === 0) return false;
  const nodes = joined.map(({ name }) => name);
  log(`The inventory of ${cluster.name} lacks ${listed(nodes)}.`);
  if (flags.dryRun) return false;
  if (
    !flags.yes &&
    (asker === null || !(await askYesNo(asker, `Use ${listed(nodes)} for failovers?`, true)))
  ) {
    log('To change that, run `proxwarden init` at a terminal, or with --yes.');
    return false;
  }
  const fences = nodes.map((node) => ({
    file: cluster.file,
    path: ['nodes', node],
    set: { fence: ['manual'] },
  }));
  const access = await accessEdits(known, joined, context);
  const files = applyEdits([...access, ...fences, ...targetEdits(known, names.nodes)], context);
  if (files.length > 0)
    log(
      `Added ${listed(nodes)} to ${listed(files)}, with manual fencing. Run \`proxwarden doctor\` to see what is left.`,
    );
  return files.length > 0;
}

/** Returns the files that it has written. */
export function applyEdits(edits: readonly FileEdit[], { log }: InitContext): string[] {
  const { possible, refusals } = possibleEdits(edits);
  for (const refusal of refusals) log(`Action required: ${refusal}.`);
  return editInventory(possible);
}

/** The trusted nodes vouch for the certificate of a new one. */
async function accessEdits(
  { cluster: { file, endpoints, tls }, api }: KnownCluster,
  joined: ClusterNames['nodes'],
  { invocation: { signal }, log }: InitContext,
): Promise<FileEdit[]> {
  const views = await Promise.all(endpoints.map((endpoint) => api.endpointView(endpoint, { signal })));
  const certificates = await api.survey.certificates({ signal });
  return joined.flatMap(({ name, ip }): FileEdit[] => {
    if (views.some(({ node }) => node === name)) return [];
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

/** Makes the new ones among `members` target nodes. A guest that is limited to some of the nodes keeps its list. */
export function targetEdits(
  { cluster: { name: cluster }, inventory, state }: Pick<KnownCluster, 'cluster' | 'inventory' | 'state'>,
  members: readonly { readonly name: string }[],
): FileEdit[] {
  const all = members.map(({ name }) => name).filter((name) => isValidName('node', name));
  const joined = all.filter((node) => isUnlistedNode(inventory, cluster, node));
  if (joined.length === 0) return [];
  return Object.values(inventory.guests).flatMap(({ name, file, nodes, cluster: home }) => {
    const used = [...joined, ...nodes.map(({ node }) => node), state?.containers[name]?.current?.node];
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
