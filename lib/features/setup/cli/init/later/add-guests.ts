/** `--add`, and `--endpoint` for a known cluster: the part of a later `init` that adds guests, without its question. */

import { isUnlistedNode } from '../../../../../decide/nodes/replaced.ts';
import type { Cluster, Inventory } from '../../../../../model/inventory/inventory.ts';
import { InputError } from '../../../../../util/errors.ts';
import { listed } from '../../../../../util/text.ts';
import { grantMissingPrivileges } from '../access/privileges.ts';
import { storagesUsedIn, withRootClient } from '../access/update-privileges.ts';
import { askOrDecline } from '../ask.ts';
import { applyChanges, planLines } from '../plan.ts';
import type { InitContext, InitResult } from '../types.ts';
import { planGuests } from './guests.ts';
import { offerPrivileges, withKnownCluster, type KnownCluster } from './known-cluster.ts';
import { offerWhatGuestsLack, resumeHints } from './missing-parts.ts';
import { planNodes, type NodePlan } from './nodes.ts';

/** Throws InputError if there was nothing to do. */
export function addNewGuests(
  cluster: Cluster,
  inventory: Inventory,
  context: InitContext,
): Promise<InitResult> {
  const { flags, log } = context;
  return withKnownCluster(cluster, inventory, context, async (first) => {
    const known = await offerPrivileges(first);
    const nodes = await offerJoinedNodes(known);
    const {
      result,
      changes,
      storages: own,
    } = await planGuests(known, {
      members: { leftOut: [], succession: null },
      newNodes: nodes?.members.joined ?? [],
      taken: [],
      compares: 'new guests',
    });
    const { leftOut, containers } = result.draft;
    const additions = changes.filter(({ effects = [] }) => effects.length > 0);
    if (additions.length > 0) log(['ProxWarden will:', ...planLines(additions)].join('\n'));
    if (own.length > 0) {
      const storages = [...storagesUsedIn(inventory, cluster.name), ...own];
      await withRootClient(cluster, context, (root) =>
        grantMissingPrivileges(root, { cluster: cluster.name, tokenId: known.tokenId, storages }, context),
      );
    }
    if (flags.add !== undefined && containers.length > 0) for (const why of leftOut) log(`Left out ${why}.`);
    if (nodes !== null) {
      await applyChanges(nodes.joining, context);
      log(
        `Added ${listed(nodes.members.joined)}, with manual fencing. Run \`proxwarden init\` without flags to see what is left.`,
      );
    }
    const hasMore = await offerWhatGuestsLack(result, context);
    if (containers.length === 0 && nodes === null && !hasMore) {
      const hints = [
        ...resumeHints(context),
        ...(leftOut.length === 0 ? [] : [`left out: ${leftOut.join('; ')}`]),
      ];
      throw new InputError(
        `found no new guest to add in ${cluster.name}; nothing was written`,
        hints.length === 0 ? {} : { hint: hints.join('; ') },
      );
    }
    if (!flags.dryRun) await applyChanges(changes, context);
    return result;
  });
}

/** Null: no node has joined, or the operator has declined. */
async function offerJoinedNodes(known: KnownCluster): Promise<NodePlan | null> {
  const { context, cluster, inventory, names } = known;
  const { flags, log } = context;
  if (!names.nodes.some(({ name }) => isUnlistedNode(inventory, cluster.name, name))) return null;
  const plan = await planNodes(known, undefined, true);
  if (plan.members.succession !== null) log('A node was replaced. Run `proxwarden init` without flags.');
  if (plan.joining.length === 0) return null;
  const nodes = listed(plan.members.joined);
  for (const note of [`The inventory of ${cluster.name} lacks ${nodes}.`, ...plan.notes]) log(note);
  if (flags.dryRun) return null;
  if (flags.yes || (await askOrDecline(context, `Use ${nodes} for failovers?`, true))) return plan;
  log('To change that, run `proxwarden init` at a terminal, or with --yes.');
  return null;
}
