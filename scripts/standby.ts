import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runStandby } from '../lib/features/standby/cli/standby.ts';
import { runIfMain } from './run-if-main.ts';

export const standby = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('action', {
        type: 'string',
        default: 'list',
        describe: 'list (the default), refresh or drop',
      })
      .positional('names', { type: 'string', array: true, default: [] as string[], describe: 'guests' })
      .example('$0 standby', 'list the standbys and the age of their data')
      .example('$0 standby refresh dns', 'restore its newest backup as its standby, then delete the old one')
      .example('$0 standby drop dns', 'delete its standby'),
  run: (args, invocation) => runStandby(args, invocation),
});

runIfMain(import.meta.url);
