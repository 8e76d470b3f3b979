/** Chooses the storages of guests that a later `init` adds. A token sees only the storages on which it has privileges. */

import { listed, plainText } from '../../../../../util/text.ts';
import type { Draft, SurveyedCluster } from '../../../inventory/draft/draft.ts';
import { storagesOfAddedGuests, unseenStorages } from '../../../inventory/draft/storages.ts';
import { seeAllStorages, type KnownCluster } from '../later/known-cluster.ts';

type Choices = Pick<Draft, 'backupStorage' | 'restoreStorage'>;

/** If the guests use storages that the token cannot see, offers to read them as root. */
export async function chooseAddedStorages(surveyed: SurveyedCluster, known: KnownCluster): Promise<Choices> {
  const unseen = unseenStorages(surveyed);
  const why = `New guests or their backup jobs use ${plainText(listed(unseen))}, which the token cannot see.`;
  if (unseen.length > 0 && (await seeAllStorages(known, why)) === null)
    known.context.log(
      'The new guests use the default storages. To change that, set failover.restoreStorage or backup.storage, and run `proxwarden init --rights`.',
    );
  return choicesFor({ ...surveyed, storages: known.allStorages ?? surveyed.storages });
}

function choicesFor(surveyed: SurveyedCluster): Choices {
  return {
    backupStorage: storagesOfAddedGuests(surveyed, 'backup'),
    restoreStorage: storagesOfAddedGuests(surveyed, 'rootdir'),
  };
}
