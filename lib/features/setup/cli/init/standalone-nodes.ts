/**
 * Makes stand-alone nodes failover targets for each other's guests. No cluster links them, so `init` does when the
 * second or a later one is added.
 */
import { InputError, messageOf, PveError, rethrowUnlessExpected } from '../../../../util/errors.ts';
import { readRegularFile } from '../../../../util/read-file.ts';
import { withRemoteStorages, withTargetNodes } from '../../inventory/edit-nodes.ts';
import type { Cluster, Inventory, Target } from '../../../../model/inventory/inventory.ts';
import { listed } from '../../../../util/text.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import { connectCluster } from '../../../../cli/connect.ts';
import { writeOutputFile } from '../../../../cli/terminal/output-file.ts';
import type { InitContext } from './types.ts';

/** A stand-alone node of the inventory. */
export interface StandaloneNode {
  readonly cluster: Cluster;
  readonly node: string;
}

/** The stand-alone nodes of the inventory. A node that does not respond is reported and skipped. */
export async function findStandaloneNodes(
  inventory: Inventory | null,
  context: InitContext,
): Promise<StandaloneNode[]> {
  const { invocation, log } = context;
  const found: StandaloneNode[] = [];
  for (const cluster of Object.values(inventory?.clusters ?? {})) {
    // Only a cluster has several endpoints.
    if (cluster.endpoints.length > 1) continue;
    try {
      const { api } = await connectCluster(cluster, invocation);
      try {
        const names = await api.survey.names({ signal: invocation.signal });
        const [only] = names.nodes;
        if (names.cluster !== null || only === undefined) continue;
        found.push({ cluster, node: only.name });
      } finally {
        await api.close();
      }
    } catch (error) {
      rethrowUnlessExpected(error, invocation.signal);
      if (!(error instanceof PveError || error instanceof InputError)) throw error;
      log(`could not read: ${messageOf(error)}`);
    }
  }
  return found;
}

/** By cluster, the storage to which each node restores its own guests. Its token has the privileges for that one. */
export function restoreStoragesOf(
  others: readonly StandaloneNode[],
  inventory: Inventory | null,
): Record<string, string> {
  const guests = Object.values(inventory?.guests ?? {}).filter(
    ({ failover }) => failover.restoreStorage !== '',
  );
  return Object.fromEntries(
    others.flatMap(({ cluster: { name } }) => {
      const storage = guests.find(({ cluster }) => cluster === name)?.failover.restoreStorage;
      return storage === undefined ? [] : [[name, storage]];
    }),
  );
}

/** Offers the new node as a failover target for guests that were only observed because they had no target. */
export async function offerNewNode(
  others: readonly StandaloneNode[],
  added: Target & { readonly storage: string },
  { guests }: Inventory,
  { asker, flags, log }: InitContext,
): Promise<void> {
  const place = `${added.cluster}/${added.node}`;
  for (const { cluster, node } of others) {
    const texts = new Map<string, string>();
    const names: string[] = [];
    for (const { name, file, cluster: home } of Object.values(guests)) {
      if (home !== cluster.name) continue;
      const changed = withTargetNodes(texts.get(file) ?? readRegularFile(file).bytes.toString('utf8'), name, [
        place,
        node,
      ]);
      if (changed === null) continue;
      texts.set(file, changed);
      names.push(name);
    }
    if (names.length === 0) continue;
    const files = listed([...texts.keys()]);
    log(
      `\nThere is no target node for ${listed(names, 10)} on ${node} yet. ${place} can be added as a target node in ${files}.`,
    );
    const isWanted = flags.yes || (asker !== null && (await askYesNo(asker, 'Add the target node?', true)));
    if (isWanted) {
      for (const [file, text] of texts)
        writeOutputFile(
          file,
          withRemoteStorages(text, { [added.cluster]: added.storage }),
          'the file is unchanged',
        );
      log(`Updated ${files}.`);
    } else log(`To add it later, replace \`mode: observe\` with \`nodes: [ ${place}, ${node} ]\`.`);
  }
}
