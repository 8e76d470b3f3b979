/** Adds the nodes that have joined a cluster to its inventory. */

import { writeOutputFile } from '../../../../cli/terminal/output-file.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
import type { State } from '../../../../model/state/state.ts';
import type { PveApi } from '../../../../pve/api.ts';
import type { ClusterNames } from '../../../../pve/resources/survey.ts';
import { readRegularText } from '../../../../util/read-file.ts';
import { listed } from '../../../../util/text.ts';
import { isUnlistedNode } from '../../../doctor/decide/cluster/unlisted-nodes.ts';
import { isValidName } from '../../inventory/draft/names.ts';
import { withListItem, withValue } from '../../inventory/edit-values.ts';
import { endpointAt } from './connect/endpoints.ts';
import type { InitContext } from './types.ts';

interface KnownCluster {
  readonly cluster: Cluster;
  readonly inventory: Inventory;
  readonly api: PveApi;
  readonly names: ClusterNames;
  readonly state: State | null;
}

interface Edit {
  readonly file: string;
  /** Completes "add …". */
  readonly what: string;
  /** Null: the operator has to make the edit. */
  readonly apply: (text: string) => string | null;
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
    what: `\`${node}: { fence: [manual] }\` to nodes`,
    apply: (text: string) => withValue(text, ['nodes', node], '{ fence: [ manual ] }', cluster.name),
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
export function applyEdits(edits: readonly Edit[], { log }: InitContext): string[] {
  const texts = new Map<string, string>();
  for (const { file, what, apply } of edits) {
    const text = apply(texts.get(file) ?? readRegularText(file));
    if (text === null) log(`In ${file}, add ${what} manually.`);
    else texts.set(file, text);
  }
  for (const [file, text] of texts) writeOutputFile(file, text, 'the file is unchanged');
  return [...texts.keys()];
}

/** The trusted nodes vouch for the certificate of a new one. */
async function accessEdits(
  { cluster: { name: cluster, file, endpoints, tls }, api }: KnownCluster,
  joined: ClusterNames['nodes'],
  { invocation: { signal } }: InitContext,
): Promise<Edit[]> {
  const views = await Promise.all(endpoints.map((endpoint) => api.endpointView(endpoint, { signal })));
  const certificates = await api.survey.certificates({ signal });
  const append = (path: readonly string[], item: string): Edit => ({
    file,
    what: `${item} to ${path.join('.')}`,
    apply: (text) => withListItem(text, path, item, cluster),
  });
  return joined.flatMap(({ name, ip }): Edit[] => {
    if (views.some(({ node }) => node === name)) return [];
    const [url, pin] = [endpointAt(ip), certificates.get(name)];
    const isPinned = tls.kind === 'fingerprint';
    // A publicly trusted certificate needs a name, and the cluster knows only the address.
    if (url === undefined || tls.kind === 'system' || (isPinned && pin === undefined))
      return [{ file, what: `${name} to api.endpoints`, apply: () => null }];
    return [
      append(['api', 'endpoints'], url),
      ...(isPinned && pin !== undefined ? [append(['api', 'tls', 'fingerprint'], pin)] : []),
    ];
  });
}

/** Makes the new ones among `members` target nodes. A guest that is limited to some of the nodes keeps its list. */
export function targetEdits(
  { cluster: { name: cluster }, inventory, state }: Pick<KnownCluster, 'cluster' | 'inventory' | 'state'>,
  members: readonly { readonly name: string }[],
): Edit[] {
  const all = members.map(({ name }) => name).filter((name) => isValidName('node', name));
  const joined = all.filter((node) => isUnlistedNode(inventory, cluster, node));
  return Object.values(inventory.guests).flatMap(({ name, file, nodes, cluster: home }) => {
    const used = [...joined, ...nodes.map(({ node }) => node), state?.containers[name]?.current?.node];
    if (home !== cluster || nodes.length === 0 || !all.every((node) => used.includes(node))) return [];
    return joined.map((node) => ({
      file,
      what: `${node} to the nodes of ${name}`,
      apply: (text: string) =>
        withListItem(text, ['guests', name, 'nodes'], node, cluster) ??
        withListItem(text, ['containers', name, 'nodes'], node, cluster),
    }));
  });
}
