/** Warns once that a node's failure would cut off all alerts, while an alert still arrives. */

import type { Session } from '../../../cli/session.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { ownMember } from '../../../model/inventory/mutual.ts';
import { TOLD } from '../../../model/state/told.ts';
import {
  silentFailures,
  silentFailureStep,
  silentFailureText,
} from '../decide/dependencies/silent-failures.ts';
import type { DoctorFacts } from '../decide/facts.ts';

/** It is no lasting condition, because the owner may accept the risk. Throws StateError and LockedError. */
export async function announceSilentFailures(
  { inventory, state, reporter }: Session,
  facts: DoctorFacts,
): Promise<void> {
  const targets = inventory.notify.to.map(({ name }) => name).join(' ');
  for (const loss of silentFailures(inventory, facts)) {
    const { cluster, node, guest } = loss.machine;
    // A guest that has moved to another node is no news.
    const key = TOLD.silentFailure + (guest?.name ?? node);
    // In a mutual pair, only the other instance could report this node's failure.
    if (state.read().told[key] === targets || cluster === ownMember(inventory)?.cluster) continue;
    const next = silentFailureStep(loss);
    reporter.report({
      kind: 'note',
      level: 'warn',
      urgent: true,
      container: null,
      title: `No alert would reach you if ${node} failed`,
      text: `${silentFailureText(loss)} This message is not repeated`,
      next,
      [INTERNAL]: { isHarmless: true },
    });
    await state.update((s) => void (s.told[key] = targets));
  }
}
