/** A cluster of the inventory, as a later `init` reads it. */

import { connectCluster } from '../../../../../cli/connect.ts';
import { askYesNo } from '../../../../../cli/terminal/prompt.ts';
import type { GuestView } from '../../../../../model/cluster/guest-view.ts';
import type { StorageView } from '../../../../../model/cluster/storage.ts';
import type { Cluster, Inventory } from '../../../../../model/inventory/inventory.ts';
import type { State } from '../../../../../model/state/state.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import type { ClusterNames } from '../../../../../pve/resources/survey.ts';
import { listed, plainText } from '../../../../../util/text.ts';
import { readAccessConfig } from '../../../install/privileges/apply.ts';
import { lacksPrivileges, planPrivileges } from '../../../install/privileges/plan.ts';
import { applyPlan } from '../access/privileges.ts';
import { storagesUsedIn, updateClusterPrivileges, withRootClient } from '../access/update-privileges.ts';
import { askOrDecline } from '../ask.ts';
import { isNode } from '../connect/local-node.ts';
import { isRootIn } from '../connect/local-root.ts';
import { readExistingState } from '../existing-state.ts';
import type { Change } from '../plan.ts';
import type { InitContext } from '../types.ts';

export interface KnownCluster {
  readonly context: InitContext;
  readonly inventory: Inventory;
  readonly cluster: Cluster;
  readonly state: State | null;
  readonly api: PveApi;
  readonly tokenId: string;
  readonly names: ClusterNames;
  readonly guests: readonly GuestView[];
  /** A token sees only the storages on which it has privileges. */
  readonly storages: readonly StorageView[];
  /** All storages, once `seeAllStorages` has run; null: root is not available. */
  allStorages?: readonly StorageView[] | null;
}

/** Throws PveError. */
export async function withKnownCluster<T>(
  cluster: Cluster,
  inventory: Inventory,
  context: InitContext,
  work: (known: KnownCluster) => Promise<T>,
): Promise<T> {
  const { signal } = context.invocation;
  const { api, tokenId } = await connectCluster(cluster, context.invocation);
  try {
    const { guests, storages } = await api.resources({ signal });
    const names = await api.survey.names({ signal });
    const state = readExistingState(context);
    return await work({ context, inventory, cluster, state, api, tokenId, names, guests, storages });
  } finally {
    await api.close();
  }
}

/** A newer version may need more than an earlier one. That is no part of the plan, since the owner may have removed them. */
export async function offerPrivileges(known: KnownCluster): Promise<KnownCluster> {
  const { cluster, inventory, api, context } = known;
  const { asker, flags, invocation, log } = context;
  const options = { signal: invocation.signal };
  const before9 = Number.parseInt(await api.version(options), 10) < 9;
  const granted = await api.inspect.privileges(options);
  if (!lacksPrivileges(granted, storagesUsedIn(inventory, cluster.name), before9)) return known;
  log(`The token of ${cluster.name} lacks privileges that this version needs.`);
  const question = `Grant them now${isRootIn(cluster) ? '' : ", with root's password"}?`;
  if (asker === null || flags.dryRun) log('To grant them, run `proxwarden init --rights`.');
  else if (await askYesNo(asker, question, true))
    log(await updateClusterPrivileges({ ...context, flags: { ...flags, cluster: cluster.name } }));
  const { guests, storages } = await api.resources(options);
  return { ...known, guests, storages };
}

/** Reads the storages as root. `why` is shown if that needs the password. Null: the operator has declined. */
export async function seeAllStorages(
  known: KnownCluster,
  why: string,
): Promise<readonly StorageView[] | null> {
  if (known.allStorages !== undefined) return known.allStorages;
  const { cluster, context } = known;
  const { flags, invocation, log } = context;
  const hasRoot = flags.passwordFile !== undefined || (isNode() && isRootIn(cluster));
  if (!hasRoot) log(why);
  known.allStorages =
    hasRoot || (await askOrDecline(context, "Grant access, with root's password?", true))
      ? (await withRootClient(cluster, context, (root) => root.resources({ signal: invocation.signal })))
          .storages
      : null;
  return known.allStorages;
}

/** Lets the token use those of the storages that it cannot see, and grants nothing else. */
export function storageAccessChanges(known: KnownCluster, wanted: readonly string[]): Change[] {
  const { cluster, context, tokenId } = known;
  const isIn = (list: readonly StorageView[] | null | undefined, id: string): boolean =>
    list?.some(({ storage }) => storage === id) === true;
  const storages = [...new Set(wanted)].filter(
    (id) => isIn(known.allStorages, id) && !isIn(known.storages, id),
  );
  if (storages.length === 0) return [];
  const [user = tokenId, token = ''] = tokenId.split('!');
  const apply = (): Promise<void> =>
    withRootClient(cluster, context, async (root) => {
      const existing = await readAccessConfig(root, context.invocation.signal);
      const plan = planPrivileges({ user, token, storages, zones: [] }, existing);
      const grants = plan.grants.filter(({ path }) => path.split('/')[1] === 'storage');
      const roles = plan.roles.filter(
        ({ role, isNew }) => isNew && grants.some((each) => each.role === role),
      );
      await applyPlan({ ...plan, grants, roles, createsPool: false }, root, cluster.name, context);
    });
  return [{ text: `let ${user} list and write to ${plainText(listed(storages, Infinity), 500)}`, apply }];
}
