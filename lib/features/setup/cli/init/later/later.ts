/** A later `init` without flags: compares the clusters with the inventory, shows one plan, and asks once. */

import type { Cluster, Inventory } from '../../../../../model/inventory/inventory.ts';
import { BlockedError, InputError } from '../../../../../util/errors.ts';
import { offerWhatGuestsLack, planNewGuests, type NewGuests } from '../add-guests.ts';
import { joinedNodeChanges, sortUnlistedNodes } from '../add-nodes.ts';
import { askOrDecline } from '../ask.ts';
import { resolveEndpoints } from '../connect/addresses.ts';
import { isRootIn } from '../connect/local-root.ts';
import { applyChanges, planLines, type Change } from '../plan.ts';
import { serviceChanges, type RunCommand } from '../replacement/equipment.ts';
import { withReplacements, type Replacement } from '../replacement/replacement.ts';
import type { InitArgs, InitContext, InitResult } from '../types.ts';
import { offerPrivileges, storageAccessChanges, withKnownCluster } from './known-cluster.ts';
import { nodeStorageChanges } from './node-storages.ts';

export interface LaterOutcome {
  /** `same`: there was no difference. `kept`: the operator has declined, or this is a dry run. */
  readonly status: 'same' | 'changed' | 'kept';
  /** The files with new guests. */
  readonly results: readonly InitResult[];
  /** What could not be read, and so may differ too. */
  readonly unread: readonly string[];
  readonly advice: readonly string[];
}

interface ClusterPlan {
  readonly cluster: Cluster;
  readonly changes: readonly Change[];
  readonly added: NewGuests | null;
  readonly unread: readonly string[];
}

/** Returns an endpoint instead if the operator enters one of another cluster. */
export function followChanges(
  args: InitArgs,
  inventory: Inventory,
  context: InitContext,
  run: RunCommand,
): Promise<LaterOutcome | string> {
  const { asker, flags } = context;
  return withReplacements(args, context, run, async (planReplacements) => {
    const replaced = await planReplacements();
    const replacing = replaced.flatMap(({ changes }) => changes);
    let clusters = Object.values(inventory.clusters).filter(({ name }) => (flags.cluster ?? name) === name);
    const mayNameAnother = asker !== null && !flags.yes && flags.cluster === undefined;
    if (mayNameAnother && replacing.length === 0 && !clusters.some(isRootIn)) {
      const [endpoint = ''] = await resolveEndpoints(context, inventory);
      clusters = clusters.filter(({ endpoints }) => endpoints.includes(endpoint));
      if (clusters.length === 0) return endpoint;
    }
    const plans: ClusterPlan[] = [];
    for (const cluster of clusters) {
      const replacement = replaced.find((each) => each.cluster === cluster.name);
      const taken = plans.flatMap(
        ({ added }) => added?.result.draft.containers.map(({ name }) => name) ?? [],
      );
      plans.push(await planCluster(cluster, { inventory, replacement, taken, run }, context));
    }
    const changes = plans.flatMap((plan) => plan.changes);
    const found = {
      results: plans.flatMap(({ added }) =>
        added === null || added.changes.length === 0 ? [] : [added.result],
      ),
      unread: [...replaced, ...plans].flatMap(({ unread }) => unread),
      advice: [],
    };
    if (!(await isAccepted(replacing, changes, context)))
      return { ...found, status: 'kept', results: flags.dryRun ? found.results : [] };
    // The question may have been open for hours.
    const fresh = replacing.length === 0 ? [] : await planReplacements();
    const renewed = fresh.flatMap((each) => each.changes);
    if (planLines(renewed).join() !== planLines(replacing).join())
      throw new BlockedError('the cluster has changed in the meantime, so nothing was done', {
        hint: 'run `proxwarden init` again',
      });
    await applyChanges([...renewed, ...changes], context);
    let hasChanged = renewed.length + changes.length > 0;
    for (const { cluster, added } of renewed.length === 0 ? plans : [])
      if (added !== null && (await offerWhatGuestsLack(cluster, inventory, added.result, context)))
        hasChanged = true;
    return {
      ...found,
      status: hasChanged ? 'changed' : 'same',
      advice: fresh.flatMap(({ advice }) => advice),
    };
  });
}

interface PlanInput {
  readonly inventory: Inventory;
  readonly replacement: Replacement | undefined;
  /** The names of the new guests in other clusters. */
  readonly taken: readonly string[];
  readonly run: RunCommand;
}

/** What differs besides a replaced node: the nodes that have joined, their storages, and new guests. */
function planCluster(
  cluster: Cluster,
  { inventory, replacement, taken, run }: PlanInput,
  context: InitContext,
): Promise<ClusterPlan> {
  return withKnownCluster(cluster, inventory, context, async (first) => {
    // The repair of a node comes first, and needs no password.
    const isRepair = (replacement?.changes.length ?? 0) > 0 || context.flags.allNodes === true;
    const known = isRepair ? first : await offerPrivileges(first);
    const succession = replacement?.succession ?? null;
    const { joined, leftOut } = await sortUnlistedNodes(known, succession?.node);
    const nodes = await joinedNodeChanges(known, joined);
    const newNodes = [...(replacement?.newNodes ?? []), ...joined.map(({ name }) => name)];
    const restores = await nodeStorageChanges(known, { newNodes, succession });
    // That flag concerns only the nodes.
    const added = context.flags.allNodes === true ? null : await planNewGuests(known, { leftOut, taken });
    const changes = [
      ...nodes,
      ...storageAccessChanges(known, [...restores.storages, ...(added?.storages ?? [])]),
      ...restores.changes,
      ...(added?.changes ?? []),
      ...serviceChanges(known, joined, run),
    ];
    return { cluster, changes, added, unread: [...restores.unread, ...(added?.unread ?? [])] };
  });
}

/** Throws InputError if a consent is needed, and nobody can give it. */
async function isAccepted(
  replacing: readonly Change[],
  others: readonly Change[],
  context: InitContext,
): Promise<boolean> {
  const { asker, flags, log } = context;
  if (replacing.length + others.length === 0) return true;
  log('The cluster has changed since the setup. ProxWarden will:');
  for (const line of planLines([...replacing, ...others])) log(line);
  if (flags.dryRun) return false;
  // That flag accepts new nodes, but does not vouch for a replaced one.
  const isImplied = flags.allNodes === true && replacing.length === 0;
  if (flags.yes || isImplied || (await askOrDecline(context, 'Make these changes?', true))) return true;
  const hint = 'run `proxwarden init` at a terminal, or with --yes';
  if (flags.allNodes === true ? replacing.some(({ newNode }) => newNode !== undefined) : asker === null)
    throw new InputError('nothing was changed', { hint });
  log(`To make these changes later, ${hint}.`);
  return false;
}
