import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runStatus } from '../lib/cli/commands/status.ts';
import { runIfMain } from './run-if-main.ts';

export const status = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('watch', {
        type: 'boolean',
        default: false,
        describe: 'update the display continuously, with problems first',
      })
      .example('$0 status', 'show the stored state, without API calls or checks')
      .example('$0 status --watch', 'show all guests on one screen; press q to quit'),
  run: (args, invocation) => runStatus(args, invocation),
});

runIfMain(import.meta.url);
