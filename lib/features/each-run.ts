/** The housekeeping of check-and-failover, in order: the tasks of the core and those of the features. */

import { CORE_TASKS, type HousekeepingTask } from '../cli/run/housekeeping.ts';
import { recheckSlowGuests } from '../cli/run/recheck-slow.ts';
import { hostOf } from '../tell/notify/send-alerts.ts';
import { runDailyCheck } from './doctor/cli/daily-check.ts';
import { cleanUpInterruptedDrills } from './drill/act/cleanup.ts';
import { startDueDrill } from './drill/cli/due-drill.ts';
import { keepBackups } from './keeper/cli/each-run.ts';
import { findBackupGaps } from './keeper/cli/gaps.ts';
import { startNightlyBackups } from './keeper/cli/nightly.ts';
import { deletePartialBackups } from './keeper/cli/partial-backups.ts';
import { explainTightDisks } from './keeper/cli/system-disks.ts';
import { servePhone } from './phone/cli/each-run.ts';
import { endInterruptedRehearsals } from './rehearsal/act/teardown.ts';
import { updateNotes } from './report/cli/update-notes.ts';
import { cleanUpInterruptedRefreshes } from './standby/act/cleanup.ts';
import { startDueStandbyRefresh } from './standby/cli/due-standby.ts';
import { syncNotices } from './sync/tell/notices.ts';

/** For the alert of a node that waits for an upgrade, and so does no housekeeping. */
export { uncopiedGuests } from './keeper/cli/each-run.ts';

export const HOUSEKEEPING: readonly HousekeepingTask[] = [
  // First, because it adds the buttons to the alerts, and starts the failovers that were confirmed with them.
  { name: 'serve the phone buttons', needs: ['all guests'], takesConfirmations: true, run: servePhone },
  { name: 'clean up after test restores', needs: ['valid inventory'], run: cleanUpInterruptedDrills },
  { name: 'clean up after standby refreshes', needs: ['valid inventory'], run: cleanUpInterruptedRefreshes },
  {
    name: 'end interrupted rehearsals',
    needs: [],
    async run(session) {
      for (const { why: text } of await endInterruptedRehearsals(session))
        session.reporter.report({ kind: 'note', level: 'info', container: null, text });
    },
  },
  ...CORE_TASKS,
  {
    name: 'delete the files of interrupted backups',
    needs: ['all guests', 'valid inventory'],
    run: deletePartialBackups,
  },
  { name: 'copy the backups', needs: ['all guests'], run: keepBackups },
  { name: 'start the nightly backups', needs: ['all guests'], run: startNightlyBackups },
  { name: 'look for gaps in the backups', needs: ['all guests'], run: findBackupGaps },
  { name: 'find out what fills a disk', needs: ['all guests'], run: explainTightDisks },
  { name: 'run the daily check', needs: ['all guests', 'valid inventory'], run: runDailyCheck },
  {
    name: 'report the inventory sync',
    needs: ['all guests'],
    run: ({ inventory, notifier, runtime }) =>
      notifier.add(syncNotices(inventory, hostOf(runtime), runtime.clock.now())),
  },
  {
    name: 'start a standby refresh or a test restore',
    needs: ['all guests'],
    // Only one restore runs at a time.
    run: async (session, run) => (await startDueStandbyRefresh(session, run)) ?? startDueDrill(session, run),
  },
  { name: 'update the datacenter notes', needs: ['all guests'], runsInBootHold: true, run: updateNotes },
  // Last, because a single run waits for it.
  { name: 'recheck slow guests', needs: [], run: recheckSlowGuests },
];
