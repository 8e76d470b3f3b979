/** The optional steps that the setup on a node does not ask about. Pure. */

import { FREQUENT_COMMAND } from '../../../../doctor/decide/backups/frequent-advice.ts';
import { planFrequentBackups } from '../../../../doctor/decide/backups/frequent-plan.ts';
import { buildDoctorContext } from '../../../../doctor/decide/context.ts';
import { candidatesToRunTwice } from '../devices/run-twice.ts';
import type { SetupDiagnosis } from './setup.ts';

export function nextStepLines({ inventory, facts }: SetupDiagnosis): string[] {
  const { gaining } = planFrequentBackups(buildDoctorContext(inventory, facts));
  const mayRunTwice = Object.values(inventory.clusters).some(
    (cluster) => candidatesToRunTwice(cluster, inventory).length > 0,
  );
  return [
    'Optional next steps:',
    '  `proxwarden init --plugs` adds smart plugs, which can fence a failed node.',
    ...(mayRunTwice
      ? ['  `proxwarden init --run-twice` lets guests that keep no data fail over unfenced.']
      : []),
    ...(gaining.length === 0 ? [] : [`  \`${FREQUENT_COMMAND}\` limits the data loss to about 5 minutes.`]),
  ];
}
