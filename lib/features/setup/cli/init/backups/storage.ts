/** Selects the storages for a new inventory. */

import type { Draft, SurveyedCluster } from '../../../inventory/draft/draft.ts';
import { chooseStorage, NO_STORAGE, storageCandidates } from '../../../inventory/draft/storages.ts';
import type { InitContext } from '../types.ts';

/** The storage given by a flag, else the operator's choice among several, else the best candidate. */
export async function selectStorage(
  content: 'backup' | 'rootdir',
  surveyed: SurveyedCluster,
  flag: string | undefined,
  { asker, log }: InitContext,
): Promise<Draft['backupStorage']> {
  const proposed = chooseStorage(surveyed, content, flag);
  const candidates = storageCandidates(surveyed, content).map(({ storage }) => storage);
  if (flag !== undefined || asker === null || candidates.length < 2) {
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
