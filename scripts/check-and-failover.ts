#!/usr/bin/env -S node --import=tsx
/** `proxwarden check-and-failover`: what the timer or cron runs. */

import {
  actOnDecisions,
  decideOnGuests,
  resultOf,
  type DecidedPoll,
  type RunResult,
} from '../lib/act/check-and-failover.ts';
import { commonFlags, dryRunFlag, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runOnSchedule } from '../lib/cli/commands/check-and-failover.ts';
import { runIsolated } from '../lib/cli/run/run-isolated.ts';
import {
  check,
  hasQueueMoved,
  notifyAndKeepHouse,
  prepare,
  resumeBeside,
  startBackgroundProcess,
  type Run,
} from '../lib/cli/run/run-once.ts';
import { runWaiting } from '../lib/cli/run/run-waiting.ts';
import { HOUSEKEEPING, uncopiedGuests } from '../lib/features/each-run.ts';
import { runIfMain } from './run-if-main.ts';

export const checkAndFailover = defineCommand({
  flags: (y) =>
    dryRunFlag(guestFilterFlags(commonFlags(y)))
      .option('detach', {
        type: 'boolean',
        default: false,
        describe: 'run operations in a background process (for CI, or a systemd unit with KillMode=process)',
      })
      .option('worker', { type: 'boolean', hidden: true })
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'keep polling for this long. Use 55s if cron runs the command every minute',
      })
      .option('every', {
        type: 'string',
        requiresArg: true,
        describe: 'with --for: the time between polls [the shortest `interval` in the inventory]',
      })
      .option('quiet', {
        type: 'boolean',
        default: false,
        describe: 'print nothing if the run is healthy and changes nothing; --json is still printed',
      })
      .option('changes-only', {
        type: 'boolean',
        describe: 'do not repeat lines that the previous poll has printed [on with --for or --detach]',
      })
      .option('explain', {
        type: 'boolean',
        default: false,
        describe: 'for unhealthy guests, show each precondition and the proof that other copies are off',
      })
      .example('$0 check-and-failover', 'run once, and wait for any failover that is due')
      .example(
        '$0 check-and-failover --for 55s --quiet',
        'for cron, with `interval: 10s` in the inventory; it prints only changes. See docs/cron.md for the crontab line',
      ),
  run: (args, invocation) => runOnSchedule(args, invocation, runOnce),
});

/** One run; --for repeats it. Rejects only if there is no result at all. */
async function runOnce(run: Run): Promise<RunResult> {
  const { session, options, operations } = run;
  if (options.dryRun) return resultOf(session, await poll(run, { count: false }), operations);
  if (session.upgrade !== null) return runWaiting(session, session.upgrade, options, uncopiedGuests);
  if (session.isolation !== null) return runIsolated(session, session.isolation, options, HOUSEKEEPING);

  await prepare(run);
  const counted = await resumeBeside(run, () => poll(run, { count: true }));
  const latest = hasQueueMoved(run, counted) ? await poll(run, { count: false }) : counted;
  const result = resultOf(session, latest, operations);
  await startBackgroundProcess(run, result);
  return notifyAndKeepHouse(run, { result, counted }, HOUSEKEEPING);
}

async function poll(run: Run, { count }: { readonly count: boolean }): Promise<DecidedPoll> {
  const { session, options, operations } = run;
  const checked = await check(run, count);
  const decided = await decideOnGuests(session, options, checked);
  if (!options.dryRun) await actOnDecisions(session, decided, operations.execute);
  return decided;
}

runIfMain(import.meta.url);
