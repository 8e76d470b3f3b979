/** A later `init` without flags: compares the clusters with the inventory, shows one plan, and asks once. */

import { backupStoragesIn } from '../../../../../model/inventory/backup-storages.ts';
import type { Cluster, Inventory } from '../../../../../model/inventory/inventory.ts';
import { BlockedError, InputError } from '../../../../../util/errors.ts';
import { askOrDecline } from '../ask.ts';
import { resolveEndpoints } from '../connect/addresses.ts';
import { isRootIn } from '../connect/local-root.ts';
import { applyChanges, planLines, unreadError, type Change } from '../plan.ts';
import { serviceChanges, type RunCommand } from '../replacement/equipment.ts';
import { NO_REPAIRS, planRepairs, withSurveys, type Repairs } from '../replacement/replacement.ts';
import type { Survey } from '../replacement/survey.ts';
import type { InitArgs, InitContext, InitResult } from '../types.ts';
import { offerBetterEntries } from './better-entries.ts';
import { planGuests, type GuestPlan } from './guests.ts';
import { offerPrivileges, storageAccessChanges, withKnownCluster } from './known-cluster.ts';
import { offerWhatGuestsLack } from './missing-parts.ts';
import { planNodes, type NodePlan } from './nodes.ts';

export interface LaterOutcome {
  /** `same`: there was no difference. `kept`: the operator has declined, or this is a dry run. */
  readonly status: 'same' | 'changed' | 'kept';
  /** The files with new guests. */
  readonly results: readonly InitResult[];
  /** What could not be read, and so may differ too. */
  readonly unread: readonly string[];
  readonly advice: readonly string[];
  /** The backup storages of the inventory that no node has. */
  readonly missing: readonly string[];
}

/** The first part of a cluster's plan, which asks nothing. */
interface MemberPlan {
  readonly cluster: Cluster;
  readonly nodes: NodePlan;
  readonly repairs: Repairs;
}

type RemainingPlan = GuestPlan & Pick<LaterOutcome, 'missing'>;

/** Returns an endpoint instead if the operator enters one of another cluster. */
export function followChanges(
  args: InitArgs,
  inventory: Inventory,
  context: InitContext,
  run: RunCommand,
): Promise<LaterOutcome | string> {
  const { asker, flags } = context;
  return withSurveys(args, context, async (survey) => {
    const planMembers = async (clusters: readonly Cluster[]): Promise<MemberPlan[]> => {
      const surveys = (await survey?.()) ?? [];
      return Promise.all(
        clusters.map((cluster) => memberPlan(cluster, { inventory, surveys, run }, context)),
      );
    };
    let clusters = Object.values(inventory.clusters).filter(({ name }) => (flags.cluster ?? name) === name);
    // Before the first poll, an operator may be adding a cluster while another is not ready.
    const early = survey === null ? null : await planMembers(clusters);
    const mayNameAnother = asker !== null && !flags.yes && flags.cluster === undefined;
    if (mayNameAnother && replacementsIn(early ?? []).length === 0 && !clusters.some(isRootIn)) {
      const [endpoint = ''] = await resolveEndpoints(context, inventory);
      clusters = clusters.filter(({ endpoints }) => endpoints.includes(endpoint));
      if (clusters.length === 0) return endpoint;
    }
    const members =
      early?.filter(({ cluster }) => clusters.includes(cluster)) ?? (await planMembers(clusters));
    const plans: RemainingPlan[] = [];
    for (const member of members) {
      const taken = plans.flatMap(({ result }) => result.draft.containers.map(({ name }) => name));
      plans.push(await remainingPlan(member, { inventory, taken, run }, context));
    }
    const [replacing, changes] = [replacementsIn(members), plans.flatMap((plan) => plan.changes)];
    const unread = [...members.map(({ repairs }) => repairs), ...plans].flatMap((plan) => plan.unread);
    // A repair cannot wait for every read, and the next `init` completes it.
    if (unread.length > 0 && replacing.length === 0 && flags.allNodes !== true) throw unreadError(unread);
    const results = plans.map(({ result }) => result).filter(({ draft }) => draft.containers.length > 0);
    const missing = plans.flatMap((plan) => plan.missing);
    if (!(await isAccepted(replacing, changes, context)))
      return { status: 'kept', results: flags.dryRun ? results : [], unread, advice: [], missing };
    // The question may have been open for hours.
    const fresh = replacing.length === 0 ? [] : await planMembers(clusters);
    if (planLines(replacementsIn(fresh)).join() !== planLines(replacing).join())
      throw new BlockedError('the cluster has changed in the meantime, so nothing was done', {
        hint: 'run `proxwarden init` again',
      });
    await applyChanges([...replacementsIn(fresh), ...changes], context);
    let hasChanged = replacing.length + changes.length > 0;
    for (const { result } of replacing.length === 0 && flags.allNodes !== true ? plans : []) {
      if (await offerBetterEntries(result.draft.cluster, context)) hasChanged = true;
      if (await offerWhatGuestsLack(result, context)) hasChanged = true;
    }
    const advice = [...fresh.map(({ repairs }) => repairs), ...plans].flatMap((plan) => plan.advice);
    return { status: hasChanged ? 'changed' : 'same', results, unread, advice, missing };
  });
}

function replacementsIn(plans: readonly MemberPlan[]): Change[] {
  return plans.flatMap(({ nodes, repairs }) => [...nodes.changes, ...repairs.changes]);
}

async function memberPlan(
  cluster: Cluster,
  { inventory, surveys, run }: { inventory: Inventory; surveys: readonly Survey[]; run: RunCommand },
  context: InitContext,
): Promise<MemberPlan> {
  const survey = surveys.find((each) => each.cluster.name === cluster.name);
  const nodes = await withKnownCluster(cluster, inventory, context, (known) => planNodes(known, survey));
  if (nodes.unread.length > 0) throw unreadError(nodes.unread);
  const changed = nodes.changes.flatMap(({ newNode }) => newNode ?? []);
  return {
    cluster,
    nodes,
    repairs: survey === undefined ? NO_REPAIRS : await planRepairs(survey, changed, run),
  };
}

/** The nodes that have joined, the storages, and the guests. This may ask for root's password. */
function remainingPlan(
  member: MemberPlan,
  { inventory, taken, run }: { inventory: Inventory; taken: readonly string[]; run: RunCommand },
  context: InitContext,
): Promise<RemainingPlan> {
  const { members, joining, notes, changes } = member.nodes;
  const isForNodes = context.flags.allNodes === true;
  return withKnownCluster(member.cluster, inventory, context, async (first) => {
    for (const note of notes) context.log(note);
    // The repair of a node comes first, and needs no password.
    const known = isForNodes || replacementsIn([member]).length > 0 ? first : await offerPrivileges(first);
    const newNodes = [
      ...changes.flatMap(({ newNode }) => newNode ?? []),
      ...member.repairs.newNodes,
      ...members.joined,
    ];
    const plan = await planGuests(known, {
      members,
      newNodes,
      taken,
      compares: isForNodes ? 'nodes' : 'all',
    });
    const { name } = member.cluster;
    const used = Object.values(inventory.guests)
      .filter(({ cluster, mode }) => cluster === name && mode === 'protect')
      .flatMap((guest) => backupStoragesIn(guest, name));
    return {
      ...plan,
      missing: [...new Set(used)].filter((id) => !known.storages.some(({ storage }) => storage === id)),
      changes: [
        ...joining,
        ...storageAccessChanges(known, plan.storages),
        ...plan.changes,
        ...serviceChanges(known, members.joined, run),
      ],
    };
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
