/** What the features add to each run of check-and-failover. */
import { clearDrills } from '../act/drill/clear.ts';
import { endCutRehearsals } from '../act/rehearsal/put-back.ts';
import { clearStandbys } from '../act/standby/clear.ts';
import type { RunFeatures } from '../cli/commands/check-and-failover.ts';
import { beginDueDrill } from '../cli/due-drill.ts';
import { beginDueStandbys } from '../cli/due-standby.ts';
import { lookAhead } from '../cli/look-ahead.ts';

export const RUN_FEATURES: RunFeatures = {
  async cleanUp(context, { observation, isHeld, mayDelete }) {
    if (mayDelete) {
      await clearDrills(context, { observation, isHeld });
      await clearStandbys(context, { observation, isHeld });
    }
    for (const { why: text } of await endCutRehearsals(context))
      context.teller.tell({ kind: 'note', level: 'info', container: null, text });
  },
  dailyCheck: lookAhead,
  async beginDue(session, result) {
    // Only one restore runs at a time.
    return (await beginDueStandbys(session, result)) ?? (await beginDueDrill(session, result));
  },
};
