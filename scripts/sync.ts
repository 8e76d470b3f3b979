import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runSync } from '../lib/features/sync/cli/sync.ts';

export const sync = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .option('service', {
        type: 'string',
        requiresArg: true,
        describe: 'the unit or cron file of the service that uses the inventory [the installed one]',
      })
      .option('from', {
        type: 'string',
        requiresArg: true,
        describe: 'without git: merge PATH.incoming, a copy from the other node of a mutual pair, into PATH',
      })
      .option('quiet', {
        type: 'boolean',
        default: false,
        describe: 'print nothing if there is no new commit',
      })
      .example('$0 sync', 'fetch, validate and fast-forward')
      .example('$0 sync --dry-run', 'fetch and validate only'),
  run: (args, invocation) => runSync(args, invocation),
});
