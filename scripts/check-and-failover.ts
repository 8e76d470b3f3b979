import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { runCheckAndFailover } from '../lib/cli/commands/check-and-failover.ts';
import { RUN_FEATURES } from '../lib/features/each-run.ts';

export const checkAndFailover = defineCommand({
  flags: (y) =>
    dryRunFlag(guestFilterFlags(commonFlags(y)))
      .option('detach', {
        type: 'boolean',
        default: false,
        describe:
          'hand operations to processes that outlive this one (CI; in a systemd unit with KillMode=process)',
      })
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'go on looking for this long, for example 55s when cron calls it every minute',
      })
      .option('every', {
        type: 'string',
        requiresArg: true,
        describe: 'with --for: how often. Default: the shortest `interval` of the inventory',
      })
      .option('explain', {
        type: 'boolean',
        default: false,
        describe: 'show every gate of what is not healthy, and what proves that its other copies are off',
      })
      .example('$0 check-and-failover', 'one run; a failover that is due is carried out before it returns')
      .example('* * * * * proxwarden check-and-failover', 'in a crontab')
      .example(
        '* * * * * proxwarden check-and-failover --for 55s',
        'as often as the inventory wants it: with `interval: 10s` six looks a minute',
      ),
  run: (args, invocation) => runCheckAndFailover(args, invocation, RUN_FEATURES),
});
