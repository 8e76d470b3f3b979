import { commonFlags, dryRunFlag, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runCheckAndFailover } from '../lib/cli/commands/check-and-failover.ts';
import { HOUSEKEEPING } from '../lib/features/each-run.ts';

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
        describe:
          'in the log of all guests, omit what the previous poll printed too [on with --for or --detach]',
      })
      .option('explain', {
        type: 'boolean',
        default: false,
        describe: 'for unhealthy guests, show each precondition and the proof that other copies are off',
      })
      .example('$0 check-and-failover', 'run once, and wait for any failover that is due')
      .example(
        '* * * * * proxwarden check-and-failover --quiet',
        'in a crontab; cron sends no mail while all is well',
      )
      .example(
        '* * * * * proxwarden check-and-failover --quiet --for 55s',
        'poll six times a minute, with `interval: 10s` in the inventory',
      ),
  run: (args, invocation) => runCheckAndFailover(args, invocation, HOUSEKEEPING),
});
