import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { runStatus } from '../lib/cli/commands/status.ts';

export const status = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('watch', {
        type: 'boolean',
        default: false,
        describe: 'keep showing it, live; what is wrong comes first',
      })
      .example('$0 status', 'from the state only: no API call, no probe')
      .example('$0 status --watch', 'the whole fleet on one screen; q leaves it'),
  run: (args, invocation) => runStatus(args, invocation),
});
