import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { runCheck } from '../lib/cli/commands/check.ts';

export const check = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('count', {
        type: 'boolean',
        default: false,
        describe: 'count failures, as the timer’s runs do',
      })
      .example('$0 check', 'look at everything, and count nothing')
      .example('$0 check dns --json', 'one guest, for a program'),
  run: (args, invocation) => runCheck(args, invocation),
});
