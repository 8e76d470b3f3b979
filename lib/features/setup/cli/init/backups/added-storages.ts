/** Chooses the storages of guests that a later `init` adds. A token sees only the storages on which it has privileges. */

import type { Cluster, Inventory } from '../../../../../model/inventory/inventory.ts';
import { listed, plainText } from '../../../../../util/text.ts';
import type { Draft, SurveyedCluster } from '../../../inventory/draft/draft.ts';
import {
  storagesOfAddedGuests,
  storagesOfChoice,
  unseenStorages,
} from '../../../inventory/draft/storages.ts';
import { grantMissingPrivileges } from '../access/privileges.ts';
import { storagesUsedIn, withRootClient } from '../access/update-privileges.ts';
import { askOrDecline } from '../ask.ts';
import type { InitContext } from '../types.ts';

type Choices = Pick<Draft, 'backupStorage' | 'restoreStorage'>;

/** If the guests use storages that the token cannot see, offers to read them as root and to grant privileges on the chosen ones. */
export async function chooseAddedStorages(
  surveyed: SurveyedCluster,
  {
    cluster,
    inventory,
    tokenId,
  }: { readonly cluster: Cluster; readonly inventory: Inventory; readonly tokenId: string },
  context: InitContext,
): Promise<Choices> {
  const { flags, invocation, log } = context;
  const unseen = unseenStorages(surveyed);
  if (unseen.length === 0) return choicesFor(surveyed);
  log(`New guests or their backup jobs use ${plainText(listed(unseen))}, which the token cannot see.`);
  const usesRoot =
    flags.passwordFile !== undefined ||
    (await askOrDecline(context, "Grant access, with root's password?", true));
  if (!usesRoot) {
    log(
      'The new guests use the default storages. To change that, set failover.restoreStorage or backup.storage, and run `proxwarden init --rights`.',
    );
    return choicesFor(surveyed);
  }
  return withRootClient(cluster, context, async (root) => {
    const { storages: visible } = await root.resources({ signal: invocation.signal });
    const choices = choicesFor({ ...surveyed, storages: visible });
    const own = [choices.backupStorage, choices.restoreStorage].flatMap(({ byGuest }) =>
      [...(byGuest?.values() ?? [])].flatMap((each) => storagesOfChoice({ ...each, review: null })),
    );
    const storages = [...storagesUsedIn(inventory, cluster.name), ...own];
    await grantMissingPrivileges(root, { cluster: cluster.name, tokenId, storages }, context);
    return choices;
  });
}

function choicesFor(surveyed: SurveyedCluster): Choices {
  return {
    backupStorage: storagesOfAddedGuests(surveyed, 'backup'),
    restoreStorage: storagesOfAddedGuests(surveyed, 'rootdir'),
  };
}
