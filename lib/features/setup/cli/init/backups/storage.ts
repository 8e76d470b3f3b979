/** Selects the storages for a new inventory. */

import type { Draft, SurveyedCluster } from '../../../inventory/draft/draft.ts';
import { chooseStorage, NO_STORAGE, storageCandidates } from '../../../inventory/draft/storages.ts';
import type { InitContext } from '../types.ts';

/**
 * The storage given by a flag, else the operator's choice among several, else the best candidate. `isPlanned`: the plan
 * will show the choice, so only two equally used shared storages for backups need a question.
 */
export async function selectStorage(
  content: 'backup' | 'rootdir',
  surveyed: SurveyedCluster,
  flag: string | undefined,
  isPlanned: boolean,
  { asker, log }: InitContext,
): Promise<Draft['backupStorage']> {
  const proposed = chooseStorage(surveyed, content, flag);
  const ranked = storageCandidates(surveyed, content);
  const candidates = ranked.map(({ storage }) => storage);
  const [best, second] = ranked;
  const isAmbiguous = content === 'backup' && second?.shared === true && second.users === best?.users;
  if (flag !== undefined || asker === null || second === undefined || (isPlanned && !isAmbiguous)) {
    if (proposed.storage === NO_STORAGE) log(proposed.review ?? '');
    return proposed;
  }
  const what = content === 'backup' ? 'Backup storage' : 'Storage for restored disks';
  for (;;) {
    const answer = await asker.ask(`${what} (${candidates.join(', ')})`, proposed.storage);
    if (answer === proposed.storage) return proposed;
    if (candidates.includes(answer)) return chooseStorage(surveyed, content, answer);
    log(`Unknown storage. Enter one of ${candidates.join(', ')}.`);
  }
}
