/** Adds the nodes that have joined a cluster to its inventory. */

import { writeOutputFile } from '../../../../cli/terminal/output-file.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import type { GuestView } from '../../../../model/cluster/observation.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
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
  readonly guests: readonly GuestView[];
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
  const edits = [
    ...(await accessEdits(known, joined, context)),
    ...nodes.flatMap((node) => nodeEdits(known, node)),
  ];
  const texts = new Map<string, string>();
  for (const { file, what, apply } of edits) {
    const text = apply(texts.get(file) ?? readRegularText(file));
    if (text === null) log(`In ${file}, add ${what} manually.`);
    else texts.set(file, text);
  }
  for (const [file, text] of texts) writeOutputFile(file, text, 'the file is unchanged');
  if (texts.size > 0)
    log(
      `Added ${listed(nodes)} to ${listed([...texts.keys()])}, with manual fencing. Run \`proxwarden doctor\` to see what is left.`,
    );
  return texts.size > 0;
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

/** A guest that is limited to some of the nodes keeps its list. */
function nodeEdits({ cluster, inventory, names, guests }: KnownCluster, node: string): Edit[] {
  const earlier = names.nodes.filter(({ name }) => !isUnlistedNode(inventory, cluster.name, name));
  const unlimited = Object.values(inventory.guests).filter(
    (guest) =>
      guest.cluster === cluster.name &&
      guest.nodes.length > 0 &&
      earlier.every(({ name }) =>
        [...guest.nodes, ...guests.filter(({ vmid }) => vmid === guest.vmid)].some((at) => at.node === name),
      ),
  );
  return [
    {
      file: cluster.file,
      what: `\`${node}: { fence: [manual] }\` to nodes`,
      apply: (text) => withValue(text, ['nodes', node], '{ fence: [ manual ] }', cluster.name),
    },
    ...unlimited.map(({ name, file }) => ({
      file,
      what: `${node} to the nodes of ${name}`,
      apply: (text: string) =>
        withListItem(text, ['guests', name, 'nodes'], node, cluster.name) ??
        withListItem(text, ['containers', name, 'nodes'], node, cluster.name),
    })),
  ];
}
