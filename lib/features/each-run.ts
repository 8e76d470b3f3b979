/** What the features add to each run of check-and-failover. */
import { cleanUpInterruptedDrills } from './drill/act/cleanup.ts';
import { endInterruptedRehearsals } from './rehearsal/act/teardown.ts';
import { cleanUpInterruptedRefreshes } from './standby/act/cleanup.ts';
import type { RunFeatures } from '../cli/commands/check-and-failover.ts';
import { startDueDrill } from './drill/cli/due-drill.ts';
import { startDueStandbyRefresh } from './standby/cli/due-standby.ts';
import { runDailyCheck } from './doctor/cli/daily-check.ts';
import { servePhone } from './phone/cli/each-run.ts';
import { syncNotices } from './sync/tell/notices.ts';
import { hostOf } from '../tell/notify/send-alerts.ts';

export const RUN_FEATURES: RunFeatures = {
  async cleanUp(context, { observation, isHeld, mayDelete }) {
    if (mayDelete) {
      await cleanUpInterruptedDrills(context, { observation, isHeld });
      await cleanUpInterruptedRefreshes(context, { observation, isHeld });
    }
    for (const { why: text } of await endInterruptedRehearsals(context))
      context.reporter.report({ kind: 'note', level: 'info', container: null, text });
  },
  dailyCheck: runDailyCheck,
  async beginDue(session, result) {
    const { inventory, notifier, runtime } = session;
    notifier.add(syncNotices(inventory, hostOf(runtime), runtime.clock.now()));
    const problems = await servePhone(session, result);
    // Only one restore runs at a time.
    return [
      ...problems,
      ...((await startDueStandbyRefresh(session, result)) ?? (await startDueDrill(session, result))),
    ];
  },
};
