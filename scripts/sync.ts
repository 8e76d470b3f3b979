import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runSync } from '../lib/features/sync/cli/sync.ts';
import { runIfMain } from './run-if-main.ts';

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
        describe:
          'for a mutual pair without git: update the inventory at this PATH from PATH.incoming, which was copied from the other node',
      })
      .option('quiet', {
        type: 'boolean',
        default: false,
        describe: 'print nothing if there is no new commit',
      })
      .example('$0 sync', 'fetch the newest commit, and use it if it is valid')
      .example('$0 sync --dry-run', 'fetch and validate only'),
  run: (args, invocation) => runSync(args, invocation),
});

runIfMain(import.meta.url);
